package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLicenses checks that 'certbook version --licenses' has the licence of every module in the
// program, and of Go itself. With CERTBOOK_UPDATE=1 it writes them.
func TestLicenses(t *testing.T) {
	list := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}", "certbook/cmd/certbook")
	list.Env = append(os.Environ(), "GOOS=linux") // other systems need fewer
	out, err := list.Output()
	require.NoError(t, err)
	modules := strings.Split(strings.TrimSpace(string(out)), "\n")
	for _, module := range modules {
		if dir, ok := strings.CutPrefix(module, "golang.org/x/sys "); ok {
			modules = append(modules, "Go "+dir) // has the same; distributions leave out Go's own file
			break
		}
	}
	slices.Sort(modules)

	users := map[string][]string{} // of each text
	var texts []string
	for _, module := range slices.Compact(modules) {
		if module == "" {
			continue
		}
		name, dir, _ := strings.Cut(module, " ")
		var files []string
		for _, pattern := range []string{"LICENSE*", "NOTICE*", "PATENTS*"} {
			found, err := filepath.Glob(filepath.Join(dir, pattern))
			require.NoError(t, err)
			files = append(files, found...)
		}
		require.NotEmpty(t, files, "%s has no licence", name)
		for _, file := range files {
			data, err := os.ReadFile(file)
			require.NoError(t, err)
			text := strings.TrimSpace(strings.ReplaceAll(string(data), "\r", ""))
			if users[text] == nil {
				texts = append(texts, text)
			}
			users[text] = append(users[text], name)
		}
	}
	var want strings.Builder
	want.WriteString("Certbook is licensed under the Apache License 2.0. It contains these modules:\n")
	for _, text := range texts {
		fmt.Fprintf(&want, "\n%s\n%s\n\n%s\n", strings.Repeat("=", 80), strings.Join(users[text], "\n"), text)
	}
	if os.Getenv("CERTBOOK_UPDATE") != "" {
		require.NoError(t, os.WriteFile("licenses.txt", []byte(want.String()), 0o644))
		return
	}
	require.Equal(t, want.String(), licenses, "CERTBOOK_UPDATE=1 writes licenses.txt")
}
