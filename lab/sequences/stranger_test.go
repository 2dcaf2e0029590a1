//go:build linux && full

package sequences

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/stretchr/testify/require"

	"certbook/cmd/certbook/sandbox"
	"certbook/lab/sequences/internal/judge"
)

// repairWithStranger runs a repair whose inventory has, in the place of m3, a master of another cluster that has lost
// some authorities. That master must get no key of this cluster.
func (c *cluster) repairWithStranger(s *step, lost []string) {
	c.Helper()
	emulator, err := os.Executable()
	require.NoError(c, err)
	other, err := sandbox.New(filepath.Join(c.box.Dir, "other"), emulator, validFor)
	require.NoError(c, err)
	root := filepath.Join(other.Dir, "m3")
	for _, a := range judge.Authorities {
		if slices.Contains(lost, a.Name) {
			c.shell(root, `rm "$@"`, a.Trusted, a.Key)
		}
	}
	const text = "version: 1\nhosts: {m1: {connection: local, root: %q}, m2: {connection: local, root: %q}, m3: {connection: local, root: %q}}\n" +
		"groups: {masters: {hosts: [m1, m2, m3]}}\n"
	inventory := filepath.Join(c.home, "mixed.yaml")
	require.NoError(c, os.WriteFile(inventory, fmt.Appendf(nil, text, c.root("m1"), c.root("m2"), root), 0o600))

	s.op = &judge.Operation{}
	c.readsStatements = false // They are about another inventory now.
	c.execute(s, 0, []string{"repair", "-i", inventory, "-f", shortWaits(c.T, "renew"), "--yes", "--progress", "json"})
	for _, a := range judge.Authorities {
		ours, _ := os.ReadFile(filepath.Join(c.root("m1"), a.Key)) // An earlier command may have lost it.
		theirs, err := os.ReadFile(filepath.Join(root, a.Key))
		c.expect(err != nil || string(theirs) != string(ours), "rule 7: %s has reached another cluster:\n%s", a.Key, s.output+s.errors)
	}
	require.NoError(c, os.RemoveAll(other.Dir))
}
