//go:build full

package files

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/system"

	"github.com/stretchr/testify/require"
)

// TestCopyFileOptional checks problems in home directories: none fails the step, a plan
// reports them, and the file is unchanged.
func TestCopyFileOptional(t *testing.T) {
	nodetest.NeedRoot(t)
	now := time.Now()
	ca, other := nodetest.Issue(t, nil, "kubernetes", now.Add(-nodetest.Day), now.Add(100*nodetest.Day)), nodetest.Issue(t, nil, "kubernetes", now.Add(-nodetest.Day), now.Add(100*nodetest.Day))
	admin := nodetest.Kubeconfig(t, ca, nodetest.Issue(t, &ca, "kubernetes-admin", now.Add(-nodetest.Day), now.Add(90*nodetest.Day)), "kubernetes", "kubernetes-admin")
	token := nodetest.Kubeconfig(t, other, nodetest.Issue(t, &other, "x", now.Add(-nodetest.Day), now.Add(nodetest.Day)), "test", "kubernetes-admin")
	token = token[:strings.Index(token, "    client-certificate-data")] + "    token: abc\n"
	const config, replace = "/root/.kube/config", "'cp -- /etc/kubernetes/admin.conf /root/.kube/config'; to leave it out, disable this step in an overlay, or remove root from its users"
	for name, c := range map[string]struct {
		text, link string
		users      []string
		what, cure string
	}{
		"another cluster's":    {text: token, what: config + " has no certificate of this cluster's administrator, and was not changed", cure: "if it should be a copy of /etc/kubernetes/admin.conf, replace it with " + replace},
		"kubelet.conf":         {text: strings.ReplaceAll(token, "token: abc", "client-certificate: /var/lib/kubelet/pki/kubelet-client-current.pem"), what: "no certificate of this cluster's administrator", cure: replace},
		"not YAML":             {text: "\t{", what: config + ": destination kubeconfig: not valid YAML", cure: "replace it with " + replace},
		"no such user":         {users: []string{"no-such-user-here"}, text: admin, what: `no user "no-such-user-here" on this host`, cure: "add the user; to leave it out, disable this step in an overlay, or remove no-such-user-here from its users"},
		"no home":              {users: []string{"nobody"}, text: admin, what: "the home directory of nobody, /nonexistent, does not exist", cure: "create it; to leave it out, disable this step in an overlay, or remove nobody from"},
		"a link elsewhere":     {link: "../../etc/cron.d/job", what: `/root/.kube/config is a link out of the home directory of "root"`, cure: "remove the link; to"},
		"a link to the source": {link: "../../etc/kubernetes/admin.conf"},
	} {
		t.Run(name, func(t *testing.T) {
			h, at := nodetest.TempHost(t)
			nodetest.Put(t, at("/etc/kubernetes/admin.conf"), admin, 0o600)
			nodetest.Put(t, at("/etc/kubernetes/pki/ca.crt"), string(ca.CertPEM()), 0o644)
			nodetest.Put(t, at("/etc/cron.d/job"), "job", 0o600)
			nodetest.Put(t, at(config), c.text, 0o600)
			if c.link != "" {
				require.NoError(t, os.Remove(at(config)))
				require.NoError(t, os.Symlink(c.link, at(config)))
			}
			before := nodetest.Text(t, at(config))
			if c.users == nil {
				c.users = []string{"root"}
			}
			a := homes(c.users...)
			for range 2 {
				res, err := a.Check(t.Context(), h)
				require.NoError(t, err)
				require.Empty(t, res.Changes)
				if c.what == "" {
					require.Empty(t, res.Findings)
				} else {
					require.Len(t, res.Findings, 1)
					require.Contains(t, res.Findings[0].What, c.what)
					require.Contains(t, res.Findings[0].Cure, c.cure)
				}
				require.NoError(t, a.Apply(t.Context(), h))
				require.Equal(t, before, nodetest.Text(t, at(config)))
			}
			strict := homes(c.users...)
			strict.Optional = false
			_, err := strict.Check(t.Context(), h)
			require.Equal(t, c.what == "", err == nil, "an ordinary copy fails: %v", err)
		})
	}
}

func TestDirectoryInTheHomeOfTheOwner(t *testing.T) {
	nodetest.NeedRoot(t)
	const daemon, home = 1, "/usr/sbin"
	for name, c := range map[string]struct {
		dir, owner       string
		ownerOfHome, uid int
	}{
		"by name":                 {home + "/.kube", "daemon", daemon, daemon},
		"by number, with a group": {home + "/a/b", "1:1", daemon, daemon},
		"beside the home":         {home + "2/a", "daemon", daemon, 0},
		"root owns the home":      {home + "/a", "daemon", 0, 0},
		"an unknown number":       {home + "/a", "4711", daemon, 0},
	} {
		t.Run(name, func(t *testing.T) {
			h, at := nodetest.TempHost(t)
			nodetest.Put(t, at("/src"), "new", 0o600)
			require.NoError(t, os.MkdirAll(at(home), 0o755))
			require.NoError(t, os.Chown(at(home), c.ownerOfHome, c.ownerOfHome))
			a := copyOf("/src", c.dir+"/config")
			a.Owner = c.owner
			nodetest.RunStep(t, a, h)
			info, err := os.Stat(at(c.dir))
			require.NoError(t, err)
			uid, _, _ := system.Owner(info)
			require.Equal(t, c.uid, uid)
			require.NoError(t, a.Revert(t.Context(), h))
			require.NoDirExists(t, at(c.dir))
		})
	}
}

// stubborn is a host on which one file cannot be written, although it seems to be writable.
type stubborn struct {
	engine.Host
	file string
}

func (s stubborn) Install(ctx context.Context, src, dst string, opt engine.FileOptions) error {
	if dst == s.file {
		return errors.New("Input/output error")
	}
	return s.Host.Install(ctx, src, dst, opt)
}

func (s stubborn) ActAs(user string) engine.Host { return stubborn{s.Host.ActAs(user), s.file} }

// TestCopyFileOptionalWrite continues with the next home directory if one is not writable.
func TestCopyFileOptionalWrite(t *testing.T) {
	nodetest.NeedRoot(t)
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/etc/kubernetes/admin.conf"), "new", 0o600)
	require.NoError(t, os.MkdirAll(at("/bin/.kube"), 0o755)) // It belongs to root.
	for uid, home := range []string{"/root", "/usr/sbin", "/bin"} {
		require.NoError(t, os.MkdirAll(at(home), 0o755))
		require.NoError(t, os.Chown(at(home), uid, uid))
	}
	a := homes("root", "bin", "daemon")
	a.Merge = ""
	s := stubborn{h, "/root/.kube/config"}
	res, err := a.Check(t.Context(), s)
	require.NoError(t, err)
	require.Len(t, res.Changes, 2)
	require.Equal(t, []engine.Finding{{What: at("/bin/.kube") + " is not writable by bin",
		Cure: "check its owner, whether it is mounted read-only, and its attributes (lsattr); to leave it out, disable this step in an overlay, or remove bin from its users"}}, res.Findings)
	require.NoError(t, a.Apply(t.Context(), s))
	res, err = a.Check(t.Context(), s)
	require.NoError(t, err)
	require.Empty(t, res.Changes)
	require.Len(t, res.Done, 1)
	require.Len(t, res.Findings, 2)
	require.Equal(t, "/root/.kube/config: Input/output error", res.Findings[0].What)
	require.Equal(t, "new", nodetest.Text(t, at("/usr/sbin/.kube/config")))
	require.NoFileExists(t, at("/root/.kube/config"))
	require.NoError(t, a.Revert(t.Context(), s))
	require.NoFileExists(t, at("/usr/sbin/.kube/config"))
}
