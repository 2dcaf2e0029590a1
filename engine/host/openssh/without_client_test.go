package openssh

import (
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestNamesForAShell: hosts and users may come from a document, and are passed to Match
// exec and ProxyCommand.
func TestNamesForAShell(t *testing.T) {
	for _, name := range []string{"$(id)", "a;b", "a b", "-oProxyCommand=x", "`id`", "a|b", "a\nb", "'", `"`, "a&b", ">x", ""} {
		_, err := Client{File: "none"}.Settings(t.Context(), Destination{Host: name})
		require.Error(t, err, name)
		if name != "" {
			_, err = Client{File: "none"}.Settings(t.Context(), Destination{Host: "m1", User: name})
			if !strings.Contains("a b", name) {
				require.ErrorContains(t, err, "is not a valid user name", name)
			}
		}
	}
	for _, name := range []string{`CORP\admin`, "a$b", "ops@corp.example", "a b"} { // as ssh has it
		s, err := Client{File: "none"}.Settings(t.Context(), Destination{Host: "m1", User: name})
		require.NoError(t, err)
		require.Equal(t, name, s.User)
	}
}

// TestWithoutAClient checks that lines that only the client supports are reported with
// their position.
func TestWithoutAClient(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	file := filepath.Join(t.TempDir(), "config")
	require.NoError(t, os.WriteFile(file, []byte("Port 22\nMatch host m1 exec \"true\"\n  Port 1\n"), 0o600))
	_, err := Client{File: file}.Settings(t.Context(), Destination{Host: "m1"})
	require.EqualError(t, err, "ssh configuration "+file+":2: a line with quotes, \\, # or = is only supported by OpenSSH's client, which is not installed; install openssh-client, simplify the line, or ignore the configuration with --ssh-config none")
	require.NoError(t, os.WriteFile(file, []byte("Match user root\n"), 0o600))
	_, err = Client{File: file}.Settings(t.Context(), Destination{Host: "m1"})
	require.ErrorContains(t, err, file+":1: Match is only supported by OpenSSH's client")
}

// TestHome: the files are in the home directory of the user database, regardless of
// $HOME.
func TestHome(t *testing.T) {
	me, err := user.Current()
	require.NoError(t, err)
	t.Setenv("HOME", "/elsewhere")
	s, err := Client{File: "none"}.Settings(t.Context(), Destination{Host: "m1"})
	require.NoError(t, err)
	require.Equal(t, filepath.Join(me.HomeDir, ".ssh/known_hosts"), s.KnownHosts[0])
}
