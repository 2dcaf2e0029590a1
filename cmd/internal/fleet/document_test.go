package fleet

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// load reads a fleet beside some files, in a directory whose name looks like a pattern.
func load(t *testing.T, text string, files ...string) (*Fleet, error) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "[site]")
	for _, name := range append(files, "fleet.yaml") {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return Load(filepath.Join(dir, "fleet.yaml"))
}

func TestNames(t *testing.T) {
	f, err := load(t, `version: 1
clusters:
- inventory: "*.yaml"
- inventory: dev/inventory.yaml
- {inventory: "eu/*/k8s-*.ini", site: paris}
- {inventory: /etc/other.yaml, name: mine}
`, "a.yaml", ".hidden.yaml", "eu/fr/k8s-1.ini", "eu/de/k8s-1.ini")
	require.NoError(t, err)
	var got []string
	for _, c := range f.Clusters {
		got = append(got, c.Name+"@"+c.Site)
	}
	assert.Equal(t, []string{"a@default", "dev@default", "de-k8s-1@paris", "fr-k8s-1@paris", "mine@default"}, got)
	assert.Equal(t, Policy{Waves: []Wave{{Name: "all", Parallel: 1}}, Retries: 2, RetryAfter: 15 * time.Second}, f.Policy)
}

func TestFleetOfThePage(t *testing.T) {
	page, err := os.ReadFile("../../../docs/fleet.md")
	require.NoError(t, err)
	var stores []string
	for i := range 100 {
		stores = append(stores, "stores/"+string(rune('가'+i))+".yaml")
	}
	f, err := load(t, regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(page))[1], stores...)
	require.NoError(t, err)
	assert.Equal(t, []Wave{{Name: "canary", Parallel: 1, Soak: time.Hour}, {Name: "stores", Parallel: 20, MaxFailures: 2, Approval: true}}, f.Waves)
	assert.Equal(t, []int{0, 1}, []int{f.Clusters[0].Wave, f.Clusters[100].Wave})
	assert.Equal(t, []string{filepath.Join(filepath.Dir(f.File), "window.yaml")}, f.Clusters[100].Overlays)
}

func TestMistakes(t *testing.T) {
	const two = "clusters: [{inventory: a.yaml, labels: {env: dev}}, {inventory: b.yaml}]\n"
	for text, want := range map[string]string{
		"clusters: []":        "2:1: clusters is empty",
		"hosts: {m1: }":       "this is an inventory, not a fleet",
		"clusters: [a.yaml]":  "want a mapping, not text",
		two + "wave: []":      `did you mean "waves"?`,
		two + "waves: [{}, ]": "",
		"clusters: [{inventory: a.yaml}, {inventory: ./a.yaml, name: b}]": `2:45: cluster "b" is listed twice`,
		"clusters: [{inventory: a.yaml}, {inventory: x/A.yaml}]":          `two clusters are called "A"`,
		"clusters: [{inventory: a.yaml, name: ..}]":                       `cluster name ".."`,
		"clusters: [{inventory: 'x/*.yaml'}]":                             `no file matches "x/*.yaml"`,
		"clusters: [{inventory: '*.yaml', name: a}]":                      "named after their files",
		"clusters: [{inventory: a.yaml, labels: {site: x}}]":              `has the label "site" already`,
		two + "waves: [{selector: {env: dve}}, {}]":                       `no cluster has the label env: "dve"`,
		two + "waves: [{selector: {env: dev}}]":                           `cluster "b" is in no wave`,
		two + "waves: [{}, {selector: {name: b}}]":                        `wave "2" has no cluster`,
		two + "waves: [{name: x, selector: {name: b}}, {name: x}]":        `two waves are called "x"`,
		two + "waves: [{parallel: 0}]":                                    "parallel: want 1 to 500, not 0",
	} {
		if _, err := load(t, "version: 1\n"+text+"\n"); want == "" {
			assert.NoError(t, err, text)
		} else {
			assert.ErrorContains(t, err, want, text)
		}
	}
}
