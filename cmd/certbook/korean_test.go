package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

// TestKoreanRecovery checks and renews masters whose certificates have expired, and reads what an
// operator reads.
func TestKoreanRecovery(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	box, err := sandbox.New(filepath.Join(t.TempDir(), "sandbox"), program, -26*time.Hour)
	require.NoError(t, err)
	startSandbox(t, box)
	code, stdout, _ := certbook(t, "check", "-i", box.Inventory(), "--lang", "ko")
	require.Equal(t, 4, code)
	require.Regexp(t, `^마스터 3대: 인증서 33개가 26시간 전\(.*\d+월 \d+일 \d\d:\d\d UTC\)에 만료되었습니다\n\n만료됨  m1, m2, m3에서 26시간 전\(.*\): apiserver, `, stdout)
	require.Regexp(t, `\n인증서: 만료됨 33개, 정상 33개\. .*갱신하십시오:\n  certbook plan recover -i .*\n  certbook run recover -i .*\n$`, stdout)
	_, stdout, stderr := certbook(t, "plan", "-i", box.Inventory(), "--lang", "ko", "--run-dir", t.TempDir())
	require.Contains(t, stdout+stderr, "'certbook run recover' 명령으로 모든 마스터를")
	require.NotContains(t, stdout+stderr, "no quorum")
	code, stdout, stderr = certbook(t, "run", "recover", "-i", box.Inventory(), "--lang", "ko", "--yes", "--run-dir", t.TempDir())
	require.Zero(t, code, stderr)
	require.Regexp(t, `^실행 \S+: 정상, 호스트 3대, \d+초 소요\n  갱신 +인증서 33개, \d{4}년 \d+월 \d+일까지 유효\n`, stdout)
	require.Regexp(t, `\n  다음 갱신  \d{4}년 \d+월 \d+일부터\n$`, stdout)
}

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
		code, stdout, _ := certbook(t, "run", playbook, "--root", dir, "--run-dir", runs, "--yes", "-o", "json", "--lang", language)
		require.Equal(t, 5, code)
		logs, err := filepath.Glob(filepath.Join(runs, "*", "audit.jsonl"))
		require.NoError(t, err)
		require.Len(t, logs, 1)
		log, err := os.ReadFile(logs[0])
		require.NoError(t, err)
		text := took.ReplaceAllString(strings.ReplaceAll(stdout+string(log), runs, "RUNS"), "")
		texts = append(texts, varies.ReplaceAllString(text, "~"))
	}
	require.Contains(t, texts[0], "then resume the run: certbook resume")
	require.Equal(t, texts[0], texts[1])
}
