//go:build full

package slips_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const root = "../../../"

// document is a document of the manual or an example. Its directory has the other files that it needs.
type document struct{ name, text, dir string }

func (d document) has(key string) bool { return strings.Contains("\n"+d.text, "\n"+key+":") }

// neighbors are the files that the documents of the manual refer to.
var neighbors = map[string]string{
	"inventory.yaml": "version: 1\nhosts: {m1: , m2: , m3: , w1: , lb1: }\ngroups: {masters: {hosts: [m1, m2, m3]}, workers: {hosts: [w1]}}\n",
	"common.yaml":    "version: 1\nvars: {verbose: true}\n",
	"note.yaml":      "version: 1\nsteps: [{id: note, action: print, with: {message: '${vars.tag}'}}]\n",
	"overlay.yaml":   "version: 1\n",
	"site.yaml":      "version: 1\n",
	"haproxy.cfg":    "global\n",
	"stores/a.yaml":  "",
}

var (
	yamlBlock   = regexp.MustCompile("(?ms)```yaml\n(.*?)^ *```")
	varsSection = regexp.MustCompile(`(?m)^vars:((?:\n  .*)+)`)
)

// documents returns the examples and the YAML blocks of the manual. Some of these are not valid by themselves.
func documents(t *testing.T) (all []document) {
	t.Helper()
	for _, file := range glob(t, "playbooks/examples/*/*.yaml") {
		dir := newDirectory(t)
		for _, sibling := range glob(t, filepath.Dir(file)+"/*") {
			write(t, filepath.Join(dir, filepath.Base(sibling)), read(t, sibling))
		}
		all = append(all, document{file, read(t, file), dir})
	}
	dir := newDirectory(t)
	for _, page := range glob(t, "README.md", "docs/*.md", "docs/fleet/*.md", "docs/reference/*.md", "playbooks/examples/*/*.md") {
		for i, block := range yamlBlock.FindAllStringSubmatch(read(t, page), -1) {
			d := document{fmt.Sprintf("%s#%d", page, i+1), strings.Replace(block[1], "\nsecrets:", "\n# secrets:", 1), dir}
			switch {
			case strings.HasPrefix(d.text, " "): // The reader appends this block to the one before it.
				all[len(all)-1].text += d.text
			case strings.HasPrefix(d.text, "- id:"):
				d.text = "version: 1\nname: a\nplays:\n- name: a\n  hosts: masters\n  serial: 1\n  steps:\n  " + strings.ReplaceAll(d.text, "\n", "\n  ")
				all = append(all, d)
			case d.has("version"):
				if vars := varsSection.FindStringSubmatch(d.text); vars != nil { // The manual has no file for --vars of its own.
					all = append(all, document{d.name + "/vars", strings.ReplaceAll(vars[1], "\n  ", "\n"), dir})
				}
				all = append(all, d)
			}
		}
	}
	return all
}

func newDirectory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range neighbors {
		write(t, filepath.Join(dir, name), text)
	}
	return dir
}

func glob(t *testing.T, patterns ...string) (files []string) {
	t.Helper()
	for _, pattern := range patterns {
		found, err := filepath.Glob(root + pattern)
		require.NoError(t, err)
		for _, file := range found {
			files = append(files, strings.TrimPrefix(file, root))
		}
	}
	return files
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(root + file)
	require.NoError(t, err)
	return string(text)
}

func write(t *testing.T, file, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
}
