package main

import (
	"fmt"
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
	require.NoError(t, summarize(&summary, logs, options{}))
	require.Equal(t, "skip a TestTwo/sub: two_test.go:9: needs root\n1 passed, 0 failed, 1 skipped\n", summary.String())
	require.ErrorContains(t, summarize(io.Discard, logs, options{noSkips: true}), "//go:build full")
}

func TestPackageWithoutTestsIsNotASkip(t *testing.T) {
	var summary strings.Builder
	require.NoError(t, summarize(&summary, writeLog(t, `{"Action":"skip","Package":"a"}`), options{noSkips: true}))
	require.Equal(t, "0 passed, 0 failed, 0 skipped\n", summary.String())
}

func TestTenSlowestIncludeTheirSubtests(t *testing.T) {
	events := `{"Action":"pass","Package":"x/a","Test":"TestParallel/one/with/slashes","Elapsed":40}
{"Action":"pass","Package":"x/a","Test":"TestParallel/two","Elapsed":30}
{"Action":"pass","Package":"x/a","Test":"TestParallel","Elapsed":0}
{"Action":"pass","Package":"x/b","Test":"TestSequential/one","Elapsed":45}
{"Action":"fail","Package":"x/b","Test":"TestSequential","Elapsed":50}
{"Action":"pass","Package":"x/a","Elapsed":500}
`
	for i := range 12 {
		events += fmt.Sprintf(`{"Action":"pass","Package":"x/c","Test":"Test%d","Elapsed":%[1]d}`+"\n", i)
	}
	var summary strings.Builder
	require.NoError(t, summarize(&summary, writeLog(t, events), options{brief: true}))
	require.Equal(t, `FAIL x/b TestSequential
The slowest tests; the times of parallel subtests are added up:
         70.0s  x/a TestParallel
         50.0s  x/b TestSequential
         11.0s  x/c Test11
         10.0s  x/c Test10
          9.0s  x/c Test9
          8.0s  x/c Test8
          7.0s  x/c Test7
          6.0s  x/c Test6
          5.0s  x/c Test5
          4.0s  x/c Test4
16 passed, 1 failed, 0 skipped
`, summary.String())
}

func TestErrorsOfTheCompilerAndTimeoutsAreShown(t *testing.T) {
	logs := writeLog(t, `{"Action":"build-output","ImportPath":"a [a.test]","Output":"a_test.go:3:1: undefined: x\n"}
{"Action":"build-fail","ImportPath":"a [a.test]"}
{"Action":"run","Package":"b","Test":"TestHangs"}
{"Action":"output","Package":"b","Test":"TestHangs","Output":"panic: test timed out after 1m0s\n"}
{"Action":"fail","Package":"b"}
`)
	var summary strings.Builder
	require.NoError(t, summarize(&summary, logs, options{}))
	require.Contains(t, summary.String(), "FAIL a [a.test]\na_test.go:3:1: undefined: x\n")
	require.Contains(t, summary.String(), "FAIL b TestHangs\npanic: test timed out")
	require.Contains(t, summary.String(), "0 passed, 1 failed")
}

func TestBriefSummaryHasTheBeginningOfAFailure(t *testing.T) {
	line := func(text string) string {
		return `{"Action":"output","Package":"a","Test":"TestOne","Output":"` + text + `\n"}` + "\n"
	}
	events := line("progress") + line("Error Trace: one_test.go:7") + strings.Repeat(line("detail"), 100) +
		`{"Action":"fail","Package":"a","Test":"TestOne"}`
	var summary strings.Builder
	require.NoError(t, summarize(&summary, writeLog(t, events), options{brief: true}))
	require.Equal(t, "FAIL a TestOne\nError Trace: one_test.go:7\n"+strings.Repeat("detail\n", errorLines-1)+"0 passed, 1 failed, 0 skipped\n",
		summary.String())
}
