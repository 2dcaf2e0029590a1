//go:build full || e2e

package light_test

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/light"
)

var follow = flag.String("follow", "", "follow the advice only in the cases that match this pattern; that takes most of the time")

// mostAdvice is how many pieces of advice a person follows at most.
const mostAdvice = 3

// counts is what has come of all cases.
type counts struct {
	accepted, refused int
	found             int // of those that were refused
	byCommands        int
	byPerson          int
}

func startMaster(t *testing.T) master {
	m := master{keys: map[string]keyPair{}, undo: map[string]func(){}}
	m.Host = light.Start(t, light.Options{Endpoint: endpoint, ServiceSubnet: serviceNetwork})
	m.intact = m.files(t)
	return m
}

// prove applies each damage in turn. Check must fail exactly if a server or client refuses something, and following
// its first advice must end the refusal.
func prove(t *testing.T, cases []damage) {
	m := startMaster(t)
	require.NoError(t, allConnect(credentials())(t, m))
	require.NoError(t, nodeJoins(t, m))
	m.Must(t, "certbook check")
	var n counts
	for _, d := range cases {
		t.Run(d.name, func(t *testing.T) {
			defer m.reset(t, d.readers)
			d.apply(t, m)
			m.restart(t, d.readers)
			refusal := m.refusal(t, d)
			if refusal == nil {
				m.AwaitHealthy(t) // The API server takes a while to find a restarted etcd again.
			}
			found := m.check(t)
			if refusal == nil {
				n.accepted++
				require.Zero(t, found.code, "every peer accepts it, but check says: %v", found.findings)
				return
			}
			n.refused++
			require.NotZero(t, found.code, "check finds nothing, but a peer says: %v", refusal)
			n.found++
			if !regexp.MustCompile(*follow).MatchString(d.name) {
				return
			}
			needsPerson := m.followAdvice(t, found)
			require.NoError(t, m.refusal(t, d), "after the advice")
			if needsPerson {
				n.byPerson++
			} else {
				n.byCommands++
			}
		})
	}
	t.Logf("%d cases: the peers accept %d and refuse %d; check finds %d of these; pasted advice repairs %d, and a person who follows it %d",
		n.accepted+n.refused, n.accepted, n.refused, n.found, n.byCommands, n.byPerson)
}

func (m master) refusal(t *testing.T, d damage) error {
	if err := m.awaitServed(t); err != nil {
		return err
	}
	return d.connect(t, m)
}

// restart starts servers again, and waits until they are ready.
func (m master) restart(t *testing.T, servers []string) {
	m.Restart(t, servers...)
	for _, server := range servers {
		ready := map[string]string{"etcd": "http://127.0.0.1:2381/readyz", "kube-apiserver": m.api("/readyz")}[server]
		require.Eventually(t, func() bool { return m.Answers(ready) == nil }, 3*time.Minute, 200*time.Millisecond, "%s", server)
	}
}

// checked is the result of 'certbook check'.
type checked struct {
	code     int
	findings []finding
}

type finding struct{ What, Cure string }

func (m master) check(t *testing.T) checked {
	out := m.Run(t, "certbook check -o json")
	var document struct {
		Hosts []struct{ Findings []finding }
	}
	require.NoError(t, json.Unmarshal([]byte(out.Stdout), &document), out.Stderr)
	return checked{out.Code, document.Hosts[0].Findings}
}

// followAdvice does what the first finding says until check is content, and reports whether that took more than pasting.
func (m master) followAdvice(t *testing.T, found checked) (needsPerson bool) {
	for range mostAdvice {
		require.NotEmpty(t, found.findings, "check exits with %d, but gives no advice", found.code)
		first := found.findings[0]
		t.Logf("%s: %s", first.What, first.Cure)
		command := first.Cure
		if strings.HasPrefix(command, "restore the CA's certificate from a backup") {
			needsPerson = true
			for _, file := range []string{"ca.crt", "etcd/ca.crt", "front-proxy-ca.crt"} {
				if backup := m.intact[pki+file].data; !bytes.Equal(backup, m.Read(t, pki+file)) {
					m.Write(t, pki+file, backup)
				}
			}
			_, command, _ = strings.Cut(command, "then: ")
		}
		if strings.HasPrefix(command, "certbook run ") {
			command += " --yes"
		} else {
			require.True(t, strings.HasPrefix(command, "kubectl "), "this advice cannot be followed")
		}
		out := m.Run(t, command)
		const doneButNeedsAttention = 3
		require.Contains(t, []int{0, doneButNeedsAttention}, out.Code, "%s%s", out.Stdout, out.Stderr)
		if found = m.check(t); found.code == 0 {
			return needsPerson
		}
	}
	require.Failf(t, "the advice does not end", "%v", found.findings)
	return needsPerson
}

// savedFile is a file or a symbolic link.
type savedFile struct {
	data    []byte
	link    string
	written time.Time
}

// files returns the files of kubeadm and the kubelet.
func (m master) files(t *testing.T) map[string]savedFile {
	files := map[string]savedFile{}
	for _, dir := range []string{"/etc/kubernetes", "/var/lib/kubelet"} {
		require.NoError(t, filepath.WalkDir(m.Path(dir), func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			info, err := entry.Info()
			if err != nil {
				return err
			}
			saved := savedFile{written: info.ModTime()}
			if entry.Type().IsRegular() {
				saved.data, err = os.ReadFile(path)
			} else {
				saved.link, err = os.Readlink(path)
			}
			files[strings.TrimPrefix(path, m.Root)] = saved
			return err
		}))
	}
	return files
}

func (m master) intactCertificate(t *testing.T, name string) *x509.Certificate {
	block, _ := pem.Decode(m.intact[strings.TrimPrefix(m.CertFile(name), m.Root)].data)
	cert, err := x509.ParseCertificate(block.Bytes)
	require.NoError(t, err)
	return cert
}

// reset brings back the intact files with their times, and removes what runs have stored.
func (m master) reset(t *testing.T, readers []string) {
	now := m.files(t)
	for file := range now {
		if _, belongs := m.intact[file]; !belongs {
			require.NoError(t, os.Remove(m.Path(file)))
		}
	}
	for file, intact := range m.intact {
		switch {
		case intact.link != now[file].link:
			require.NoError(t, os.RemoveAll(m.Path(file)))
			require.NoError(t, os.Symlink(intact.link, m.Path(file)))
		case intact.link != "":
		case !bytes.Equal(intact.data, now[file].data) || !intact.written.Equal(now[file].written):
			m.overwrite(t, file, intact.data)
		}
	}
	for _, dir := range []string{"/var/lib/certbook", "/var/backups/certbook"} {
		require.NoError(t, os.RemoveAll(m.Path(dir)))
	}
	m.Restart(t, readers...)
	require.NoError(t, m.awaitServed(t))
	m.AwaitHealthy(t)
	for name, undo := range m.undo {
		undo()
		delete(m.undo, name)
	}
}
