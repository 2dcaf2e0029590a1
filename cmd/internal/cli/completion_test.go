package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// Each command judges the completed formats: it lists its own when it refuses another one.
func TestCompletedFormatsAreThoseThatCommandsTake(t *testing.T) {
	t.Setenv("CERTBOOK_RUN_DIR", t.TempDir())
	nothing, err := os.Create(filepath.Join(t.TempDir(), "input"))
	require.NoError(t, err)
	defer nothing.Close()
	checked := 0
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		for _, below := range cmd.Commands() {
			check(below)
		}
		if flag := cmd.Flags().Lookup("output"); flag == nil || flag.Shorthand != "o" {
			return
		}
		args := strings.Fields(cmd.CommandPath())[1:]
		if strings.Contains(cmd.Use, " ") { // The command takes an argument.
			args = append(args, "missing.yaml")
		}
		var out strings.Builder
		Invocation{Args: append(args, "-o", "other"), In: nothing, Out: &out, Err: &out}.Run()
		_, taken, isRefused := strings.Cut(strings.TrimSpace(out.String()), "must be one of ")
		require.True(t, isRefused, "%s: %s", args, out.String())
		complete, hasCompletion := cmd.GetFlagCompletionFunc("output")
		require.True(t, hasCompletion, "%s", args)
		completed, _ := complete(cmd, nil, "")
		require.ElementsMatch(t, strings.Split(taken, ", "), completed, "%s", args)
		checked++
	}
	check(Commands())
	require.Greater(t, checked, 15)
}
