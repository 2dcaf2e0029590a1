//go:build full || e2e

package light_test

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/lab/light"
)

// mostAdvice is how many pieces of advice a person follows at most.
const mostAdvice = 3

// outcome is what has come of one case, as far as it has got.
type outcome struct {
	accepted, refused bool // by the servers and clients
	alarm             bool // Check has not exited with 0.
	endedWell         bool
	pieces            int  // of advice
	needsPerson       bool // Pasting was not enough.
}

// summary counts the outcomes.
func summary(outcomes []outcome) string {
	var accepted, falseAlarms, refused, found, byPerson, unrepaired int
	var pasted [mostAdvice + 1]int
	for _, o := range outcomes {
		switch {
		case o.accepted && o.alarm:
			accepted++
			falseAlarms++
		case o.accepted:
			accepted++
		case o.refused && o.alarm:
			refused++
			found++
		case o.refused:
			refused++
		}
		switch {
		case o.endedWell && o.needsPerson:
			byPerson++
		case o.endedWell:
			pasted[o.pieces]++
		case o.refused:
			unrepaired++
		}
	}
	return fmt.Sprintf(`%d cases
accepted by every peer: %d; false alarms: %d
refused by a peer: %d; found by check: %d
ended well after 1, 2 and 3 pieces of pasted advice: %d, %d and %d
left to a person, who succeeds by following the advice: %d
not repaired: %d`, len(outcomes), accepted, falseAlarms, refused, found, pasted[1], pasted[2], pasted[3], byPerson, unrepaired)
}

func startMaster(t *testing.T) master {
	m := master{keys: map[string]keyPair{}, undo: map[string]func(){}}
	m.Host = light.Start(t, light.Options{Endpoint: endpoint, ServiceSubnet: serviceNetwork, FewControllers: true})
	m.intact = m.files(t)
	return m
}

// prove deals the cases out to some masters. Most of a case is waiting, so several masters save time on few cores, too.
// A master that cannot be reset after a case gets no more of them.
func prove(t *testing.T, masters int, cases []damage) {
	queue := make(chan damage, len(cases))
	for _, d := range cases {
		queue <- d
	}
	close(queue)
	var hosts []master
	for range masters {
		m := startMaster(t)
		require.NoError(t, allConnect(credentials())(t, m))
		require.NoError(t, nodeJoins(t, m))
		require.Zero(t, m.checkAtRest(t))
		hosts = append(hosts, m)
	}
	outcomes := make(chan outcome, len(cases))
	var working sync.WaitGroup
	for _, m := range hosts {
		working.Go(func() {
			for d := range queue {
				isIntact := true
				t.Run(d.name, func(t *testing.T) {
					var o outcome
					isIntact = false
					defer func() {
						outcomes <- o
						m.reset(t, d.readers)
						isIntact = true
					}()
					m.try(t, d, &o)
				})
				if !isIntact {
					return
				}
			}
		})
	}
	working.Wait()
	close(outcomes)
	var all []outcome
	for o := range outcomes {
		all = append(all, o)
	}
	t.Log(summary(all))
	require.Empty(t, queue, "no master is left for the remaining cases")
}

// try applies one damage. Check must fail exactly if a server or client refuses something, and following its first
// advice must end the refusal.
func (m master) try(t *testing.T, d damage, o *outcome) {
	d.apply(t, m)
	m.restart(t, d.readers)
	refusal := m.refusal(t, d)
	if refusal == nil {
		o.accepted = true
		if d.readers != nil {
			m.awaitStorage(t)
		}
		found := m.checkAtRest(t)
		o.alarm = found.code != 0
		require.False(t, o.alarm, "every peer accepts it, but check says: %v", found.findings)
		return
	}
	o.refused = true
	found := m.check(t)
	o.alarm = found.code != 0
	require.True(t, o.alarm, "check finds nothing, but a peer says: %v", refusal)
	for found.code != 0 {
		require.Less(t, o.pieces, mostAdvice, "the advice does not end: %v", found.findings)
		require.NotEmpty(t, found.findings, "check exits with %d, but gives no advice", found.code)
		m.follow(t, slices.MinFunc(found.findings, engine.Finding.Compare), o) // Check prints this one first.
		found = m.check(t)
	}
	require.NoError(t, m.refusal(t, d), "after the advice")
	m.AwaitHealthy(t)
	o.endedWell = true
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
		require.True(t, within(longestStart, func() bool { return m.Answers(ready) == nil }), "%s is not ready: %s", server, m.Log(server))
	}
}

// awaitStorage waits until the API server has found a restarted etcd again. It has a connection for each kind of
// object, and calls itself ready before all of them work.
func (m master) awaitStorage(t *testing.T) {
	const list = kubectlPublic + "--request-timeout=10s get pods,leases,configmaps,nodes"
	require.True(t, within(longestStart, func() bool { return m.Run(t, list).Code == 0 }), "%s", m.Log("kube-apiserver"))
}

// checked is the result of 'certbook check'.
type checked struct {
	code     int
	findings []engine.Finding
}

func (m master) check(t *testing.T) checked {
	out := m.Run(t, "certbook check -o json")
	var document struct {
		Hosts []struct{ Findings []engine.Finding }
	}
	require.NoError(t, json.Unmarshal([]byte(out.Stdout), &document), out.Stderr)
	return checked{out.Code, document.Hosts[0].Findings}
}

// checkAtRest returns the result of a check during which all components were running. The controller manager and the
// scheduler end when a restart of a server costs them their leases, and a check is right to report that.
func (m master) checkAtRest(t *testing.T) (found checked) {
	isAtRest := func() bool {
		m.AwaitHealthy(t)
		before := m.Containers()
		found = m.check(t)
		return len(before) == len(kube.Components()) && slices.Equal(before, m.Containers())
	}
	require.True(t, within(longestStart, isAtRest), "the components keep ending")
	return found
}

// changeOfIssuer matches the error of a run with --yes that would replace the intermediate CA of a case.
var changeOfIssuer = regexp.MustCompile(`its issuer "CN=intermediate" .* run '(certbook .*change_issuer=true)'`)

// follow does what a finding says. As a person, it knows that the clock is right, has a backup of the CAs, and
// agrees to a change of issuer.
func (m master) follow(t *testing.T, first engine.Finding, o *outcome) {
	t.Logf("%s: %s", first.What, first.Cure)
	o.pieces++
	command := first.Cure
	if strings.HasPrefix(command, "restore the CA's certificate from a backup") {
		o.needsPerson = true
		for _, file := range []string{"ca.crt", "etcd/ca.crt", "front-proxy-ca.crt"} {
			if backup := m.intact[pki+file].data; !bytes.Equal(backup, m.Read(t, pki+file)) {
				m.Write(t, pki+file, backup)
			}
		}
		command = first.Advice.Command()
	}
	if strings.HasPrefix(command, "if the clock is wrong") {
		o.needsPerson = true
		command = first.Advice.Command()
	}
	if strings.HasPrefix(command, "certbook run ") {
		command += " --yes"
	} else {
		require.True(t, strings.HasPrefix(command, "kubectl "), "this advice cannot be followed")
	}
	out := m.Run(t, command)
	if permit := changeOfIssuer.FindStringSubmatch(out.Stderr); permit != nil {
		o.needsPerson = true
		out = m.Run(t, permit[1]+" --yes")
	}
	const doneButNeedsAttention = 3
	require.Contains(t, []int{0, doneButNeedsAttention}, out.Code, "%s%s", out.Stdout, out.Stderr)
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
	if slices.Contains(readers, "etcd") { // The API server would wait for up to two minutes before it connects again.
		readers = []string{"etcd", "kube-apiserver"}
	}
	m.restart(t, readers)
	require.NoError(t, m.awaitServed(t))
	m.AwaitHealthy(t)
	for name, undo := range m.undo {
		undo()
		delete(m.undo, name)
	}
}
