package issue

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"certbook/actions/kube"
	"certbook/actions/node"

	"github.com/stretchr/testify/require"
)

func (b bench) link(file, name string) {
	require.NoError(b.t, os.MkdirAll(filepath.Dir(b.at(name)), 0o755))
	require.NoError(b.t, os.Link(b.at(file), b.at(name)))
}

func (b bench) linked(file, name string) bool {
	one, err := os.Stat(b.at(file))
	require.NoError(b.t, err)
	other, err := os.Stat(b.at(name))
	require.NoError(b.t, err)
	return os.SameFile(one, other)
}

func TestHardLinksAreRenewedAndRestored(t *testing.T) {
	b := newBench(t)
	r := b.pair("a")
	const cert, key = "/etc/calico/certs/cert.crt", "/etc/calico/certs/key.pem"
	b.link(r.Path, cert)
	b.link(r.KeyPath, key)
	require.NoError(t, os.Chmod(b.at(key), 0o400))
	result, err := b.replace(r, b.pair("without links"))
	require.NoError(t, err)
	require.Empty(t, result.Findings)
	require.Equal(t, result.New[0].Leaf().Raw, b.installed(cert, key).Raw)
	require.True(t, b.linked(r.Path, cert) && b.linked(r.KeyPath, key), "the next renewal must find them too")
	info, err := os.Stat(b.at(key))
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o400), info.Mode())

	require.NoError(t, b.files.Revert(t.Context(), b.Host))
	require.Equal(t, r.Leaf().Raw, b.installed(cert, key).Raw)
	require.True(t, b.linked(r.Path, cert) && b.linked(r.KeyPath, key))
	left, err := filepath.Glob(b.at("/site/*.certbook-new"))
	require.NoError(t, err)
	require.Empty(t, left)
}

// TestHalfLinkedPairs leaves others with a pair that still fits.
func TestHalfLinkedPairs(t *testing.T) {
	b := newBench(t)
	onlyCert, onlyKey := b.pair("a"), b.pair("b")
	b.link(onlyCert.Path, "/etc/app/a.crt")
	b.link(onlyCert.Path, "/opt/app/a.crt")
	b.put("/etc/app/a.key", []byte(b.text(onlyCert.KeyPath)))
	b.link(onlyKey.KeyPath, "/etc/app/b.key")
	b.put("/etc/app/b.crt", []byte(b.text(onlyKey.Path)))
	result, err := b.replace(onlyKey, onlyCert)
	require.NoError(t, err)
	require.Equal(t, onlyCert.Leaf().Raw, b.installed("/etc/app/a.crt", "/etc/app/a.key").Raw)
	require.Equal(t, onlyKey.Leaf().Raw, b.installed("/etc/app/b.crt", "/etc/app/b.key").Raw)
	require.Len(t, result.Findings, 1)
	require.Regexp(t, `^hard links to /site/a.crt still have the old .*: /etc/app/a.crt(,| and) /opt/app/a.crt$`, result.Findings[0].What)

	layout, err := node.Survey(t.Context(), b.Host)
	require.NoError(t, err)
	var watched []string
	for _, f := range kube.Unmanaged(layout) {
		watched = append(watched, f.Path)
	}
	require.Equal(t, []string{"/etc/app/a.crt", "/opt/app/a.crt"}, watched, "check reports when they end")

	finding, err := leftBehind(t.Context(), b.Host, onlyKey, 2)
	require.NoError(t, err)
	require.Contains(t, finding.What, ": others that were not found")
}

func TestHardLinksAfterAFailure(t *testing.T) {
	b := newBench(t)
	for _, name := range []string{"/kept", "/removed"} {
		b.put(name, []byte("old"))
		b.link(name, name+"-link")
	}
	failure := errors.New("failure")
	err := KeepingHardLinks(t.Context(), b.Host, []string{"/kept", "/removed", "/none"}, func() error {
		return errors.Join(os.Remove(b.at("/removed")), failure)
	})
	require.ErrorIs(t, err, failure)
	require.True(t, b.linked("/kept", "/kept-link"))
	require.Equal(t, "old", b.text("/removed-link"))
	left, err := filepath.Glob(b.at("/*.certbook-new"))
	require.NoError(t, err)
	require.Empty(t, left)
}
