//go:build full

package renewal_test

import (
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// These tests have masters on which "kubeadm certs renew" fails or does harm. openssl judges what a
// run makes of them.

// byOpenSSL is a master as openssl sees it.
type byOpenSSL struct {
	*testing.T
	tree kubeadm.Tree
}

func (o byOpenSSL) ask(stdin string, args ...string) string {
	o.Helper()
	cmd := exec.CommandContext(o.Context(), "openssl", args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	require.NoError(o, err, "openssl %s: %s", args, out)
	return string(out)
}

// part returns a PEM file, or the last field of a kubeconfig with that name.
func (o byOpenSSL) part(file, name string) string {
	o.Helper()
	data := clitest.FileText(o.T, o.tree, strings.TrimPrefix(file, o.tree.Root))
	if all := regexp.MustCompile(name+`-data: (\S+)`).FindAllStringSubmatch(data, -1); all != nil {
		return decoded(o.T, all[len(all)-1][1])
	}
	return data
}

// identity returns the subject, usages and names of a certificate, in no order.
func (o byOpenSSL) identity(name string) []string {
	o.Helper()
	out := o.ask(o.part(o.tree.CertFile(name), "client-certificate"), "x509", "-noout", "-subject", "-nameopt", "RFC2253", "-ext", "subjectAltName,extendedKeyUsage")
	return regexp.MustCompile(`\s*[,\n]\s*`).Split(strings.TrimSpace(strings.TrimPrefix(out, "subject=")), -1)
}

// accepts requires that certificates have their key and their CA, and last for months.
func (o byOpenSSL) accepts(names ...string) {
	o.Helper()
	for _, name := range names {
		cert := o.part(o.tree.CertFile(name), "client-certificate")
		o.ask(cert, "verify", "-trusted", o.tree.CertFile(authorityOf(name)))
		require.Contains(o, o.ask(cert, "x509", "-noout", "-pubkey", "-checkend", "17280000"), o.ask(o.part(o.tree.KeyFile(name), "client-key"), "pkey", "-pubout"), name)
		if strings.HasSuffix(name, ".conf") {
			o.trusts("/etc/kubernetes/" + name)
		}
	}
}

// trusts requires that the CA in a kubeconfig verifies the API server.
func (o byOpenSSL) trusts(file string) {
	o.Helper()
	o.ask(o.part(file, "certificate-authority"), "verify", "-trusted", "/dev/stdin", "-purpose", "sslserver", o.tree.CertFile("apiserver"))
}

func (o byOpenSSL) edit(file, pattern, with string) {
	o.Helper()
	clitest.EditFile(o.T, o.tree, file, pattern, with)
}

// issue makes a certificate of the cluster's CA by hand, in the files base.crt and base.key.
func (o byOpenSSL) issue(base, subject string, args ...string) {
	o.Helper()
	o.ask("", append([]string{"req", "-config", "/dev/null", "-x509", "-nodes", "-newkey", "rsa:2048", "-subj", subject, "-CA", o.tree.CertFile("ca"), "-CAkey", o.tree.KeyFile("ca"),
		"-out", o.tree.Path(base + ".crt"), "-keyout", o.tree.Path(base + ".key")}, args...)...)
}

// renews requires that plan and run pass, and that nothing is left to do. It returns what the plan says.
func (o byOpenSSL) renews(flags ...string) string {
	o.Helper()
	m := clitest.Local(o.T, o.tree)
	code, plan, warnings := m.Run(o.T, append([]string{"plan", "renew"}, flags...)...)
	require.Equal(o, 0, code)
	require.NotContains(o, plan, "Needs attention")
	code, _, _ = m.Run(o.T, append([]string{"run", "renew"}, flags...)...)
	require.Equal(o, 0, code)
	code, _, _ = m.Run(o.T, "plan", "renew", "--detailed-exitcode")
	require.Equal(o, 0, code)
	return plan + warnings
}

func TestTrapDeadEnds(t *testing.T) {
	t.Parallel()
	const (
		dir, pki = "/etc/kubernetes/", "/etc/kubernetes/pki/"
		api      = dir + "manifests/kube-apiserver.yaml"
		home     = "/root/.kube/config"
	)
	fresh := good(t, "1.34.3")
	all := clitest.Renewable(fresh)
	expire := func(o byOpenSSL, names ...string) {
		kubeadm.Reissue(o, o.tree, names, time.Now().AddDate(-1, 0, -1), time.Now().AddDate(0, 0, -1))
	}
	encode := func(o byOpenSSL, file string) string {
		return base64.StdEncoding.EncodeToString([]byte(clitest.FileText(o.T, o.tree, file)))
	}
	for name, trap := range map[string]func(o byOpenSSL){
		"no address and no version": func(o byOpenSSL) {
			expire(o, append(all, "kubelet.conf")...)
			o.edit(api, `--advertise-address=.*`, "--advertise-address=0.0.0.0")
			o.edit(api, `kube-apiserver:v.*`, "kube-apiserver@sha256:"+strings.Repeat("0", 64))
			names := o.identity("apiserver")
			plan := o.renews()
			require.Contains(o, plan, "is not healthy now")
			require.NotContains(o, plan, "stays up")
			o.accepts("apiserver", "admin.conf", "kubelet.conf")
			require.Equal(o, names, o.identity("apiserver"))
		},
		"a given configuration": func(o byOpenSSL) {
			expire(o, "admin.conf")
			o.edit(o.tree.Config, `kubernetesVersion`, "certificateValidityPeriod: 17520h\nkubernetesVersion")
			o.renews("--set", "config="+o.tree.Config)
			o.ask(o.part(dir+"admin.conf", "client-certificate"), "x509", "-noout", "-checkend", "60000000")
		},
		"made with openssl, and the only one with RSA": func(o byOpenSSL) {
			expire(o, all...)
			o.issue(pki+"apiserver", "/C=KR/ST=Seoul/L=Seoul/O=ops/OU=platform/CN=api", "-days", "5", "-addext", "keyUsage=keyEncipherment,dataEncipherment",
				"-addext", "extendedKeyUsage=serverAuth,clientAuth",
				"-addext", "subjectAltName=DNS:api.example.org,DNS:kubernetes.default.svc,IP:10.96.0.1,IP:127.0.0.1,IP:"+o.tree.Address)
			o.issue(pki+"apiserver-kubelet-client", "/O=ops/CN=no-usage", "-days", "5")
			kept := without(o.identity("apiserver"), "C=KR", "ST=Seoul", "L=Seoul", "OU=platform")
			require.Contains(o, o.renews(), "dataEncipherment")
			o.accepts("apiserver", "apiserver-kubelet-client", "etcd-peer")
			require.ElementsMatch(o, kept, o.identity("apiserver"))
			require.Contains(o, o.ask("", "x509", "-text", "-in", o.tree.CertFile("etcd-peer")), "P-256")
		},
		"admin.conf is missing, scheduler.conf is empty": func(o byOpenSSL) {
			clitest.PutFile(o.T, o.tree, home, clitest.FileText(o.T, o.tree, dir+"admin.conf"))
			require.NoError(o, os.Remove(o.tree.Path(dir+"admin.conf")))
			clitest.PutFile(o.T, o.tree, dir+"scheduler.conf", "")
			o.renews()
			for _, name := range []string{"admin.conf", "scheduler.conf"} {
				o.accepts(name)
				require.Equal(o, field(o.T, fresh, dir+name, "server"), field(o.T, o.tree, dir+name, "server"))
			}
			require.Equal(o, o.part(dir+"admin.conf", "client-key"), o.part(home, "client-key"))
		},
		"a missing one is left out": func(o byOpenSSL) {
			expire(o, "apiserver")
			require.NoError(o, os.Remove(o.tree.Path(dir+"scheduler.conf")))
			code, stdout, _ := clitest.Local(o.T, o.tree).Run(o.T, "run", "renew", "--set", "missing=skip")
			require.Equal(o, 3, code)
			require.Contains(o, stdout, dir+"scheduler.conf cannot be read")
			require.NoFileExists(o, o.tree.Path(dir+"scheduler.conf"))
			o.accepts("apiserver")
		},
		"the CA was signed again": func(o byOpenSSL) {
			valid := clitest.FileText(o.T, o.tree, pki+"ca.crt")
			expire(o, "ca")
			clitest.PutFile(o.T, o.tree, home, clitest.FileText(o.T, o.tree, dir+"admin.conf"))
			clitest.PutFile(o.T, o.tree, pki+"ca.crt", valid)
			old := clitest.Serials(o.T, o.tree)
			_, stdout, _ := clitest.Local(o.T, o.tree.Copy(o)).Run(o.T, "check")
			require.Contains(o, stdout, home+" has an older copy of the CA")
			o.renews()
			o.accepts("admin.conf", "kubelet.conf")
			o.trusts(home)
			_, stdout, _ = clitest.Machine{Flags: []string{"--root", o.tree.Root}}.Run(o.T, "check")
			require.NotContains(o, stdout, home)
			clitest.RequireOnly(o.T, o.tree, old, "admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf")
		},
		"the CA was made again": func(o byOpenSSL) {
			clitest.PutFile(o.T, o.tree, home, clitest.FileText(o.T, o.tree, dir+"admin.conf"))
			require.NoError(o, os.Remove(o.tree.CertFile("ca")))
			require.NoError(o, os.Remove(o.tree.KeyFile("ca")))
			require.Zero(o, o.tree.Run(o, "init", "phase", "certs", "ca", "--config", o.tree.Config).Code)
			o.renews()
			o.accepts("apiserver", "admin.conf", "kubelet.conf")
			o.trusts(home)
			require.Equal(o, o.part(dir+"admin.conf", "client-key"), o.part(home, "client-key"))
		},
		"damaged keys and copies of the CA": func(o byOpenSSL) {
			require.NoError(o, os.Remove(o.tree.KeyFile("etcd-peer")))
			kubeadm.ReplaceKey(o, o.tree, "kubelet.conf")
			o.edit(dir+"admin.conf", `(authority-data: .{101}).*`, "$1 # cut")
			o.edit(dir+"scheduler.conf", `.*authority-data.*\n`, "")
			o.edit(dir+"kubelet.conf", `.*authority-data.*\n`, "")
			o.edit(dir+"controller-manager.conf", `.*client-key-data.*\n`, "")
			o.renews()
			o.accepts("etcd-peer", "admin.conf", "scheduler.conf", "controller-manager.conf", "kubelet.conf")
			require.Contains(o, clitest.FileText(o.T, o.tree, dir+"admin.conf"), " # cut\n")
		},
		"another address": func(o byOpenSSL) {
			for _, manifest := range []string{api, dir + "manifests/etcd.yaml"} {
				o.edit(manifest, regexp.QuoteMeta(o.tree.Address), "127.0.0.77")
			}
			o.renews()
			for _, name := range []string{"apiserver", "etcd-server", "etcd-peer"} {
				require.ElementsMatch(o, append(byOpenSSL{o.T, fresh}.identity(name), "IP Address:127.0.0.77"), o.identity(name))
			}
		},
		"lost, and a run has replaced one with another name": func(o byOpenSSL) {
			const kept = "/var/lib/certbook/replaced/20200101T000000Z-1/renew" + pki + "apiserver"
			clitest.PutFile(o.T, o.tree, kept+".crt", "")
			o.issue(kept, "/CN=kube-apiserver", "-addext", "extendedKeyUsage=serverAuth", "-addext", "subjectAltName=DNS:api.example.org,DNS:"+o.tree.Node)
			names := o.identity("apiserver")
			kubeadm.Corrupt(o, o.tree, "apiserver")
			require.Regexp(o, `such\s+as\s+api.example.org`, o.renews())
			require.ElementsMatch(o, names, o.identity("apiserver"))
		},
		"the current context is another user": func(o byOpenSSL) {
			expire(o, "admin.conf")
			clitest.PutFile(o.T, o.tree, home, clitest.FileText(o.T, o.tree, dir+"admin.conf"))
			o.issue("/root/jane", "/CN=jane", "-days", "300", "-addext", "extendedKeyUsage=clientAuth")
			o.edit(dir+"admin.conf", `current-context: .*`, "- context:\n    cluster: kubernetes\n    user: jane\n  name: jane\ncurrent-context: jane")
			o.edit(dir+"admin.conf", `users:\n`, "users:\n- name: jane\n  user:\n    client-certificate-data: "+encode(o, "/root/jane.crt")+"\n    client-key-data: "+encode(o, "/root/jane.key")+"\n")
			before := clitest.FileText(o.T, o.tree, dir+"admin.conf")
			code, stdout, _ := clitest.Local(o.T, o.tree.Copy(o)).Run(o.T, "check")
			require.NotZero(o, code)
			require.Regexp(o, `EXPIRED .*admin.conf`, stdout)
			o.renews()
			o.accepts("admin.conf")
			require.Len(o, changedLines(o.T, before, clitest.FileText(o.T, o.tree, dir+"admin.conf")), 2)
			require.Equal(o, o.part(dir+"admin.conf", "client-key"), o.part(home, "client-key"))
		},
		"only some names": func(o byOpenSSL) {
			kubeadm.Reissue(o, o.tree, append(all, "kubelet.conf"), time.Now().AddDate(-1, 0, 9), time.Now().AddDate(0, 0, 9))
			m, old, kubelet := clitest.Local(o.T, o.tree), clitest.Serials(o.T, o.tree), o.tree.Certificate(o, "kubelet.conf")
			code, _, stderr := m.Run(o.T, "run", "renew", "--set", "names=[apiservr]")
			require.Equal(o, 1, code)
			require.Contains(o, stderr, `did you mean "apiserver"`)
			m.Run(o.T, "run", "renew", "--set", "names=[apiserver]")
			clitest.RequireOnly(o.T, o.tree, old, "apiserver")
			require.Equal(o, kubelet, o.tree.Certificate(o, "kubelet.conf"))
		},
		"the plan knows that kubelet.conf cannot be generated": func(o byOpenSSL) {
			expire(o, "kubelet.conf")
			code, _, stderr := clitest.Local(o.T, o.tree).Run(o.T, "plan", "renew", "--set", "config=/none")
			require.Equal(o, 1, code)
			require.Contains(o, stderr, "config: this host has no file /none")
		},
		"a token is not thrown away": func(o byOpenSSL) {
			o.edit(dir+"admin.conf", `client-certificate-data.*\n.*`, "token: abc")
			code, _, stderr := clitest.Local(o.T, o.tree.Copy(o)).Run(o.T, "plan", "renew")
			require.Equal(o, 1, code)
			require.Contains(o, stderr, "'mv "+dir+"admin.conf "+dir+"admin.conf.old'")
			require.NoError(o, os.Rename(o.tree.Path(dir+"admin.conf"), o.tree.Path(dir+"admin.conf.old")))
			o.renews()
			o.accepts("admin.conf")
		},
	} {
		t.Run(name, func(t *testing.T) { trap(byOpenSSL{t, fresh.Copy(t)}) })
	}
}

// TestTrapAllLost generates every certificate as "kubeadm init" of that version has made it.
func TestTrapAllLost(t *testing.T) {
	t.Parallel()
	for _, version := range kubeadm.Versions() {
		t.Run(version, func(t *testing.T) {
			o := byOpenSSL{t, good(t, version)}
			was := map[string][]string{}
			for _, name := range clitest.Renewable(o.tree) {
				was[name] = o.identity(name)
				require.NoError(t, os.Truncate(o.tree.CertFile(name), 0))
			}
			require.Regexp(t, `apiserver.crt\s+gets\s[^;]*\sthe\s+names`, o.renews())
			for name, identity := range was {
				if name == "apiserver" { // the endpoint was only in admin.conf
					identity = slices.DeleteFunc(identity, func(s string) bool { return s == "IP Address:127.0.0.1" })
					require.Subset(t, o.identity(name), identity)
					continue
				}
				require.ElementsMatch(t, identity, o.identity(name), name)
			}
			o.accepts("apiserver", "etcd-peer", "scheduler.conf")
		})
	}
}

// TestTrapWaitsForEtcd renews what has expired, although the client certificate of an external etcd is
// due and not signed yet.
func TestTrapWaitsForEtcd(t *testing.T) {
	t.Parallel()
	o := byOpenSSL{t, good(t, "1.34.3")}
	const client = "apiserver-etcd-client"
	kubeadm.Reissue(t, o.tree, []string{client}, time.Now().AddDate(-1, 0, 20), time.Now().AddDate(0, 0, 20))
	kubeadm.Reissue(t, o.tree, []string{"apiserver", "admin.conf"}, time.Now().AddDate(-1, 0, -1), time.Now().AddDate(0, 0, -1))
	m := outside{Machine: clitest.Local(t, o.tree), requests: filepath.Join(t.TempDir(), "requests"), keys: map[string][]byte{"etcd-ca": []byte(o.part(o.tree.KeyFile("etcd-ca"), ""))}}
	m.Flags = append(m.Flags, "--set", "exchange="+m.requests)
	o.edit("/etc/kubernetes/manifests/kube-apiserver.yaml", `--etcd-servers=.*`, "--etcd-servers=https://192.0.2.21:2379")
	require.NoError(t, os.Remove(o.tree.Path("/etc/kubernetes/manifests/etcd.yaml")))
	require.NoError(t, os.Remove(o.tree.KeyFile("etcd-ca")))

	code, _, _ := m.Run(t, "plan", "renew")
	require.Equal(t, 0, code)
	code, stdout, _ := m.Run(t, "run", "renew")
	require.Equal(t, 3, code)
	require.Contains(t, stdout, client+".csr")
	o.accepts("apiserver", "admin.conf")
	require.Equal(t, []string{client}, m.sign(t, time.Now().AddDate(1, 0, 0)))
	code, _, _ = m.Run(t, "run", "renew")
	require.Equal(t, 0, code)
	o.accepts(client)
}
