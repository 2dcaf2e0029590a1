package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

// startSandbox starts the components of a sandbox, until the test ends.
func startSandbox(t *testing.T, box *sandbox.Sandbox) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- box.Run(ctx, ready) }()
	t.Cleanup(func() { stop(); require.NoError(t, <-ended) })
	<-ready
}

// varies matches what differs from run to run: IDs, times and durations.
var varies = regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{6}|\d+ [A-Z][a-z]{2}( \d{4}|, \d\d:\d\d UTC)*|\b(\d+[hms])+\b|\d+ (days|hours|minutes)\b`)

// TestExpiredPage runs the commands of docs/expired.md on masters whose certificates have expired.
// They must print what the page shows.
func TestExpiredPage(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/expired.md")
	require.NoError(t, err)
	program, err := os.Executable()
	require.NoError(t, err)
	box, err := sandbox.New(filepath.Join(t.TempDir(), "sandbox"), program, -26*time.Hour)
	require.NoError(t, err)
	startSandbox(t, box)
	shown := regexp.MustCompile("(?s)```console\n# certbook ([^\n]*)\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	require.Len(t, shown, 3)
	plain := func(text string) string { return varies.ReplaceAllString(strings.Join(strings.Fields(text), " "), "~") }
	for i, exit := range []int{4, 0, 0} {
		args := strings.Fields(strings.ReplaceAll(shown[i][1], "m1,m2,m3", box.Inventory()))
		if args[0] == "run" {
			args = append(args, "--yes")
		}
		code, stdout, stderr := certbook(t, args...)
		require.Equal(t, exit, code, stderr)
		printed := strings.TrimSuffix(plain(strings.ReplaceAll(stdout, box.Inventory(), "m1,m2,m3")), "; the cluster was not asked") // a sandbox has none
		require.Equal(t, plain(shown[i][2]), printed)
	}
}
