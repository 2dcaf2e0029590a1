//go:build full

package host

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
)

// awks returns the installed versions of awk, busybox's through a link.
func awks(t testing.TB) []string {
	var out []string
	if path, err := exec.LookPath("busybox"); err == nil {
		link := t.TempDir() + "/awk"
		require.NoError(t, os.Symlink(path, link))
		out = append(out, link)
	}
	for _, name := range []string{"mawk", "gawk", "original-awk"} {
		if path, err := exec.LookPath(name); err == nil {
			out = append(out, path)
		}
	}
	require.NotEmpty(t, out, "install mawk or gawk")
	return out
}

// awkRedact redacts text as a host does.
func awkRedact(t testing.TB, awk string, text []byte) []byte {
	t.Helper()
	cmd := exec.Command(awk, "BEGIN { drop = -1; quo = \"\" }\n{ redact($0) }\n"+redactAWK)
	cmd.Env = []string{"LC_ALL=C", "PATH=/usr/bin:/bin"}
	cmd.Stdin = bytes.NewReader(text)
	out, err := cmd.Output()
	require.NoError(t, err)
	var lines []byte
	for line := range bytes.Lines(out) {
		require.Equal(t, byte('+'), line[0])
		lines = append(lines, line[1:]...)
	}
	return lines
}

func TestRedactAWK(t *testing.T) {
	for _, awk := range awks(t) {
		for name, c := range redactions() {
			want := c[1]
			if want != "" && !strings.HasSuffix(want, "\n") {
				want += "\n" // awk ends every line
			}
			require.Equal(t, want, string(awkRedact(t, awk, []byte(c[0]))), "%s: %s", awk, name)
		}
	}
}

// TestRedactAWKIsQuick fills a file of the largest size with lines that make regular expressions backtrack.
func TestRedactAWKIsQuick(t *testing.T) {
	for _, awk := range awks(t) {
		for _, line := range []struct{ begin, middle, end string }{
			{"-----BEGIN ", "PRIVATE KEY", ""},
			{"TOKEN=SECRET", " ", "x"},
			{`key "`, `\"`, " token: SECRET"},
			{"", "a", "token: SECRET"},
			{"", "{token: SECRET},", ""},
		} {
			for _, length := range []int{9000, engine.MaxFileSize} {
				text := line.begin + strings.Repeat(line.middle, length/len(line.middle)) + line.end + "\n"
				cmd := exec.Command("sh", "-c", `ulimit -t 5; exec "$@"`, "sh", awk, "BEGIN { drop = -1 }\n{ redact($0) }\n"+redactAWK)
				cmd.Env = []string{"LC_ALL=C", "PATH=/usr/bin:/bin"}
				cmd.Stdin = strings.NewReader(strings.Repeat(text, engine.MaxFileSize/length))
				out, err := cmd.Output()
				require.NoError(t, err, "%s: %v", awk, line)
				require.False(t, bytes.Contains(out, []byte("SECRET")), "%s: %v", awk, line)
			}
		}
	}
}

// The implementations in awk and in Go must return the same.
func FuzzRedact(f *testing.F) {
	for _, c := range redactions() {
		f.Add([]byte(c[0]))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		once, _ := Redact(text)
		again, _ := Redact(once)
		if !bytes.Equal(once, again) {
			t.Fatalf("%q became %q, then %q", text, once, again)
		}
		if keyBegin().Match(once) {
			t.Fatalf("a key is left in %q", once)
		}
		if bytes.IndexByte(text, 0) >= 0 {
			return
		}
		want := once
		if len(want) > 0 && want[len(want)-1] != '\n' {
			want = append(bytes.Clone(want), '\n')
		}
		if bytes.HasPrefix(text, []byte(certStart)) || bytes.Contains(text, []byte(certStart)) {
			return // Go alone looks into encoded certificates
		}
		for _, awk := range awks(t) {
			if got := awkRedact(t, awk, text); !bytes.Equal(got, want) {
				t.Fatalf("%s: %q became %q, in Go %q", awk, text, got, want)
			}
		}
	})
}
