package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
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
