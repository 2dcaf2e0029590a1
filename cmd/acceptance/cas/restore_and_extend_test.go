//go:build full

package cas_test

import (
	"encoding/base64"
	"fmt"
	"io/fs"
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

// These tests run restore-ca and extend-ca on files of the real kubeadm. openssl is the judge.

var allCAs = []string{"ca", "etcd-ca", "front-proxy-ca"}

// caSite is a cluster of trees. The first letter of a host's name is that of its group.
type caSite struct {
	clitest.Machine
	trees map[string]kubeadm.Tree
}

// newCASite makes an inventory for copies of the trees.
func newCASite(t *testing.T, trees map[string]kubeadm.Tree) caSite {
	t.Helper()
	s := caSite{clitest.Machine{RunDir: t.TempDir()}, map[string]kubeadm.Tree{}}
	text, groups := "version: 1\nhosts:\n", map[string]string{}
	for name, tree := range trees {
		if s.trees[name] = tree.Copy(t); name[0] != 'w' {
			clitest.Local(t, s.trees[name])
		}
		text += fmt.Sprintf("  %s: {connection: local, root: %q}\n", name, s.trees[name].Root)
		groups[map[byte]string{'m': "masters", 'w': "workers", 'e': "etcd"}[name[0]]] += name + ","
	}
	text += fmt.Sprintf("vars: {exchange: %q}\ngroups:\n", filepath.Join(t.TempDir(), "requests"))
	for group, hosts := range groups {
		text += fmt.Sprintf("  %s: {hosts: [%s]}\n", group, hosts)
	}
	s.Flags = []string{"-i", filepath.Join(t.TempDir(), "inventory.yaml")}
	require.NoError(t, os.WriteFile(s.Flags[1], []byte(text), 0o600))
	return s
}

func (s caSite) files(t *testing.T) map[string]map[string]clitest.FileState {
	t.Helper()
	all := map[string]map[string]clitest.FileState{}
	for name, tree := range s.trees {
		all[name] = clitest.Snapshot(t, tree)
	}
	return all
}

// mends plans and runs a playbook. Afterwards all is accepted, and a second run changes nothing.
func (s caSite) mends(t *testing.T, args ...string) {
	t.Helper()
	before := s.files(t)
	code, _, stderr := s.Run(t, append([]string{"plan"}, args...)...)
	require.Contains(t, []int{0, 3}, code, stderr)
	require.Equal(t, before, s.files(t))
	for range 2 {
		before = s.files(t)
		code, _, stderr = s.Run(t, append([]string{"run"}, args...)...)
		require.Zero(t, code, stderr)
	}
	require.Equal(t, before, s.files(t))
	s.accepted(t)
}

// refuses requires that plan and run fail with a text, and change nothing.
func (s caSite) refuses(t *testing.T, text string, args ...string) {
	t.Helper()
	before := s.files(t)
	for _, command := range []string{"plan", "run"} {
		code, stdout, stderr := s.Run(t, append([]string{command}, args...)...)
		require.Equal(t, 1, code)
		require.Contains(t, strings.Join(strings.Fields(stdout+stderr), " "), text)
	}
	require.Equal(t, before, s.files(t))
}

func askOpenSSL(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("openssl", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

// accepted requires that all holders have the CAs and keys of m1, that openssl accepts every
// certificate with them in a month, and that the controller has stored no key.
func (s caSite) accepted(t *testing.T) {
	t.Helper()
	all, dir := s.files(t), t.TempDir()
	embedded := regexp.MustCompile(`(certificate-authority|client-certificate)-data: (\S+)`)
	shared := regexp.MustCompile(`/(ca|front-proxy-ca|sa)\.(crt|key|pub)$`)
	leaves := map[string][]string{}
	var keys []string
	add := func(ca, name, text string) {
		file := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		leaves[ca] = append(leaves[ca], file)
	}
	for host, files := range all {
		for name, f := range files {
			first, has := all["m1"][name]
			switch {
			case host[0] == 'e' && !strings.Contains(name, "/etcd/"):
			case shared.MatchString(name):
				require.True(t, !has || first == f, "%s of %s is not that of m1", name, host)
				if strings.HasSuffix(name, ".key") {
					require.NotEqual(t, byte('w'), host[0], name)
					keys = append(keys, strings.Split(f.Data, "\n")[1])
				}
			case strings.HasSuffix(name, ".crt"):
				add(strings.TrimPrefix(regexp.MustCompile("etcd|front-proxy").FindString(name)+"-ca", "-"), host+name, f.Data)
			case name == clitest.CurrentPEM:
				add("ca", host+name, files[filepath.Join(filepath.Dir(name), filepath.Base(f.Link))].Data+f.Data)
			default:
				for _, m := range embedded.FindAllStringSubmatch(f.Data, -1) {
					text, err := base64.StdEncoding.DecodeString(m[2])
					require.NoError(t, err)
					if m[1] == "client-certificate" {
						add("ca", host+name, string(text))
					} else {
						require.Equal(t, all["m1"]["/etc/kubernetes/pki/ca.crt"].Data, string(text), host+name)
					}
				}
			}
		}
	}
	require.Len(t, leaves, len(allCAs))
	for ca, files := range leaves {
		askOpenSSL(t, append([]string{"verify", "-check_ss_sig", "-no-CApath", "-attime", fmt.Sprint(time.Now().AddDate(0, 1, 0).Unix()), "-CAfile", s.trees["m1"].CertFile(ca)}, files...)...)
	}
	require.NoError(t, filepath.WalkDir(s.RunDir, func(file string, _ fs.DirEntry, err error) error {
		data, _ := os.ReadFile(file) // nothing for a directory
		require.False(t, slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(string(data), key) }), file)
		return err
	}))
}

// losePKI removes files of the certificates directory.
func losePKI(t *testing.T, tree kubeadm.Tree, names ...string) {
	t.Helper()
	for _, name := range names {
		require.NoError(t, os.RemoveAll(tree.Path(tree.PKI+"/"+name)))
	}
}

func TestRestoreCA(t *testing.T) {
	t.Parallel()
	m1, m2, foreign := clitest.MastersOfTwoClusters(t)
	t.Run("from another master", func(t *testing.T) {
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": m2, "m3": foreign})
		s.refuses(t, "name the master whose files are right with --set from=HOST", "restore-ca")
		s.refuses(t, "use the ca of m1, m2, not that of m3", "restore-ca", "--set", "from=m3")
		s.refuses(t, "most keys on m3 are not those of m1", "restore-ca", "--set", "from=m1", "--set", "cas=[sa]")
		s.refuses(t, `"m9" is not a master of this run`, "restore-ca", "--set", "from=m9")
		s.refuses(t, `there is no CA "etcd"`, "restore-ca", "--set", "cas=[etcd]")
		s.refuses(t, "is damaged or another one; run 'certbook run restore-ca -i ", "extend-ca", "--set", "from=m1")
		losePKI(t, s.trees["m2"], "etcd/ca.key")
		whole := s.files(t)
		losePKI(t, s.trees["m2"], "ca.key", "sa.key", "sa.pub")
		kubeadm.Corrupt(t, s.trees["m2"], "front-proxy-ca")
		s.refuses(t, "ca.key on m2 is missing or unreadable", "restore-ca", "--set", "from=m2")
		s.mends(t, "restore-ca", "--set", "from=m1", "--set", "adopt=[m3]")
		require.Equal(t, whole["m1"], s.files(t)["m1"])
		require.Equal(t, whole["m2"], s.files(t)["m2"], "it gets no key that it has no use for")
	})
	t.Run("one CA on one master", func(t *testing.T) {
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": m2})
		losePKI(t, s.trees["m1"], "etcd")
		s.mends(t, "restore-ca", "--set", "from=m2", "--set", "cas=[etcd-ca]", "--limit", "m1")
		require.NoFileExists(t, s.trees["m1"].KeyFile("etcd-ca"))
		s.mends(t, "restore-ca", "--set", "copy_keys=true")
		require.FileExists(t, s.trees["m1"].KeyFile("etcd-ca"))
	})
	t.Run("a failure restores the master", func(t *testing.T) {
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": foreign})
		before := s.files(t)
		fail := clitest.Overlay(t, "  []\ninsert: [{after: ca_restart, steps: [{id: no, action: assert, with: {that: \"${host.name == 'm1'}\"}}]}]\n")
		code, _, stderr := s.Run(t, append([]string{"run", "restore-ca", "--set", "from=m1", "--set", "adopt=[m2]"}, fail...)...)
		require.NotZero(t, code)
		require.Regexp(t, `m2 +ca_leaves +changed`, stderr)
		for name, was := range before["m2"] {
			require.Equal(t, was, s.files(t)["m2"][name], name)
		}
	})
	t.Run("alone over SSH", func(t *testing.T) {
		tree := m1.Copy(t)
		s := caSite{clitest.Remote(t, tree), map[string]kubeadm.Tree{"m1": tree}}
		backup := tree.Path("/var/backups/certbook/earlier/etc@kubernetes/pki/etcd")
		require.NoError(t, os.MkdirAll(backup, 0o700))
		clitest.CopyFile(t, tree.CertFile("etcd-ca"), backup+"/ca.crt")
		whole := clitest.Snapshot(t, tree)
		losePKI(t, tree, "sa.pub", "front-proxy-ca.crt")
		kubeadm.Corrupt(t, tree, "etcd-ca")
		clitest.CopyFile(t, foreign.CertFile("ca"), tree.CertFile("ca"))
		code, _, stderr := s.Run(t, "run", "restore-ca")
		require.Zero(t, code, stderr)
		s.accepted(t)
		for name, f := range whole {
			require.Equal(t, !strings.HasSuffix(name, "front-proxy-ca.crt"), f.Data == clitest.Snapshot(t, tree)[name].Data, name)
		}
	})
	t.Run("alone without inventory", func(t *testing.T) {
		tree := m1.Copy(t)
		s := caSite{clitest.Local(t, tree), map[string]kubeadm.Tree{"m1": tree}}
		losePKI(t, tree, "ca.crt")
		s.mends(t, "restore-ca")
		losePKI(t, tree, "sa.key")
		s.refuses(t, "sa.key on localhost is missing or unreadable, and nothing on this host can replace it", "restore-ca")
		kubeadm.ReplaceKey(t, tree, "ca")
		s.refuses(t, "ca.key on localhost does not match /etc/kubernetes/pki/ca.crt, and nothing", "restore-ca")
	})
}

// endCAs lets the CAs of a tree end in some days, and in the past also its certificates.
func endCAs(t *testing.T, tree kubeadm.Tree, days int) {
	t.Helper()
	names := slices.DeleteFunc(tree.Names(), func(name string) bool {
		_, err := os.Stat(tree.KeyFile(name))
		return err != nil || days > 0 && !slices.Contains(allCAs, name)
	})
	kubeadm.Reissue(t, tree, names, time.Date(2016, 1, 1, 0, 0, 0, 0, time.UTC), time.Now().AddDate(0, 0, days)) // the same beginning on all masters
}

// extends runs extend-ca, and requires that only serial number, end and signature of the CAs are new.
func (s caSite) extends(t *testing.T) {
	t.Helper()
	describe := func() (text string) {
		for _, ca := range allCAs {
			text += askOpenSSL(t, "x509", "-in", s.trees["m1"].CertFile(ca), "-noout", "-startdate", "-text", "-certopt", "no_serial,no_validity,no_sigdump")
		}
		return text
	}
	before := describe()
	s.mends(t, "extend-ca")
	require.Equal(t, before, describe())
	for _, ca := range allCAs {
		require.WithinDuration(t, time.Now().AddDate(0, 0, 3650), s.trees["m1"].Certificate(t, ca).NotAfter, 2*time.Hour)
	}
}

func TestExtendCA(t *testing.T) {
	t.Parallel()
	m1, m2, foreign := clitest.MastersOfTwoClusters(t)
	endCAs(t, m1, 5)
	endCAs(t, m2, 5)
	t.Run("in time", func(t *testing.T) {
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": m2, "w1": clitest.Worker(t, m1, "w1", time.Now().AddDate(1, 0, 0))})
		losePKI(t, s.trees["m1"], "front-proxy-ca.key")
		home := s.trees["m1"].Path("/root/.kube/config")
		require.NoError(t, os.MkdirAll(filepath.Dir(home), 0o700))
		clitest.CopyFile(t, s.trees["m1"].CertFile("admin.conf"), home)
		old := clitest.Serials(t, s.trees["m2"])
		s.extends(t)
		clitest.RequireOnly(t, s.trees["m2"], old)
		require.NoFileExists(t, s.trees["m1"].KeyFile("front-proxy-ca"))
		files := s.trees["m1"].Files(t)
		require.Equal(t, files["/etc/kubernetes/admin.conf"], files["/root/.kube/config"])

		extended := s.files(t)
		clitest.CopyFile(t, foreign.CertFile("ca"), s.trees["w1"].CertFile("ca"))
		s.mends(t, "extend-ca", "--set", "ca_validity=0")
		require.Equal(t, extended, s.files(t))
	})
	t.Run("all has expired", func(t *testing.T) {
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": m2, "w1": clitest.Worker(t, m1, "w1", time.Now().AddDate(0, 0, -1))})
		endCAs(t, s.trees["m1"], -1)
		endCAs(t, s.trees["m2"], -1)
		clitest.CopyFile(t, s.trees["m1"].CertFile("ca"), s.trees["w1"].CertFile("ca"))
		s.refuses(t, "add etcd-ca to cas", "extend-ca", "--set", "cas=[ca]")
		s.extends(t)
	})
	t.Run("expired RSA without inventory", func(t *testing.T) {
		tree := clitest.OnLoopback(t, clitest.DueMaster(t, clitest.OldestKubeadm))
		endCAs(t, tree, -1)
		caSite{clitest.Local(t, tree), map[string]kubeadm.Tree{"m1": tree}}.extends(t)
	})
	t.Run("external etcd", func(t *testing.T) {
		master, etcd := clitest.WithExternalEtcd(t)
		clitest.OnLoopback(t, master)
		kubeadm.Reissue(t, etcd, []string{"etcd-ca", "etcd-server", "etcd-peer"}, time.Now().AddDate(-10, 0, 0), time.Now().AddDate(0, 0, -1))
		clitest.CopyFile(t, etcd.CertFile("etcd-ca"), master.CertFile("etcd-ca"))
		newCASite(t, map[string]kubeadm.Tree{"m1": master}).refuses(t, "no host of this run has the key of CA etcd-ca", "extend-ca")
		newCASite(t, map[string]kubeadm.Tree{"m1": master, "e1": etcd}).extends(t)
	})
	t.Run("signed elsewhere", func(t *testing.T) {
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1})
		askOpenSSL(t, "x509", "-in", m1.CertFile("front-proxy-ca"), "-CA", foreign.CertFile("ca"), "-CAkey", foreign.KeyFile("ca"), "-set_serial", "2", "-out", s.trees["m1"].CertFile("front-proxy-ca"))
		s.refuses(t, "CA front-proxy-ca is signed by another CA", "extend-ca")
		code, _, stderr := s.Run(t, "run", "extend-ca", "--set", "ca_validity=10m")
		require.Equal(t, 2, code, "no host is contacted")
		require.Contains(t, stderr, "ten years are 3650d")
	})
	t.Run("bundles, and a worker of another cluster", func(t *testing.T) {
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "m2": m2, "w1": clitest.Worker(t, foreign, "w1", time.Now().AddDate(1, 0, 0))})
		const file = "/etc/kubernetes/pki/etcd/ca.crt"
		before, other := s.files(t), foreign.Files(t)["/etc/kubernetes/pki/ca.crt"]
		require.NoError(t, os.WriteFile(s.trees["m2"].Path(file), []byte(before["m2"][file].Data+other), 0o644))
		code, _, stderr := s.Run(t, "run", "extend-ca")
		require.NotZero(t, code)
		require.Contains(t, stderr, "if it belongs to another cluster")
		after := s.files(t)
		require.Equal(t, before["w1"], after["w1"])
		require.Equal(t, after["m1"][file].Data+other, after["m2"][file].Data)
	})
}

// TestCrashWithCAs kills the controller while it changes CAs: at a few points, or at all with FAULTS=all.
func TestCrashWithCAs(t *testing.T) {
	t.Parallel()
	m1, m2, foreign := clitest.MastersOfTwoClusters(t)
	for command, trees := range map[string]map[string]kubeadm.Tree{
		"run restore-ca --set from=m1 --set adopt=[m2]": {"m1": m1, "m2": foreign},
		"run extend-ca --set ca_validity=7300d":         {"m1": m1, "m2": m2, "w1": clitest.Worker(t, m1, "w1", time.Now().AddDate(1, 0, 0))},
	} {
		args, file := strings.Fields(command), filepath.Join(t.TempDir(), "points")
		newCASite(t, trees).RunUntilKilled(t, 0, file, args...)
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		some := regexp.MustCompile(`after (m2|w1) file /etc/kubernetes/pki/ca\.`)
		require.Regexp(t, some, string(text))
		names := strings.Split(string(text), "\n")
		first := slices.IndexFunc(names, func(name string) bool { return strings.Contains(name, " file ") })
		last := slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, " unlock") })
		for i := first + 1; i < last; i++ {
			if !some.MatchString(names[i]) && os.Getenv("FAULTS") != "all" {
				continue
			}
			for _, cure := range []string{"resume", "rollback"} {
				t.Run(fmt.Sprintf("%s %03d %s", args[1], i+1, cure), func(t *testing.T) {
					t.Parallel()
					t.Log(names[i])
					newCASite(t, trees).survives(t, i+1, cure, args)
				})
			}
		}
	}
}

func (s caSite) survives(t *testing.T, at int, cure string, args []string) {
	t.Helper()
	before := s.files(t)
	flags := []string{cure, s.RunUntilKilled(t, at, "", args...), "--yes", "--run-dir", s.RunDir}
	require.Eventually(t, func() bool { // see survive
		_, stdout, _ := clitest.Certbook(t, "runs", "--run-dir", s.RunDir)
		return !strings.Contains(stdout, " running, ")
	}, clitest.Patience, clitest.Tick)
	if cure == "resume" {
		code, _, stderr := clitest.Certbook(t, flags...)
		require.Zero(t, code, stderr)
		s.accepted(t)
		return
	}
	killed := s.files(t)
	code, _, stderr := clitest.Certbook(t, append(flags, clitest.IdleFlags(cure)...)...)
	if args[1] == "restore-ca" && strings.Contains(stderr, "m1 would no longer accept") { // The repair has come too far to be undone.
		require.Equal(t, 1, code)
		require.Equal(t, killed, s.files(t))
		return
	}
	require.Contains(t, []int{0, 3}, code, stderr)
	require.Equal(t, before, s.files(t))
}

// TestCAsInTheSandbox has running processes, which must restart, and proofs.
func TestCAsInTheSandbox(t *testing.T) {
	t.Parallel()
	d := clitest.Start(t, "demo", "--try")
	d.Out.Waits(t, "Ctrl-C stops them.\n")
	lines := regexp.MustCompile(`(?m)^  (export CERTBOOK_SANDBOX=(\S+) .*)\n  certbook check(.*)$`).FindStringSubmatch(d.Out.String())
	do := func(command string) string {
		cmd := exec.Command("sh", "-c", lines[1]+"; exec "+d.Path+" "+command+lines[3])
		cmd.Env = d.Env
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	out := do("run extend-ca --yes")
	require.Regexp(t, `(?s)m1 +restart +changed +etcd, kube-apiserver, kube-controller-manager, kube-scheduler.*m2 +gate +ok.*m3 +restart +changed +etcd, `, out)
	require.NoError(t, os.Truncate(filepath.Join(lines[2], "m2/etc/kubernetes/pki/etcd/ca.crt"), 100))
	out = do("run restore-ca --yes")
	require.Regexp(t, `m2 +ca_restart +changed +etcd, kube-apiserver`, out)
	require.NotRegexp(t, `m[13] +\w+ +changed`, out)
	require.Contains(t, do("run extend-ca --yes"), "nothing to change on 3 hosts")
	require.NoError(t, d.Process.Signal(os.Interrupt))
	require.Zero(t, d.Ends(t))
}
