//go:build full

package files

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// TestCopyFileMerge changes only the entry of this cluster's user, although
// another cluster's user has the same name.
func TestCopyFileMerge(t *testing.T) {
	nodetest.NeedRoot(t)
	h, at := nodetest.TempHost(t)
	now := time.Now()
	ca, other := nodetest.Issue(t, nil, "kubernetes", now.Add(-nodetest.Day), now.Add(100*nodetest.Day)), nodetest.Issue(t, nil, "kubernetes", now.Add(-nodetest.Day), now.Add(100*nodetest.Day))
	old, fresh := nodetest.Issue(t, &ca, "kubernetes-admin", now.Add(-nodetest.Day), now.Add(nodetest.Day)), nodetest.Issue(t, &ca, "kubernetes-admin", now.Add(-nodetest.Day), now.Add(90*nodetest.Day))
	foreign := nodetest.Issue(t, &other, "kubernetes-admin", now.Add(-nodetest.Day), now.Add(nodetest.Day))
	nodetest.Put(t, at("/etc/kubernetes/admin.conf"), nodetest.Kubeconfig(t, ca, fresh, "kubernetes", "kubernetes-admin"), 0o600)
	nodetest.Put(t, at("/etc/kubernetes/pki/ca.crt"), string(ca.CertPEM()), 0o644)
	before := nodetest.MergeKubeconfigs(t, nodetest.Kubeconfig(t, ca, old, "prod", "admin-prod"), nodetest.Kubeconfig(t, other, foreign, "test", "admin-test"))
	nodetest.Put(t, at("/root/.kube/config"), before, 0o640)

	home := func() *CopyFile {
		a := copyOf("/etc/kubernetes/admin.conf", ".kube/config")
		a.Users, a.Merge = []string{"root"}, "kubeconfig"
		return a
	}
	a := home()
	nodetest.RunStep(t, a, h)
	nodetest.RequireClean(t, home(), h)
	want := nodetest.MergeKubeconfigs(t, nodetest.Kubeconfig(t, ca, fresh, "prod", "admin-prod"), nodetest.Kubeconfig(t, other, foreign, "test", "admin-test"))
	require.Equal(t, want, nodetest.Text(t, at("/root/.kube/config")))
	info, err := os.Stat(at("/root/.kube/config"))
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o640), info.Mode())
	require.NoError(t, a.Revert(t.Context(), h))
	require.Equal(t, before, nodetest.Text(t, at("/root/.kube/config")))

	require.NoError(t, os.RemoveAll(at("/root/.kube")))
	passed := home()
	passed.Create = false
	nodetest.RequireClean(t, passed, h)
	nodetest.RunStep(t, home(), h)
	require.Equal(t, nodetest.Text(t, at("/etc/kubernetes/admin.conf")), nodetest.Text(t, at("/root/.kube/config")))
	nobody := home()
	nobody.Users = []string{"no-such-user-here"}
	_, err = nobody.Check(t.Context(), h)
	require.ErrorContains(t, err, "users: ")
}

// TestCopyFileLinksInHome has a user with a link from their kubeconfig to a file of another
// user: root must not write there.
func TestCopyFileLinksInHome(t *testing.T) {
	for name, c := range map[string]struct{ link, to, want string }{
		"file":      {"/root/.kube/config", "../../etc/cron.d/job", "/etc/cron.d/job"},
		"directory": {"/root/.kube", "../etc/cron.d", "/etc/cron.d/config"},
		"dangling":  {"/root/.kube", "/nowhere/at/all", "/nowhere/at/all/config"},
		"inside":    {"/root/.kube/config", "../projects/config", ""},
	} {
		t.Run(name, func(t *testing.T) {
			h, at := nodetest.TempHost(t)
			for _, f := range []string{"/etc/cron.d/job", "/etc/cron.d/config", "/root/projects/config"} {
				nodetest.Put(t, at(f), "old", 0o600)
			}
			nodetest.Put(t, at("/etc/kubernetes/admin.conf"), "new", 0o600)
			require.NoError(t, os.MkdirAll(filepath.Dir(at(c.link)), 0o700))
			require.NoError(t, os.Symlink(c.to, at(c.link)))
			a := copyOf("/etc/kubernetes/admin.conf", ".kube/config")
			a.Users = []string{"root"}
			if c.want == "" {
				if os.Geteuid() != 0 && os.Getenv("CI") == "" {
					t.Skip("the file is to belong to root: run this test as root")
				}
				nodetest.RunStep(t, a, h)
				require.Equal(t, "new", nodetest.Text(t, at("/root/projects/config")))
				return
			}
			_, err := a.Check(t.Context(), h)
			require.ErrorContains(t, err, `users: /root/.kube/config is a link out of the home directory of "root", to `)
			require.ErrorContains(t, err, c.want+"; remove the link")
			require.ErrorContains(t, a.Apply(t.Context(), h), "is a link out of the home directory")
			require.Equal(t, "old", nodetest.Text(t, at("/etc/cron.d/job")))
			require.Equal(t, "old", nodetest.Text(t, at("/etc/cron.d/config")))
		})
	}
}

// TestSecretsOfStrangers does not copy secrets from other users to a host.
func TestSecretsOfStrangers(t *testing.T) {
	nodetest.OtherUsers(t, func(dir string) error {
		return (&CopyFile{Secret: true, exchange: dir}).checkSecret("", dir+"/m1/apiserver-etcd-client.csr")
	})
}
