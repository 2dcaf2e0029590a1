package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func writeLog(t *testing.T, events string) []string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "log")
	require.NoError(t, os.WriteFile(name, []byte(events), 0o600))
	return []string{name}
}

func TestSkippedTestIsAnErrorOnRequest(t *testing.T) {
	logs := writeLog(t, `{"Action":"pass","Package":"a","Test":"TestOne"}
{"Action":"output","Package":"a","Test":"TestTwo/sub","Output":"    two_test.go:9: needs root\n"}
{"Action":"skip","Package":"a","Test":"TestTwo/sub"}
`)
	var summary strings.Builder
	require.NoError(t, summarize(&summary, logs, false))
	require.Equal(t, "skip a TestTwo/sub: two_test.go:9: needs root\n1 passed, 0 failed, 1 skipped\n", summary.String())
	require.ErrorContains(t, summarize(io.Discard, logs, true), "//go:build full")
}

func TestPackageWithoutTestsIsNotASkip(t *testing.T) {
	var summary strings.Builder
	require.NoError(t, summarize(&summary, writeLog(t, `{"Action":"skip","Package":"a"}`), true))
	require.Equal(t, "0 passed, 0 failed, 0 skipped\n", summary.String())
}
