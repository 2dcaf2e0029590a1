//go:build full

package record_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/files"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"
)

// siteWithAttributes has a directory and a key with ACLs, extended attributes and labels, and a file without.
func siteWithAttributes(t *testing.T) *site {
	hosttest.Needs(t, "root", "setfacl", "setfattr")
	s := newSite(t, "/srv/tls/key", "/srv/tls/plain")
	s.shell(`setfacl -m u:4321:r tls tls/key; setfacl -d -m u:5432:r tls
		setfattr -n user.origin -v site tls tls/key; setfattr -n security.label -v secret tls tls/key`)
	return s
}

func (s *site) attributes() string {
	return s.shell("for f in tls tls/key tls/plain; do getfacl -n $f; getfattr -d -m - $f | sort; done; cat tls/*")
}

func TestEntriesComeBackWhole(t *testing.T) {
	for _, script := range []string{
		"rm tls/key tls/plain",
		"rm -r tls",
		"rm tls/key tls/plain; echo new >tls/key; echo new >tls/plain",
		"setfacl -m u:6543:r tls tls/key; setfattr -n user.more -v new tls tls/key",
	} {
		s := siteWithAttributes(t)
		before := s.attributes()
		backup, _ := s.backUp()
		s.command(func() { s.shell(script) })
		require.NoError(t, backup.Revert(t.Context(), s.host), script)
		require.Equal(t, before, s.attributes(), script)

		s.shell("rm -r tls")
		nodetest.RunStep(t, &files.RestoreDir{Src: "/backups/run/srv", Dest: "/srv"}, s.host)
		require.Equal(t, before, s.attributes())
	}
}

func TestAttributesNeedNoProgramsOfTheirOwn(t *testing.T) {
	s := siteWithAttributes(t)
	for _, name := range []string{"getfacl", "setfacl", "getfattr", "setfattr"} {
		nodetest.Program(t, s.at, name, "exit 127")
	}
	before := s.attributes()
	backup, _ := s.backUp()
	s.command(func() { s.shell("rm -r tls") })
	require.NoError(t, backup.Revert(t.Context(), s.host))
	require.Equal(t, before, s.attributes())
}

func TestAWriteKeepsTheACLWithoutCp(t *testing.T) {
	s := siteWithAttributes(t)
	nodetest.Program(t, s.at, "cp", `[ "$1" != --attributes-only ] && exec "$real" "$@"`)
	write := s.write("/srv/tls/key")
	s.shell("setfacl -m u:6543:r tls/key")
	require.NoError(t, write.Revert(t.Context(), s.host))
	require.Contains(t, s.shell("getfacl -n tls/key"), "user:4321:r--\nuser:6543:r--\ngroup::---\n")
}

func TestANewFileInheritsItsACL(t *testing.T) {
	s := siteWithAttributes(t)
	require.NoError(t, s.host.Install(t.Context(), "/srv/tls/plain", "/srv/tls/new", engine.FileOptions{Mode: 0o640}))
	s.shell("touch tls/touched; chmod 640 tls/touched")
	require.Equal(t, s.shell("getfacl -cn tls/touched"), s.shell("getfacl -cn tls/new"))
}
