package rules_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// layers are the directories of the product, from the bottom.
var layers = []string{"schema", "engine", "actions", "playbooks", "cmd"}

// within reports whether a package is one of some directories, or below one.
func within(pkg string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(pkg+"/", dir+"/") })
}

// layer returns the height of a package. The lab and the examples are above the product.
func layer(pkg string) int {
	top, _, _ := strings.Cut(pkg, "/")
	if i := slices.Index(layers, top); i >= 0 {
		return i
	}
	return len(layers)
}

// forbidden returns the rule against an import, if there is one.
func forbidden(from, to string) string {
	switch {
	case layer(to) > layer(from):
		return "imports point down: " + strings.Join(layers, " < ")
	case within(from, "lab/sequences/internal/judge"):
		return "the judge of the search shares no code with Certbook"
	case strings.HasSuffix(to, "test") && !strings.HasSuffix(from, "test") && layer(from) < layer("cmd"):
		return "only tests use what is made for tests"
	case from == "engine" && to != "schema" && !within(to, "schema/advice", "schema/display", "schema/lazy", "engine/language", "engine/script", "engine/internal"):
		return "the engine gets files, hosts and the network from its Runner"
	case within(from, "actions/kube") && !within(to, "actions/kube", "actions/internal", "schema", "engine/script"):
		return "actions/kube parses data, and knows no host"
	}
	return ""
}

func TestImports(t *testing.T) {
	for _, s := range sources(t) {
		for _, imp := range s.file.Imports {
			if own, ok := strings.CutPrefix(strings.Trim(imp.Path.Value, `"`), "certbook/"); ok {
				assert.Empty(t, forbidden(s.dir(), own), "%s imports %s", s.path, own)
			}
		}
	}
	for from, to := range map[string]string{
		"schema/new": "engine", "engine/report": "actions/kube", "playbooks/launch": "cmd/certbook/advice", "cmd/certbook": "lab/cluster",
		"actions/renew": "actions/node/nodetest", "engine": "engine/system", "actions/kube/cri": "engine",
		"lab/sequences/internal/judge": "actions/kube",
	} {
		assert.NotEmpty(t, forbidden(from, to), "%s imports %s", from, to)
	}
}
