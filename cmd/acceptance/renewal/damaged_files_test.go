//go:build full

package renewal_test

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestDamage damages each certificate, key and copy of a CA that the model knows, in each way, on
// files of the real kubeadm. Wherever openssl then refuses something, check must not end with 0, and
// the first command that it advises must satisfy both.
func TestDamage(t *testing.T) {
	t.Parallel()
	first := offline(t, kubeadm.Options{})
	sound := []kubeadm.Tree{first,
		offline(t, kubeadm.Options{Node: "node-b", Address: "192.0.2.12", Shared: &first}),
		offline(t, kubeadm.Options{Node: "node-c", Address: "192.0.2.13", Shared: &first})}
	model, judge := modelOf(t, first), &referee{}
	require.NoError(t, judge.cluster(model, sound))
	table := damages(model, offline(t, kubeadm.Options{}), sound[1])
	require.GreaterOrEqual(t, len(table), 60)

	var refused, reported, cured atomic.Int32
	t.Cleanup(func() {
		t.Logf("%d kinds of damage: openssl refuses %d; check reports %d of them, and its advice cures %d", len(table), refused.Load(), reported.Load(), cured.Load())
	})
	slots := make(chan struct{}, 2) // the other tests have time limits
	var all sync.WaitGroup
	for _, d := range table {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			t.Run(d.name, func(t *testing.T) {
				var trees []kubeadm.Tree
				for _, tree := range sound[:d.masters] {
					trees = append(trees, tree.Copy(t))
				}
				m := masters(t, trees...)
				d.do(t, trees)
				code, advice, _ := m.Run(t, "check")
				why := judge.cluster(model, trees)
				if why == nil {
					require.Contains(t, []string{"super-admin.conf missing", "etcd-ca key missing", "front-proxy-ca key missing"}, d.name, "this is no damage")
					require.Zero(t, code, "nothing needs the file")
					return
				}
				refused.Add(1)
				require.Contains(t, []int{3, 4}, code, why)
				reported.Add(1)

				code, _, stderr := clitest.Certbook(t, slices.Concat(pasted(t, advice), clitest.IdleFlags("renew"), []string{"--yes", "--run-dir", m.RunDir})...)
				require.Zero(t, code, stderr)
				require.NoError(t, judge.cluster(model, trees))
				code, _, _ = m.Run(t, "check")
				require.Zero(t, code)
				cured.Add(1)
			})
		})
	}
	all.Wait()
}

// offline creates a master whose API server would listen on a closed port of the loopback interface.
func offline(t *testing.T, opt kubeadm.Options) kubeadm.Tree {
	t.Helper()
	opt.Version, opt.ECDSA = "1.34.3", true
	tree := kubeadm.Layout(t, opt)
	byOpenSSL{t, tree}.edit("/etc/kubernetes/manifests/kube-apiserver.yaml", `--secure-port=6443`, "--secure-port=1\n    - --bind-address=127.0.0.1")
	return tree
}

// pasted returns the arguments of the first run in some advice, as a shell splits them.
func pasted(t *testing.T, advice string) []string {
	t.Helper()
	command := regexp.MustCompile(`(?m)^\s+certbook (run .*)$`).FindStringSubmatch(advice)
	require.NotNil(t, command, advice)
	words, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+command[1]).Output()
	require.NoError(t, err)
	return strings.Split(strings.TrimSpace(string(words)), "\n")
}

// modelOf returns the certificates that a master has according to Certbook.
func modelOf(t *testing.T, tree kubeadm.Tree) []kube.Cert {
	t.Helper()
	var files []kube.File
	for name, data := range tree.Files(t) {
		files = append(files, kube.File{Path: name, Data: []byte(data)})
	}
	layout := kube.Survey(files)
	return slices.DeleteFunc(layout.Certs(), func(c kube.Cert) bool { return !layout.Exists(c.Path) })
}

// piece is a certificate or a key: a file, a field of a kubeconfig, or a block of a file with both.
type piece struct{ path, field, block string }

func pieces(c kube.Cert) (cert, key piece) {
	switch {
	case c.IsCopy():
		return piece{path: c.Path, field: "certificate-authority-data"}, piece{}
	case c.Kind == kube.KindKubeconfig:
		return piece{path: c.Path, field: "client-certificate-data"}, piece{path: c.Path, field: "client-key-data"}
	case c.Kind == kube.KindPEM:
		return piece{path: c.Path, block: "CERTIFICATE"}, piece{path: c.Path, block: "PRIVATE KEY"}
	}
	return piece{path: c.Path}, piece{path: c.KeyPath}
}

var saPublic, saPrivate = piece{path: "/etc/kubernetes/pki/sa.pub"}, piece{path: "/etc/kubernetes/pki/sa.key"}

// find returns the file of the piece on this machine, its text, and the piece as it stands there.
func (p piece) find(tree kubeadm.Tree) (file, all, own string) {
	file = tree.Path(p.path)
	if target, _ := os.Readlink(file); strings.HasPrefix(target, "/") {
		file = tree.Path(target)
	}
	data, _ := os.ReadFile(file) // nothing is refused, too
	all = string(data)
	if p.field != "" {
		return file, all, strings.TrimPrefix(regexp.MustCompile(p.field+`: \S+`).FindString(all), p.field+": ")
	}
	if p.block == "" {
		return file, all, all
	}
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, p.block) {
			return file, all, string(pem.EncodeToMemory(block))
		}
	}
	return file, all, ""
}

// pem returns the piece as openssl reads it.
func (p piece) pem(tree kubeadm.Tree) string {
	_, _, own := p.find(tree)
	if p.field == "" {
		return own
	}
	data, _ := base64.StdEncoding.DecodeString(own) // as far as it goes
	return string(data)
}

func (p piece) change(t *testing.T, tree kubeadm.Tree, to func(string) string) {
	t.Helper()
	file, all, own := p.find(tree)
	require.NotEmpty(t, own)
	require.NoError(t, os.WriteFile(file, []byte(strings.Replace(all, own, to(own), 1)), 0o600))
}

// damage is one way to break a cluster with so many masters. It hits the first one, or all.
type damage struct {
	name    string
	masters int
	do      func(*testing.T, []kubeadm.Tree)
}

// damages returns the table. foreign is a master of another cluster, neighbour another one of this.
func damages(model []kube.Cert, foreign, neighbour kubeadm.Tree) (table []damage) {
	size := 1
	add := func(name string, do func(*testing.T, kubeadm.Tree)) {
		table = append(table, damage{name, size, func(t *testing.T, trees []kubeadm.Tree) { do(t, trees[0]) }})
	}
	take := func(from kubeadm.Tree, list ...piece) func(*testing.T, kubeadm.Tree) {
		return func(t *testing.T, tree kubeadm.Tree) {
			for _, p := range list {
				_, _, other := p.find(from)
				p.change(t, tree, func(string) string { return other })
			}
		}
	}
	lose := func(name string, p piece) {
		add(name+" missing", func(t *testing.T, tree kubeadm.Tree) {
			if p.field+p.block == "" {
				require.NoError(t, os.Remove(tree.Path(p.path)))
				return
			}
			p.change(t, tree, func(string) string { return "" })
		})
		add(name+" cut", func(t *testing.T, tree kubeadm.Tree) {
			p.change(t, tree, func(own string) string { return own[:len(own)/2|1] + "\n" })
		})
	}
	expired := func(t *testing.T, tree kubeadm.Tree, name string) kubeadm.Tree {
		tree = tree.Copy(t)
		kubeadm.Reissue(t, tree, []string{name}, time.Now().AddDate(-1, 0, 0), time.Now().Add(-time.Hour))
		return tree
	}
	for _, c := range model {
		cert, key := pieces(c)
		name, issued := strings.ReplaceAll(c.Name, "/", " "), c.Name
		switch size = 1; {
		case c.IsCopy():
			issued = "ca"
			lose(strings.TrimSuffix(c.Name, "/ca"), piece{path: c.Path})
		case c.Kind == kube.KindPEM:
			issued = "kubelet.conf"
			lose(name, piece{path: c.Path})
		case c.Kind == kube.KindCA:
			size = 3
		}
		lose(name+" certificate", cert)
		add(name+" expired", func(t *testing.T, tree kubeadm.Tree) { take(expired(t, tree, issued), cert)(t, tree) })
		if c.Kind == kube.KindCA {
			add(name+" other certificate", take(foreign, cert))
		}
		if c.IsCopy() {
			continue
		}
		lose(name+" key", key)
		add(name+" other key", take(foreign, key))
		if serves(c) {
			add(name+" other address", take(neighbour, cert, key))
		}
		if c.Kind != kube.KindCA {
			add(name+" other signer", take(foreign, cert, key))
			continue
		}
		add(name+" different on one master", take(foreign, cert, key))
		table = append(table, damage{name + " made again on all", 2, func(t *testing.T, trees []kubeadm.Tree) {
			for _, tree := range trees {
				take(foreign, cert, key)(t, tree)
			}
		}}, damage{name + " expired on all", 2, func(t *testing.T, trees []kubeadm.Tree) {
			old := expired(t, trees[0], c.Name)
			for _, tree := range trees {
				take(old, cert)(t, tree)
			}
		}})
	}
	size = 3
	for name, p := range map[string]piece{"sa.key": saPrivate, "sa.pub": saPublic} {
		lose(name, p)
		add(name+" other key", take(foreign, p))
	}
	add("sa different on one master", take(foreign, saPrivate, saPublic))
	return table
}

func serves(c kube.Cert) bool {
	return slices.Contains([]string{"apiserver", "etcd-server", "etcd-peer"}, c.Name)
}

// referee is openssl. It is asked each question once.
type referee struct{ answers sync.Map }

// ask runs a script with two texts and a word, and returns an error with its output if it fails.
func (r *referee) ask(what, script string, args ...string) error {
	answer, _ := r.answers.LoadOrStore(script+strings.Join(args, "\x00"), sync.OnceValues(
		exec.Command("bash", append([]string{"-ec", script, "bash"}, args...)...).CombinedOutput))
	if out, err := answer.(func() ([]byte, error))(); err != nil {
		return fmt.Errorf("%s: %w: %s", what, err, out)
	}
	return nil
}

// cluster returns the first thing that a master, or a client of it, would refuse.
func (r *referee) cluster(model []kube.Cert, trees []kubeadm.Tree) error {
	const (
		verifies = `openssl verify -trusted <(echo "$2") ${3:+-verify_ip $3} <(echo "$1")`
		fits     = `a=$(echo "$1" | openssl $3); b=$(echo "$2" | openssl pkey -pubout); [ "$a" = "$b" ]`
	)
	named := func(name string) piece {
		cert, _ := pieces(model[slices.IndexFunc(model, func(c kube.Cert) bool { return c.Name == name })])
		return cert
	}
	lacks := func(tree kubeadm.Tree, path string) bool { _, err := os.Lstat(tree.Path(path)); return err != nil }
	var errs []error
	for _, tree := range trees {
		for _, other := range trees {
			errs = append(errs, r.ask("tokens of "+tree.Node, fits, saPublic.pem(other), saPrivate.pem(tree), "pkey -pubin"))
			for _, c := range model {
				cert, key := pieces(c)
				what, address := tree.Node+": "+c.Name, ""
				if serves(c) {
					address = tree.Address
				}
				switch {
				case strings.HasPrefix(c.Name, "super-admin") && lacks(tree, c.Path): // as on a master that has joined
				case c.Kind == kube.KindCA && c.Name != "ca" && !c.IsCopy() && lacks(tree, c.KeyPath): // no process signs with it
				case c.IsCopy():
					errs = append(errs, r.ask(what, verifies, named("apiserver").pem(other), cert.pem(tree)))
				case c.Kind != kube.KindCA:
					errs = append(errs, r.ask(what, verifies, cert.pem(tree), named(c.CA).pem(other), address))
					fallthrough
				default:
					errs = append(errs, r.ask(what, fits, cert.pem(tree), key.pem(tree), "x509 -noout -pubkey"))
				}
			}
		}
	}
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return errs[i]
	}
	return nil
}
