//go:build full

package commands_test

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestKubeconfig runs the command on the sandbox. openssl judges what it issues; lab/e2e has kubectl.
func TestKubeconfig(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	dir := t.TempDir()
	own, admin := dir+"/config", s.Dir+"/m1/etc/kubernetes/admin.conf"
	s.Env = append(s.Env, "KUBECONFIG="+dir+"/absent"+string(filepath.ListSeparator)+own)
	command := func(t *testing.T, code int, args ...string) string {
		t.Helper()
		return s.Exits(t, code, append([]string{"certbook", "kubeconfig", "-i", s.Inventory}, args...)...)
	}
	value := func(text, key string) string {
		return regexp.MustCompile(key + `: "?([^"\s]+)`).FindStringSubmatch(text)[1]
	}
	old, other := nodetest.Text(t, admin), kubetest.NewCA(t, "kubernetes")
	namesake := kubetest.Issue(t, other, kubetest.Leaf(t, "kubernetes-admin", "kubeadm:cluster-admins"))
	laptop := func(conf string) string {
		return `# my clusters
clusters:
- {name: kubernetes, cluster: {server: "https://test.example", certificate-authority-data: ` + kubetest.B64(other.PEM()) + `}}
- name: prod
  cluster:
    server: https://tunnel.example:16443
    certificate-authority-data: ` + value(conf, "certificate-authority-data") + `
users:
- {name: kubernetes-admin, user: {client-certificate-data: ` + kubetest.B64(namesake.PEM()) + `, client-key-data: ` + kubetest.B64(namesake.KeyPEM(t)) + `}}
- name: me
  user:
    client-certificate-data: ` + value(conf, "client-certificate-data") + ` # from m1
    client-key-data: ` + value(conf, "client-key-data") + `
contexts:
- {name: test, context: {cluster: kubernetes, user: kubernetes-admin}}
- {name: prod, context: {cluster: prod, user: me, namespace: web}}
current-context: test
`
	}
	nodetest.Put(t, dir+"/dotfiles/kube", laptop(old), 0o644)
	require.NoError(t, os.Symlink("dotfiles/kube", own))
	renew := []string{"certbook", "run", "-i", s.Inventory, "--yes", "--limit", "m1", "--set", "names=[admin.conf]"}

	t.Run("after a renewal", func(t *testing.T) {
		_, hint, found := strings.Cut(s.Exits(t, 3, renew...), own+" has an older certificate than the masters; to update it: ")
		require.True(t, found)
		require.Contains(t, command(t, 0, "--plan"), `user "me": the certificate of admin.conf`)
		require.Equal(t, laptop(old), nodetest.Text(t, own))

		_, undo, _ := strings.Cut(s.Exits(t, 0, strings.Fields(hint)...), "to undo this: ")
		require.Equal(t, laptop(nodetest.Text(t, admin)), nodetest.Text(t, dir+"/dotfiles/kube"))
		require.Equal(t, "600\n600\n", s.Exits(t, 0, "stat", "-Lc", "%a", own, strings.Fields(undo)[2]))
		require.Contains(t, command(t, 0), "nothing to change")
		require.Contains(t, command(t, 0, "--limit", "m2"), "nothing to change", "its admin.conf is older")
		require.Regexp(t, `last run +renew`, s.Exits(t, 3, "certbook", "status"))
		require.NotContains(t, s.Exits(t, 3, renew...), "certbook kubeconfig")
		require.NotContains(t, s.Exits(t, 0, "sh", "-c", `cat "$0"/*/audit.jsonl`, string(s.Runs())), value(nodetest.Text(t, admin), "client-key-data")[60:120])
		require.NoFileExists(t, dir+"/absent")

		s.Exits(t, 0, strings.Fields(undo)[:4]...)
		require.Equal(t, laptop(old), nodetest.Text(t, own))
	})

	t.Run("certificates in files", func(t *testing.T) {
		text := old
		for _, key := range []string{"certificate-authority", "client-certificate", "client-key"} {
			data, err := base64.StdEncoding.DecodeString(value(old, key+"-data"))
			require.NoError(t, err)
			nodetest.Put(t, dir+"/files/"+key, string(data), 0o600)
			text = strings.Replace(text, key+"-data: "+value(old, key+"-data"), key+": "+key, 1)
		}
		nodetest.Put(t, dir+"/files/config", text, 0o600)
		command(t, 0, "--kubeconfig", dir+"/files/config")
		text = nodetest.Text(t, dir+"/files/config")
		require.Equal(t, value(nodetest.Text(t, admin), "client-certificate-data"), value(text, "client-certificate-data"))
		require.NotContains(t, text, "client-key: ")
	})

	t.Run("a damaged CA", func(t *testing.T) {
		nodetest.Put(t, dir+"/damaged", strings.Replace(laptop(old), value(old, "certificate-authority-data"), "cut", 1), 0o600)
		command(t, 0, "--kubeconfig", dir+"/damaged")
		require.Equal(t, laptop(nodetest.Text(t, admin)), nodetest.Text(t, dir+"/damaged"))
	})

	t.Run("another CA at the same address", func(t *testing.T) {
		file := dir + "/rotated"
		nodetest.Put(t, file, string(kubetest.Kubeconfig(value(old, "server"), other, namesake, "a2V5")), 0o600)
		context := regexp.MustCompile(`add --context (\S+);`).FindStringSubmatch(command(t, 1, "--kubeconfig", file))[1]
		command(t, 0, "--kubeconfig", file, "--context", context)
		nodetest.Put(t, file+"2", string(kubetest.Kubeconfig(value(old, "server"), other, kubetest.Issue(t, other, kubetest.Leaf(t, "jane")), "a2V5")), 0o600)
		config, err := kubeconfig.ParseKubeconfig([]byte(nodetest.Text(t, file+"2")))
		require.NoError(t, err)
		require.Contains(t, command(t, 1, "--kubeconfig", file+"2", "--context", config.CurrentContext), "not for the administrator")
		for _, key := range []string{"certificate-authority-data", "client-certificate-data"} {
			require.Equal(t, value(nodetest.Text(t, admin), key), value(nodetest.Text(t, file), key))
		}
	})

	t.Run("for a user", func(t *testing.T) {
		file := dir + "/new/jane"
		jane := []string{"--kubeconfig", file, "--user", "jane", "--group", "dev", "--group", "ops"}
		openssl := func(code int, args string) string {
			return s.Exits(t, code, "sh", "-c", `printf %s "$0" | base64 -d | openssl `+args, value(nodetest.Text(t, file), "client-certificate-data"), s.Dir+"/m1/etc/kubernetes/pki/ca.crt")
		}
		require.Contains(t, command(t, 0, append(jane, "--validity", "2d")...), "cannot be revoked")
		openssl(0, `verify -purpose sslclient -CAfile "$1"`)
		require.Regexp(t, `^subject= ?CN=jane,O=(ops\+O=dev|dev\+O=ops)\n`, openssl(0, "x509 -noout -subject -nameopt RFC2253"))
		openssl(0, "x509 -checkend 160000")
		openssl(1, "x509 -checkend 180000")
		require.Contains(t, command(t, 0, jane[:4]...), "nothing to change")
		require.Contains(t, command(t, 0, jane[:2]...), "nothing to change", "jane does not get the key of admin.conf")
		require.Contains(t, command(t, 0, jane[:6]...), "a certificate for jane (dev), valid for 2d")
		require.Contains(t, command(t, 0, append(jane, "--validity", "9000d")...), "until the CA ends")
		require.Equal(t, openssl(0, `x509 -noout -enddate -in "$1"`), openssl(0, "x509 -noout -enddate"))
		require.Contains(t, command(t, 0, append(jane, "--validity", "9000d")...), "nothing to change")
	})

	t.Run("beside another cluster", func(t *testing.T) {
		file, text := dir+"/foreign", kubetest.Kubeconfig("https://test.example", other, namesake, "a2V5")
		nodetest.Put(t, file, string(text), 0o600)
		command(t, 0, "--kubeconfig", file, "--server", "https://api.example")
		before, _ := kubeconfig.ParseKubeconfig(text)
		after, err := kubeconfig.ParseKubeconfig([]byte(nodetest.Text(t, file)))
		require.NoError(t, err)
		require.Equal(t, []any{before.Clusters, before.Users, before.Contexts, before.CurrentContext}, []any{after.Clusters[:1], after.Users[:1], after.Contexts[:1], after.CurrentContext})
		after.CurrentContext = after.Contexts[1].Name
		cluster, user, err := after.Current()
		require.NoError(t, err)
		require.Equal(t, "https://api.example", cluster.Server)
		require.Equal(t, value(nodetest.Text(t, admin), "client-certificate-data"), kubetest.B64(user.CertData))
	})

	t.Run("mistakes", func(t *testing.T) {
		file := dir + "/mistakes"
		for args, want := range map[string]string{
			"--user=": `--user "": is not a name`, "--user=a\nb": "is not a name", "--user=a --group=": "--group", "--group=dev": "say for whom",
			"--user=a --validity=6m": "at least 10m", "--user=a --validity=0": "at least 10m", "--user=a --validity=1year": "not a duration", "--server=api:6443": "is not the URL",
		} {
			require.Contains(t, command(t, 2, append(strings.Split(args, " "), "--kubeconfig", file)...), want)
		}
		require.NoFileExists(t, file)
		nodetest.Put(t, file, "users: [\n", 0o600)
		require.Contains(t, command(t, 2, "--kubeconfig", file), file+": ")
		require.Equal(t, "users: [\n", nodetest.Text(t, file))

		nodetest.Put(t, own+".lock", "", 0o600)
		require.Contains(t, command(t, 1), "another program is changing")
		require.Equal(t, laptop(old), nodetest.Text(t, own))
	})

	t.Run("the first master cannot sign", func(t *testing.T) {
		require.NoError(t, os.Remove(s.Dir+"/m1/etc/kubernetes/pki/ca.key"))
		ci := []string{"--user", "ci", "--kubeconfig", dir + "/ci"}
		require.Contains(t, command(t, 1, append(ci, "--limit", "m1")...), "ca.key is not on this host")
		require.Contains(t, command(t, 0, ci...), "from m2")
	})

	t.Run("the API server refuses", func(t *testing.T) {
		// A certificate of the CA, but not one for clients.
		s.Exits(t, 0, "sh", "-ec", `cd "$0"; sed -i "s/\(client-certificate-data:\).*/\1 $(base64 -w0 pki/apiserver.crt)/; s/\(client-key-data:\).*/\1 $(base64 -w0 pki/apiserver.key)/" admin.conf`, s.Dir+"/m3/etc/kubernetes")
		require.Contains(t, command(t, 1, "--limit", "m3", "--kubeconfig", dir+"/refused"), "refuses the new certificate")
		require.NoFileExists(t, dir+"/refused")
	})
}
