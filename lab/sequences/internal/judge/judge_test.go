//go:build unix

package judge

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

var masters = []string{"m1", "m2", "m3"}

// fixture has the files of two clusters, and a judge that follows the first. No process runs.
type fixture struct {
	*testing.T
	*Judge
	own, foreign string
}

func newFixture(t *testing.T) fixture {
	t.Helper()
	f := fixture{T: t, own: t.TempDir(), foreign: t.TempDir()}
	for _, dir := range []string{f.own, f.foreign} {
		_, err := sandbox.New(dir, "certbook", sandbox.ValidFor)
		require.NoError(t, err)
	}
	var err error
	f.Judge, err = New(f.own, masters)
	require.NoError(t, err)
	return f
}

func (f fixture) read(cluster, file string) string {
	data, err := os.ReadFile(filepath.Join(cluster, "m1", file))
	require.NoError(f, err)
	return string(data)
}

func (f fixture) write(file, text string, hosts ...string) {
	for _, host := range hosts {
		require.NoError(f, os.WriteFile(filepath.Join(f.own, host, file), []byte(text), 0o600))
	}
}

func (f fixture) verdict(op *Operation) string {
	violations, err := f.Check(op)
	require.NoError(f, err)
	return strings.Join(violations, "\n")
}

func TestForeignCertificate(t *testing.T) {
	for _, name := range []string{"etcd/peer", "etcd/server", "apiserver", "apiserver-etcd-client", "front-proxy-client"} {
		f := newFixture(t)
		f.write(pkiDir+name+".key", f.read(f.foreign, pkiDir+name+".key"), "m1")
		meanwhile, err := f.CheckMeanwhile()
		require.NoError(t, err)
		require.Empty(t, meanwhile, "a command may be between the two files")

		f.write(pkiDir+name+".crt", f.read(f.foreign, pkiDir+name+".crt"), "m1")
		meanwhile, err = f.CheckMeanwhile()
		require.NoError(t, err)
		require.NotEmpty(t, meanwhile)
		require.Regexp(t, "rule 1: m2:.* no longer accepts m1:/"+pkiDir+name+".crt", f.verdict(&Operation{}))
	}
	for _, file := range []string{configDir + "admin.conf", kubeletClient, pkiDir + "sa.key"} {
		f := newFixture(t)
		f.write(file, f.read(f.foreign, file), "m1")
		require.Regexp(t, "rule 1: m3:.* no longer accepts m1:", f.verdict(&Operation{}), file)
	}
}

func TestLastKey(t *testing.T) {
	f := newFixture(t)
	const key = pkiDir + "etcd/ca.key"
	f.write("root/copy", f.read(f.own, key), "m2")
	f.write(key, "", masters...)
	require.Empty(t, f.verdict(&Operation{}))
	f.write("root/copy", "", "m2")
	require.Contains(t, f.verdict(&Operation{}), "rule 2: ")
}

func TestRollbacks(t *testing.T) {
	const public, private = pkiDir + "sa.pub", pkiDir + "sa.key"
	f := newFixture(t)
	first := f.read(f.own, public)
	second := f.read(f.foreign, public)
	third := f.read(newFixture(t).own, public)
	rotation := &Operation{Rotates: true}
	f.write("root/old.key", f.read(f.own, private), "m1")
	f.write(public, second+first, masters...)
	f.write(private, f.read(f.foreign, private), masters...)
	require.Empty(t, f.verdict(rotation))
	require.Equal(t, SignsWithNew, f.Stage(Authorities[3]))
	f.write(public, second, masters...)
	require.Empty(t, f.verdict(rotation))

	f.write(public, second+first, "m1")
	require.Contains(t, f.verdict(&Operation{Undoes: rotation}), "trusts the dropped key")

	next := &Operation{Rotates: true}
	for _, c := range []struct {
		undone *Operation
		want   string
	}{{next, "^$"}, {rotation, "had the keys of another rotation"}, {&Operation{}, "which the operation had not"}} {
		f.write(public, second+third, masters...)
		f.verdict(next)
		f.write(public, second, masters...)
		require.Regexp(t, c.want, f.verdict(&Operation{Undoes: c.undone}))
	}
}

func TestRestoredMasterDoesNotExcuseADroppedKey(t *testing.T) {
	const public = pkiDir + "front-proxy-ca.crt"
	f := newFixture(t)
	old := f.read(f.own, public)
	f.write(public, f.read(f.foreign, public), masters...)
	f.verdict(&Operation{Rotates: true})
	require.Empty(t, f.Revoked())

	f.write(public, old, "m1", "m2")
	require.NoError(t, f.Accept())
	require.Len(t, f.Revoked(), 2)
	f.write(public, old, "m3")
	require.Contains(t, f.verdict(&Operation{}), "rule 5: m3:")
}

func TestServiceGetsACertificateOfADroppedCA(t *testing.T) {
	const public = pkiDir + "front-proxy-ca.crt"
	f := newFixture(t)
	f.write(public, f.read(f.foreign, public), masters...)
	f.verdict(&Operation{Rotates: true})
	require.NoError(t, os.Mkdir(filepath.Join(f.own, "m2", ServiceDir), 0o700))
	f.write(ServiceCert, f.read(f.own, pkiDir+"front-proxy-client.crt"), "m2")
	require.Contains(t, f.verdict(&Operation{}), "rule 5: m2:/"+ServiceCert)
}

func TestImpersonations(t *testing.T) {
	for _, files := range [][]string{
		{pkiDir + "etcd/peer.crt", pkiDir + "etcd/peer.key"}, {pkiDir + "apiserver.crt", pkiDir + "apiserver.key"}, {kubeletClient},
	} {
		f := newFixture(t)
		require.Empty(t, f.Impersonations())
		for _, file := range files {
			f.write(file, f.read(f.own, file), "m2")
		}
		require.NoError(t, f.Accept())
		require.Regexp(t, "^m2:.* is a certificate for m1", strings.Join(f.Impersonations(), "\n"), files[0])
	}
}

func TestRefusedFiles(t *testing.T) {
	const public, private = pkiDir + "sa.pub", pkiDir + "sa.key"
	f := newFixture(t)
	for process := range loadedBy {
		require.Empty(t, f.RefusedFiles("m2", process), process)
	}
	f.write(public, f.read(f.foreign, public), "m2")
	f.write(private, f.read(f.foreign, private), "m2")
	require.NoError(t, f.Accept())
	require.Equal(t, []string{private}, f.RefusedFiles("m2", "kube-apiserver"))
	require.Empty(t, f.RefusedFiles("m2", "etcd"))
	require.Empty(t, f.RefusedFiles("m1", "kube-apiserver"), "m3 accepts its tokens")

	f.NoteRestored("m1")
	f.write(public, "", "m3")
	require.NoError(t, f.Accept())
	require.Empty(t, f.RefusedFiles("m2", "kube-apiserver"), "no other master has a say")
}

func TestALostFileKeepsItsStage(t *testing.T) {
	const public = pkiDir + "sa.pub"
	f := newFixture(t)
	f.write(public, f.read(f.own, public)+f.read(f.foreign, public), masters...)
	require.NoError(t, f.Accept())
	f.write(public, "", masters...)
	require.NoError(t, f.Accept())

	require.Equal(t, NotRotating, f.Stage(Authorities[3]))
	require.Equal(t, TrustsBoth, f.StageBeforeLoss(Authorities[3]))
}
