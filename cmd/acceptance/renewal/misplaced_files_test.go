//go:build full

package renewal_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRepairOfFilesThatWereCopiedOverOthers copies each pair of a certificate and its key over each other one. Unless the
// copy happens to work there, one repair must give the same certificate as if the files had been removed.
func TestRepairOfFilesThatWereCopiedOverOthers(t *testing.T) {
	leaves := []string{"apiserver", "apiserver-etcd-client", "apiserver-kubelet-client", "front-proxy-client", "etcd/server", "etcd/peer", "etcd/healthcheck-client"}
	sources := append([]string{"ca"}, leaves...)
	e := newEmergency(t)
	file := func(name string) string { return filepath.Join(e.dir, "m2/etc/kubernetes/pki", name) }
	read := func(name string) string {
		data, err := os.ReadFile(file(name))
		require.NoError(t, err)
		return string(data)
	}
	identity := func(name string) []string {
		ask := exec.CommandContext(t.Context(), "openssl", "x509", "-in", file(name+".crt"), "-noout", "-subject", "-ext", "subjectAltName,extendedKeyUsage")
		out, err := ask.Output()
		require.NoError(t, err)
		return regexp.MustCompile(`\s*[,=\n]\s*`).Split(string(out), -1)
	}
	repair := func() {
		code, output := e.certbook("repair", "--yes")
		require.Zero(t, code, output)
	}

	for _, name := range leaves {
		require.NoError(t, os.Remove(file(name+".crt")))
	}
	repair()
	pristine, want := map[string]string{}, map[string][]string{}
	for _, name := range sources {
		pristine[name+".crt"], pristine[name+".key"], want[name] = read(name+".crt"), read(name+".key"), identity(name)
	}

	for shift := 1; shift < len(sources); shift++ {
		sourceOf := func(i int) string { return sources[(i+1+shift)%len(sources)] }
		for i, name := range leaves {
			for _, extension := range []string{".crt", ".key"} {
				require.NoError(t, os.WriteFile(file(name+extension), []byte(pristine[sourceOf(i)+extension]), 0o600))
			}
		}
		repair()
		for i, name := range leaves {
			if isReplaced := read(name+".crt") != pristine[sourceOf(i)+".crt"]; isReplaced {
				require.ElementsMatch(t, want[name], identity(name), "%s in the place of %s", sourceOf(i), name)
			}
		}
	}
}
