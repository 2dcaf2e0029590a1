package renew

import (
	"os"
	"path"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestDisguised has a kubeadm that changes apiserver-kubelet-client, but only under that name.
func TestDisguised(t *testing.T) {
	h, at := nodetest.TempHost(t)
	const client = pki + "apiserver-kubelet-client"
	nodetest.Put(t, at("/usr/bin/kubeadm"), "#!/bin/sh\nfor e in crt key; do printf ', renewed as %s' \"$3\" >>"+at(pki)+"/$3.$e; done\n", 0o755)
	for file, text := range map[string]string{client + ".crt": "client", apiserver + ".crt": "server", apiserver + ".key": "key"} {
		nodetest.Put(t, at(file), text, 0o600)
	}
	b := basis{layout: kube.Layout{CertificatesDir: pki}, version: kube.Version{Major: 1, Minor: 29}}
	_, err := renewDisguised(t.Context(), h, b, path.Base(client), kube.RenewOptions{RootFS: at("/")})
	require.NoError(t, err)
	for file, text := range map[string]string{client + ".crt": "client, renewed as apiserver", client + ".key": ", renewed as apiserver", apiserver + ".crt": "server", apiserver + ".key": "key"} {
		require.Equal(t, text, nodetest.Text(t, at(file)))
	}
}

// TestImmutable has a file that is immutable according to lsattr.
func TestImmutable(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/usr/bin/lsattr"), `#!/bin/sh
shift 2
for f; do
	case $f in
	*/ca.crt) echo "----i---------e------- $f" ;;
	*) echo "--------------e------- $f" ;;
	esac
done
`, 0o755)
	require.NoError(t, immutable(t.Context(), h, []string{"/pki/a.crt", "/pki/i.key"}))
	err := immutable(t.Context(), h, []string{"/pki/a.crt", "/pki/ca.crt"})
	require.ErrorContains(t, err, "cannot replace "+at("/pki/ca.crt")+": immutable by chattr")
}

// TestRotatingLink changes the link that the kubelet rotates to a new pair, and back.
func TestRotatingLink(t *testing.T) {
	h, at := nodetest.TempHost(t)
	now := time.Now()
	ca := nodetest.Issue(t, nil, "kubernetes", now.Add(-time.Hour), now.Add(nodetest.Day))
	client := nodetest.Issue(t, &ca, "system:node:m1", now.Add(-time.Hour), now.Add(nodetest.Day))
	nodetest.Put(t, at("/fresh.conf"), nodetest.Kubeconfig(t, ca, client, "kubernetes", "m1"), 0o600)
	const link, pem = "/pki/kubelet-client-current.pem", "/pki/kubelet-client-2026.pem"
	nodetest.Put(t, at("/pki/old.pem"), "old", 0o600)
	require.NoError(t, os.Symlink("old.pem", at(link)))
	leads := func(to string) {
		t.Helper()
		target, err := os.Readlink(at(link))
		require.NoError(t, err)
		require.Equal(t, to, target)
	}

	a := &GenKubeconfig{workspace: engine.Workspace{Run: "run", Step: "kubelet-conf"}}
	list := path.Join(a.workspace.Replaced(), engine.ReplacedList)
	require.NoError(t, a.saveLink(t.Context(), h, link))
	_, err := h.Exec(t.Context(), engine.Script("test", pemScript, at("/fresh.conf"), at(pem), at(link), at(list), pem))
	require.NoError(t, err)
	leads(path.Base(pem))
	require.Equal(t, string(client.CertPEM())+string(client.KeyPEM(t)), nodetest.Text(t, at(pem)))
	noted := engine.ParseReplaced([]byte(nodetest.Text(t, at(list))))
	require.Len(t, noted, 2)
	require.Equal(t, []string{link, "link", "link"}, []string{noted[0].Path, noted[0].Old, noted[0].New})
	require.Equal(t, []string{pem, "-"}, []string{noted[1].Path, noted[1].Old})

	for range 2 { // it may be repeated
		_, err = h.Exec(t.Context(), engine.Script("test", relinkScript, at(path.Join(a.workspace.Replaced(), link)), at(link)))
		require.NoError(t, err)
		leads("old.pem")
	}
	_, err = h.Exec(t.Context(), engine.Script("test", relinkScript, at("/no copy"), at(link)))
	require.NoError(t, err)
	_, err = os.Lstat(at(link))
	require.ErrorIs(t, err, os.ErrNotExist, "there was none")
}
