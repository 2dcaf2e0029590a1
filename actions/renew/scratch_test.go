package renew

import (
	"os"
	"testing"

	"certbook/actions/kube"
	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestScratch creates kubeadm's scratch directory where something else exists already: it
// must be new and only accessible to root, and links are not followed.
func TestScratch(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/etc/kubernetes/pki/a 'b'\n$(c).key"), "key", 0o600)
	nodetest.Put(t, at("/etc/shadow"), "secret", 0o640)
	require.NoError(t, os.MkdirAll(at("/run/certbook"), 0o700))
	require.NoError(t, os.Symlink("../../etc", at("/run/certbook/renew")))
	name := "etc/kubernetes/pki/a 'b'\n$(c).key"
	nodetest.Put(t, at("/data/ca.crt"), "ca", 0o640)
	_, err := h.Exec(t.Context(), makeCopies(h.Path("/"), h.Path("/run/certbook/renew"), [][2]string{
		{name, name}, {"data/ca.crt", "etc/kubernetes/pki/ca.crt"}, {"data/ca.crt", "etc/kubernetes/ca.crt"}, {"etc/shadow", "etc/shadow"},
	}))
	require.NoError(t, err)
	require.Equal(t, "secret", nodetest.Text(t, at("/etc/shadow")))
	info, err := os.Lstat(at("/run/certbook/renew"))
	require.NoError(t, err)
	require.Equal(t, os.ModeDir|0o700, info.Mode())
	require.Equal(t, "key", nodetest.Text(t, at("/run/certbook/renew/"+name)))
	require.Equal(t, "ca", nodetest.Text(t, at("/run/certbook/renew/etc/kubernetes/ca.crt")))
	for file, mode := range map[string]os.FileMode{name: 0o600, "etc/kubernetes/pki/ca.crt": 0o640, "etc/shadow": 0o640} {
		info, err := os.Lstat(at("/run/certbook/renew/" + file))
		require.NoError(t, err)
		require.Equal(t, mode, info.Mode(), file)
	}
	_, err = h.Exec(t.Context(), makeCopies(h.Path("/"), h.Path("/run/certbook/renew"), [][2]string{{"etc/none", "etc/none"}}))
	require.ErrorContains(t, err, "etc/none")
}

// TestUnproxiedKubeadm makes kubeadm ignore a proxy in the host's environment.
func TestUnproxiedKubeadm(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/usr/bin/kubeadm"), "#!/bin/sh\n[ \"$NO_PROXY$no_proxy\" = '**' ] || { echo by proxy >&2; exit 1; }\necho 'certificate for serving the Kubernetes API renewed'\n", 0o755)
	version, err := kube.ParseVersion("v1.34.3-dirty")
	require.NoError(t, err, "one that was patched for certificates of ten years")
	out, err := renewOne(t.Context(), h, version, "apiserver", kube.RenewOptions{RootFS: at("/")})
	require.NoError(t, err)
	require.Len(t, out.Outcomes, 1)
}

// TestCertificatesDirectory tells kubeadm where the certificates are, unless it knows that from
// its configuration: it ignores --cert-dir then, and fails with both.
func TestCertificatesDirectory(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/usr/bin/kubeadm"), "#!/bin/sh\necho \"$@\" >"+at("/arguments")+"\n", 0o755)
	version, err := kube.ParseVersion("v1.34.3")
	require.NoError(t, err)
	a := &RenewCerts{targets: []target{{Found: kube.Found{Cert: kube.Cert{Name: "apiserver"}}}}, workspace: engine.Workspace{Run: "run", Step: "renew"}}
	nodetest.Put(t, at(a.workspace.Scratch()+"/etc/kubernetes/admin.conf"), "", 0o600)
	for _, c := range []struct{ dir, config, want string }{
		{kube.DefaultCertificatesDir, "", ""},
		{"/srv/pki", "", " --cert-dir=/srv/pki"},
		{"/srv/pki", "kind: ClusterConfiguration", " --config=" + scratchConfig},
	} {
		var config []byte
		if c.config != "" {
			config = []byte(c.config)
		}
		_, err := a.renewCopies(t.Context(), h, basis{layout: kube.Layout{CertificatesDir: c.dir}, version: version}, config)
		require.NoError(t, err)
		require.Equal(t, "certs renew apiserver"+c.want+" --rootfs="+at(a.workspace.Scratch())+"\n", nodetest.Text(t, at("/arguments")))
	}
}
