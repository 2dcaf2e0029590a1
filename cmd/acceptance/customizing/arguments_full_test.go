//go:build full

package customizing_test

import (
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"certbook/actions"
	"certbook/cmd/internal/clitest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// unusualValue returns a value for an argument, in YAML, that the playbook renew does not give it.
func unusualValue(t *testing.T, field schema.Field) string {
	switch {
	case field.Type.Kind() == reflect.Bool:
		return strconv.FormatBool(field.Default != "true")
	case field.Type == reflect.TypeFor[schema.Duration]():
		return "400d"
	case len(field.Enum) > 0:
		return field.Enum[len(field.Enum)-1]
	case field.Examples == "":
		return map[reflect.Kind]string{reflect.Int: "3", reflect.String: "other", reflect.Slice: "[etcd]", reflect.Struct: "{}"}[field.Type.Kind()]
	}
	var examples []yaml.Node
	require.NoError(t, yaml.Unmarshal([]byte(field.Examples), &examples))
	text, err := yaml.Marshal(&examples[0])
	require.NoError(t, err)
	return strings.TrimSpace(string(text))
}

// TestEveryArgumentOfTheBasicStepsCounts sets each of them in an overlay, on masters where nothing is due.
func TestEveryArgumentOfTheBasicStepsCounts(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
	const marker = "insert: [{after: restart, steps: [{id: marker, action: run-command, when: steps.this_master.will_change, " +
		"with: {argv: [echo, predicted], harmless: true}}]}]\n"
	change := regexp.MustCompile(`(?m)^  (back up|renew|generate|restart) `)
	// plan returns the verbs of the changes on m1.
	plan := func(patch string) (verbs []string, refused bool) {
		args := append(clitest.Overlay(t, "- {"+patch+"}\n"+marker), "-i", s.Inventory, "--limit", "m1")
		code, stdout, _ := clitest.Certbook(t, append([]string{"plan"}, args...)...)
		for _, line := range change.FindAllStringSubmatch(stdout, -1) {
			verbs = append(verbs, line[1])
		}
		if code != 0 {
			return nil, true
		}
		require.Equal(t, len(verbs) > 0, strings.Contains(stdout, "echo predicted"), "will_change is wrong with %s", patch)
		return verbs, false
	}

	registry := actions.Registry(actions.Context{})
	var effective []string
	for id, action := range map[string]string{
		"expiry": "check-expiry", "backup_kubernetes": "backup-dir", "renew": "renew-certs", "kubelet_conf": "gen-kubeconfig",
		"root_kubeconfig": "copy-file", "kubelet": "restart-service", "restart": "restart-container",
	} {
		for _, field := range schema.Fields(registry[action].Arguments()) {
			patch := fmt.Sprintf("id: %s, with: {%s: %s}", id, field.Name, unusualValue(t, field))
			verbs, refused := plan(patch)
			if id == "renew" { // Only its condition depends on a prediction, which must hide nothing.
				unconditional, isAlsoRefused := plan(patch + ", when: 'true'")
				require.Equal(t, unconditional, verbs, patch)
				require.Equal(t, isAlsoRefused, refused, patch)
			}
			if len(verbs) == 0 {
				continue
			}
			effective = append(effective, id+"."+field.Name)
			replaces := strings.Contains(fmt.Sprint(verbs), "renew") || strings.Contains(fmt.Sprint(verbs), "generate")
			require.Equal(t, replaces, verbs[0] == "back up", "%s: %v", patch, verbs)
		}
	}
	require.Subset(t, effective, []string{
		"renew.force", "renew.before", "renew.validity", "renew.add_sans",
		"kubelet_conf.force", "kubelet_conf.path", "kubelet.force", "restart.force",
	})

	wider := clitest.Overlay(t, "- {id: expiry, with: {before: 400d}}\n")
	require.Contains(t, s.Ends(0, append([]string{"plan"}, wider...)...), "renew_before sets both")

	// An argument that only the run knows gets its backup, too.
	late := clitest.Overlay(t, "- {id: renew, with: {force: '${steps.ask.rc == 0}'}}\n"+
		"insert: [{before: gate, steps: [{id: ask, action: run-command, with: {argv: ['true'], read_only: true}}]}]\n")
	require.Regexp(t, `(?s)back up .*renew +certificates \(step renew\), depending`,
		s.Ends(0, append([]string{"plan"}, late...)...))
}
