//go:build bench

package bench_test

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine/release"
)

// TestRelease checks a healthy sandbox in turns with a release, so that a check that has become slower is noticed.
func TestRelease(t *testing.T) {
	certbook, released := build(t, "certbook/cmd/certbook"), buildRelease(t)
	home := t.TempDir()
	env := []string{"HOME=" + home, "KUBECONFIG=", "CERTBOOK_SANDBOX=" + home, "CERTBOOK_RUN_DIR=" + filepath.Join(home, "runs")}
	inventory := startSandbox(t, certbook, filepath.Join(home, "sandbox"), env)
	client{name: "the renewal", argv: []string{certbook, "run", "--yes", "-i", inventory}, env: env}.run(t, 0)

	const checks = 20 // A single check is too short to be timed well.
	repeated := func(name, program string) client {
		script := fmt.Sprintf(`for _ in %s; do "$@"; done`, strings.Repeat("x ", checks))
		env := append(slices.Clone(env), "CERTBOOK_RUN_DIR="+t.TempDir()) // A release need not be able to read today's runs.
		return client{name: name, argv: []string{"sh", "-ec", script, "sh", program, "check", "-i", inventory}, env: env, want: "are valid"}
	}
	race(t, fmt.Sprintf("%d checks of a healthy sandbox", checks), checks, []client{
		repeated(released.name, released.program), repeated("certbook check", certbook),
	})
}

// builtRelease is the program of a release.
type builtRelease struct{ name, program string }

// buildRelease builds a release from the history: the one in RELEASE, such as 0.5.0, or else the newest.
func buildRelease(t *testing.T) builtRelease {
	t.Helper()
	number := cmp.Or(os.Getenv("RELEASE"), release.Earlier[len(release.Earlier)-1].Number)
	i := slices.IndexFunc(release.Earlier, func(r release.Release) bool { return r.Number == number })
	require.GreaterOrEqual(t, i, 0, "RELEASE: %s is no release", number)
	source := t.TempDir()
	const extract = `git -C ../.. archive -o "$2/source.tar" "$1"; tar -xf "$2/source.tar" -C "$2"`
	out, err := exec.Command("sh", "-ec", extract, "sh", release.Earlier[i].Commit, source).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return builtRelease{name: "release " + number, program: buildIn(t, source, "certbook/cmd/certbook")}
}

// startSandbox runs a sandbox in a directory until the test ends, and returns its inventory.
func startSandbox(t *testing.T, certbook, dir string, env []string) string {
	t.Helper()
	demo := exec.Command(certbook, "demo", "--try", "--keep", dir)
	demo.Env, demo.Stderr = append(os.Environ(), env...), t.Output()
	out, err := demo.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, demo.Start())
	t.Cleanup(func() {
		require.NoError(t, demo.Process.Signal(syscall.SIGTERM))
		require.NoError(t, demo.Wait())
	})
	for lines := bufio.NewScanner(out); !strings.Contains(lines.Text(), "Ctrl-C"); {
		require.True(t, lines.Scan(), "the demo has ended")
	}
	return filepath.Join(dir, "inventory.yaml")
}
