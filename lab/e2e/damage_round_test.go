//go:build e2e

package e2e_test

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

//go:embed testdata/judge-files.sh
var judgeFilesScript string

// The ways in which a file is damaged.
const (
	expired     = "expired"
	missing     = "missing"
	emptied     = "empty"
	cutOff      = "cut off"
	ofOtherNode = "of another node"
	copiedPair  = "of another node, with its certificate or key"
	zeroed      = "filled with zeros"
	dangling    = "a link to a disk that is gone"
	notYetValid = "not valid yet"
	removedTree = "removed with all that is in it" // This is the way of a directory.
)

// damage is what happens to one file or directory.
type damage struct {
	node    cluster.Node
	file    string
	way     string
	percent int          // So much of a file that is cut off is left.
	donor   cluster.Node // A file of another node is taken from this one.
}

// round is all that happens to the cluster before a repair.
type round struct {
	damages    []damage
	expiresAll bool
	hidesLog   bool // The kubelets log to nowhere.
	rebooted   []cluster.Node
}

const (
	kubeletPKI = "/var/lib/kubelet/pki/"
	clientPEM  = kubeletPKI + "kubelet-client-current.pem"
	homeConfig = "the person's kubeconfig"
)

// filesOf returns the files of a node that can be made again, as long as the CAs and sa.key survive on one master.
func filesOf(n cluster.Node) []string {
	files := []string{pki + "ca.crt", "/etc/kubernetes/kubelet.conf", clientPEM, kubeletPKI + "kubelet.crt", kubeletPKI + "kubelet.key"}
	if slices.Contains(lab.Workers, n) {
		return files
	}
	for _, name := range sharedFiles[1:] {
		files = append(files, pki+name)
	}
	for _, name := range []string{"apiserver", "apiserver-etcd-client", "apiserver-kubelet-client", "front-proxy-client", "etcd/server", "etcd/peer", "etcd/healthcheck-client"} {
		files = append(files, pki+name+".crt", pki+name+".key")
	}
	return append(files, "/etc/kubernetes/admin.conf", "/etc/kubernetes/controller-manager.conf", "/etc/kubernetes/scheduler.conf", homeConfig)
}

func isShared(file string) bool { return slices.Contains(sharedFiles, strings.TrimPrefix(file, pki)) }

// waysOf returns the ways in which a file can be damaged. A CA does not expire here, because mending that changes it.
func waysOf(file string) []string {
	ways := []string{missing, emptied, cutOff}
	switch {
	case file == homeConfig:
		return []string{emptied}
	case isShared(file):
		return ways
	case len(everyNode()) > 1 && mateOf(file) != "":
		ways = append(ways, ofOtherNode, copiedPair)
	case len(everyNode()) > 1:
		ways = append(ways, ofOtherNode)
	}
	if hasIssuedCertificate(file) {
		ways = append(ways, expired)
	}
	return ways
}

// rareWaysOf returns what a crash, a lost disk or a wrong clock does to a file.
func rareWaysOf(file string) []string {
	switch {
	case file == homeConfig:
		return []string{emptied}
	case hasIssuedCertificate(file):
		return []string{zeroed, dangling, notYetValid}
	}
	return []string{zeroed, dangling}
}

// hasIssuedCertificate reports whether a file contains a certificate that a CA of the cluster has issued.
func hasIssuedCertificate(file string) bool {
	return !isShared(file) && path.Ext(file) != ".key" && path.Base(file) != "kubelet.crt" && path.Base(file) != "kubelet.conf"
}

// directoriesOf returns the directories that a node can lose. The keeper is the master that keeps its CAs and sa.key.
func directoriesOf(n, keeper cluster.Node) []string {
	switch {
	case n == keeper:
		return []string{kubeletPKI}
	case slices.Contains(lab.Workers, n):
		return []string{kubeletPKI, pki}
	}
	return []string{kubeletPKI, pki, pki + "etcd/"}
}

// mateOf returns the key of a certificate, the certificate of a key, or "" for another file.
func mateOf(file string) string {
	other, isHalf := map[string]string{".crt": ".key", ".key": ".crt"}[path.Ext(file)]
	if !isHalf {
		return ""
	}
	return strings.TrimSuffix(file, path.Ext(file)) + other
}

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// drawRound chooses one to ten common damages, and perhaps some rare ones and a directory. One master keeps its
// CAs and sa.key. Draw new kinds of damage last, so that each seed keeps the damage that it has.
func drawRound(r *rand.Rand) round {
	drawn := round{expiresAll: r.IntN(4) == 0, hidesLog: r.IntN(4) == 0}
	keeper := pick(r, lab.Nodes)
	drawn.drawDamages(r, 1+r.IntN(10), keeper, waysOf)
	rebootsAll := r.IntN(3) == 0
	for _, n := range everyNode() {
		if rebootsAll || r.IntN(2) == 0 {
			drawn.rebooted = append(drawn.rebooted, n)
		}
	}
	if r.IntN(2) == 0 {
		drawn.drawDamages(r, 1+r.IntN(4), keeper, rareWaysOf)
	}
	if r.IntN(3) == 0 {
		n := pick(r, everyNode())
		drawn.add(damage{node: n, file: pick(r, directoriesOf(n, keeper)), way: removedTree})
	}
	return drawn
}

// drawDamages adds damages to so many more files.
func (r *round) drawDamages(random *rand.Rand, count int, keeper cluster.Node, ways func(file string) []string) {
	for total := len(r.damages) + count; len(r.damages) < total; {
		d := damage{node: pick(random, everyNode()), percent: 5 + random.IntN(90)}
		d.file = pick(random, filesOf(d.node))
		d.way = pick(random, ways(d.file))
		donors := slices.DeleteFunc(everyNode(), func(n cluster.Node) bool { return n == d.node || !slices.Contains(filesOf(n), d.file) })
		if d.way == ofOtherNode || d.way == copiedPair {
			if len(donors) == 0 {
				continue // The only master has files that no worker has.
			}
			d.donor = pick(random, donors)
		}
		mustSurvive := d.node == keeper && isShared(d.file) && d.file != pki+"sa.pub"
		if !mustSurvive {
			r.add(d)
		}
	}
}

// add adds a damage unless its file has one. A copied pair is two damages.
func (r *round) add(d damage) {
	files := []string{d.file}
	if d.way == copiedPair {
		files, d.way = append(files, mateOf(d.file)), ofOtherNode
	}
	for _, d.file = range files {
		if !slices.ContainsFunc(r.damages, func(other damage) bool { return other.node == d.node && other.file == d.file }) {
			r.damages = append(r.damages, d)
		}
	}
}

// arrange does the damage. Certificates get their dates first, while the files of the CAs are still intact.
func (r round) arrange(t *testing.T, p *person) {
	t.Logf("everything expires: %t; the kubelets' logs are hidden: %t; rebooted: %v", r.expiresAll, r.hidesLog, r.rebooted)
	giveAllMastersTheKeys(t)
	if r.expiresAll {
		expireMasters(t, p, everything)
		expire(t, kubeletClient, lab.Workers...)
	}
	contents := make([]string, len(r.damages))
	for i, d := range r.damages {
		t.Logf("%s: %s is %s", d.node.Host, d.file, d)
		contents[i] = d.prepare(t)
	}
	for i, d := range r.damages {
		d.apply(t, p, contents[i])
	}
	if r.hidesLog {
		hideKubeletLogs(t)
	}
	reboot(t, r.rebooted...)
}

func (d damage) String() string {
	switch d.way {
	case cutOff:
		return fmt.Sprintf("cut off after %d%%", d.percent)
	case ofOtherNode:
		return "that of " + d.donor.Host
	}
	return d.way
}

// prepare gives a certificate its wrong dates, or returns the content that the file is to get.
func (d damage) prepare(t *testing.T) string {
	switch d.way {
	case expired:
		expire(t, " $(readlink -f "+d.file+")", d.node)
	case notYetValid:
		tomorrow := time.Now().AddDate(0, 0, 1)
		redate(t, dates{begin: tomorrow, end: tomorrow.AddDate(1, 0, 0)}, " $(readlink -f "+d.file+")", d.node)
	case zeroed:
		return strings.Repeat("\x00", len(shell(t, d.node, "cat "+d.file)))
	case cutOff:
		text := shell(t, d.node, "cat "+d.file)
		return text[:len(text)*d.percent/100]
	case ofOtherNode:
		return shell(t, d.donor, "cat "+d.file)
	}
	return ""
}

// apply removes the file or directory, or writes the new content.
func (d damage) apply(t *testing.T, p *person, content string) {
	switch {
	case d.file == homeConfig:
		require.Zero(t, p.types(t, ": >.kube/config").code)
	case d.way == missing:
		shell(t, d.node, "rm $(readlink -f "+d.file+"); rm -f "+d.file)
	case d.way == dangling:
		shell(t, d.node, "rm $(readlink -f "+d.file+"); ln -sf /mnt/gone"+d.file+" "+d.file)
	case d.way == removedTree:
		shell(t, d.node, "rm -r "+d.file)
	case d.way != expired && d.way != notYetValid:
		_, err := lab.Pipe(t.Context(), d.node, strings.NewReader(content), "sh", "-c", "cat >"+d.file)
		require.NoError(t, err)
	}
}

// moveLinksAway follows the advice of a repair about dangling links, and reports whether there was any. A repair does not
// overwrite such a link, because its disk may only be unmounted.
func (r round) moveLinksAway(t *testing.T, repair reply) (wasAdvised bool) {
	for _, d := range r.damages {
		move := "mv " + d.file + " " + d.file + ".old"
		if d.way == dangling && strings.Contains(repair.words(), move) {
			shell(t, d.node, "[ ! -L "+d.file+" ] || "+move) // The round may also have removed its directory.
			wasAdvised = true
		}
	}
	return wasAdvised
}

// giveAllMastersTheKeys puts back the keys that a repair does not hand out, so that each round begins with all files.
func giveAllMastersTheKeys(t *testing.T) {
	for _, file := range []string{pki + "etcd/ca.key", pki + "front-proxy-ca.key"} {
		var key string
		var lacking []cluster.Node
		for _, n := range lab.Nodes {
			if text := shell(t, n, "cat "+file+" 2>/dev/null || :"); text != "" {
				key = text
			} else {
				lacking = append(lacking, n)
			}
		}
		for _, n := range lacking {
			_, err := lab.Pipe(t.Context(), n, strings.NewReader(key), "sh", "-c", "umask 077; rm -f "+file+"; cat >"+file) // It may be a dangling link.
			require.NoError(t, err)
		}
	}
}

// hideKubeletLogs discards what the kubelets write from their next start on, until the test ends.
func hideKubeletLogs(t *testing.T) {
	const dropIn = "/run/systemd/system/kubelet.service.d/hidden-log.conf"
	for _, n := range everyNode() {
		afterwards(t, n, "rm "+dropIn+"; systemctl daemon-reload")
		shell(t, n, "mkdir -p "+path.Dir(dropIn)+`; printf '[Service]\nStandardOutput=null\nStandardError=null\n' >`+dropIn+"; systemctl daemon-reload")
	}
}
