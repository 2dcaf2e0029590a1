package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/system"
)

func TestConfinedCommand(t *testing.T) {
	for name, c := range map[string]struct{ program, wantProblem, wantOutput string }{
		"no program":        {"", "only the masters of the sandbox confine commands", "plain"},
		"the program works": {`printf 'confined '; exec "$@"`, "", "confined plain"},
		"it gives a reason": {"echo no namespaces >&2; exit 1", "no namespaces", "plain"},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			if c.program != "" {
				file := filepath.Join(root, confineProgram)
				require.NoError(t, os.Mkdir(filepath.Dir(file), 0o700))
				require.NoError(t, os.WriteFile(file, []byte("#!/bin/sh\n"+c.program+"\n"), 0o700))
			}
			h, err := Local(t.Context(), LocalOptions{Root: root})
			require.NoError(t, err)
			defer h.Close()

			require.Equal(t, c.wantProblem, h.Unconfined(t.Context()))
			out, err := h.Query(t.Context(), engine.Command{Argv: []string{"printf", "plain"}, Confined: true})
			require.NoError(t, err)
			require.Equal(t, c.wantOutput, string(out.Stdout))
		})
	}
}

func TestHostWithoutRootNeedsNoConfinement(t *testing.T) {
	require.Empty(t, new(Host).Unconfined(t.Context()))
}

func TestSandboxThatCannotConfineOnlyRunsItsOwnPrograms(t *testing.T) {
	root := t.TempDir()
	for file, text := range map[string]string{
		confineProgram:           "#!/bin/sh\nexit 1\n",
		"/usr/bin/true":          system.EmulatedHead,
		"/usr/bin/kubectl":       system.EmulatedHead,
		"/usr/local/bin/kubectl": "#!/bin/sh\n", // A step has written this one.
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(root+file), 0o700))
		require.NoError(t, os.WriteFile(root+file, []byte(text), 0o700))
	}
	h, err := Local(t.Context(), LocalOptions{Root: root})
	require.NoError(t, err)
	defer h.Close()

	_, err = h.Exec(t.Context(), engine.Command{Argv: []string{"true"}, Confined: true})
	require.NoError(t, err)
	for _, program := range []string{"/usr/bin/true", "kubectl", "echo"} {
		_, err := h.Exec(t.Context(), engine.Command{Argv: []string{program}, Confined: true})
		require.ErrorContains(t, err, program+" would change this machine")
	}
}
