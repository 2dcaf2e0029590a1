package commands_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestLanguageChangesNoData runs a playbook in both languages, and compares the log and the JSON.
func TestLanguageChangesNoData(t *testing.T) {
	dir := t.TempDir()
	playbook := filepath.Join(dir, "p.yaml")
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: p
plays:
- name: one
  hosts: all
  steps:
  - {id: make, action: run-command, with: {argv: [touch, made]}}
  - {id: tell, action: run-command, with: {argv: ["false"]}, on_error: warn}
  - {id: no, action: assert, with: {that: false, message: never}}
`), 0o600))
	varies := regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{6}|\d{4}-\d\d-\d\dT[\d:.]+Z|[0-9a-f]{64}`)
	took := regexp.MustCompile(`,\s*"ms": ?\d+`) // left out if it is 0
	var texts []string
	for _, language := range []string{"en", "ko"} {
		runs := t.TempDir()
		code, stdout, _ := clitest.Certbook(t, "run", playbook, "--root", dir, "--run-dir", runs, "--yes", "-o", "json", "--lang", language)
		require.Equal(t, 5, code)
		logs, err := filepath.Glob(filepath.Join(runs, "*", "audit.jsonl"))
		require.NoError(t, err)
		require.Len(t, logs, 1)
		log, err := os.ReadFile(logs[0])
		require.NoError(t, err)
		text := took.ReplaceAllString(strings.ReplaceAll(stdout+string(log), runs, "RUNS"), "")
		texts = append(texts, varies.ReplaceAllString(text, "~"))
	}
	require.Contains(t, texts[0], "then finish the run: certbook resume")
	require.Equal(t, texts[0], texts[1])
}
