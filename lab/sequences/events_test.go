//go:build linux && full

package sequences

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/lab/sequences/internal/judge"

	"github.com/stretchr/testify/require"
)

// events are the commands that the test runs itself, without Certbook. doc.go describes them.
var events = map[string]func(c *cluster, words []string){
	"lose":    (*cluster).changeFiles,
	"move":    (*cluster).changeFiles,
	"link":    (*cluster).changeFiles,
	"cut":     (*cluster).changeFiles,
	"forge":   (*cluster).changeFiles,
	"prepend": (*cluster).changeFiles,
	"age":     (*cluster).age,
	"rekey":   (*cluster).replaceSAKey,
	"return":  (*cluster).returnFiles,
	"restore": (*cluster).restore,
	"off":     (*cluster).switchOff,
	"on":      (*cluster).switchOn,
	"service": (*cluster).addService,
}

func isEvent(command string) bool {
	verb, _, _ := strings.Cut(command, " ")
	return events[verb] != nil
}

func (c *cluster) root(master string) string { return filepath.Join(c.box.Dir, master) }

// shell runs a script with arguments in a directory.
func (c *cluster) shell(dir, script string, args ...string) {
	cmd := exec.CommandContext(c.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(c, err, "%s", out)
}

// backupOf returns the directory with the files that a master had before a command.
func (c *cluster) backupOf(master string, command int) string {
	return filepath.Join(c.home, "backups", strconv.Itoa(command), master)
}

// backUp saves the files of the masters before the last command of the history runs.
func (c *cluster) backUp() {
	for _, master := range masters {
		root := c.root(master)
		if master == c.off {
			root = c.offlineDisk()
		}
		c.shell(root, `mkdir -p "$1"; cp -a etc var "$1"`, c.backupOf(master, len(c.history)))
	}
}

// restore gives masters the files that they had before an earlier command, and restarts everything on them.
func (c *cluster) restore(words []string) {
	require.GreaterOrEqual(c, len(words), 3, "want restore HOSTS N [etc]")
	// The manifests are overwritten in place, because the kubelet of the sandbox may be reading them.
	const script = `find etc/kubernetes -mindepth 1 -maxdepth 1 ! -name manifests -exec rm -r {} +
		for file in "$1"/etc/kubernetes/manifests/*; do cp -a "$file" manifest; mv manifest "${file#"$1"/}"; done
		for file in "$1"/etc/kubernetes/*; do [ "${file##*/}" = manifests ] || cp -a "$file" etc/kubernetes; done
		[ "$2" = etc ] || { rm -r var; cp -a "$1/var" .; }`
	for master := range strings.SplitSeq(words[1], ",") {
		require.Contains(c, masters, master)
		if master == c.off {
			continue
		}
		c.shell(c.root(master), script, c.backupOf(master, c.number(words[2])), words[len(words)-1])
		c.judge.NoteRestored(master)
		c.restart(master)
	}
}

// offlineDisk returns where the root directory of a master is while that is switched off.
func (c *cluster) offlineDisk() string { return filepath.Join(c.home, "offline") }

// switchOff stops the components of a master, and makes it unreachable.
func (c *cluster) switchOff(words []string) {
	require.Empty(c, c.off, "another master is off")
	require.Contains(c, masters, words[1])
	master := words[1]
	c.shell(c.root(master), "mv etc/kubernetes/manifests manifests")
	hasStopped := func() bool { return len(c.running(master)) == 0 }
	require.Eventually(c, hasStopped, 5*time.Minute, 50*time.Millisecond)
	require.NoError(c, os.Rename(c.root(master), c.offlineDisk()))
	c.shell(c.offlineDisk(), "mv manifests etc/kubernetes")
	c.off = master
}

// switchOn starts the master that is off, if there is one.
func (c *cluster) switchOn([]string) {
	master := c.off
	if master == "" {
		return
	}
	c.bringDiskBack()
	c.onMaster(master, "systemctl", "restart", "kubelet")
	require.Eventually(c, func() bool { return len(c.containers(master)) == components }, 5*time.Minute, 50*time.Millisecond)
}

// components is the number of containers on a master.
const components = 4

func (c *cluster) bringDiskBack() {
	if c.off != "" {
		require.NoError(c, os.Rename(c.offlineDisk(), c.root(c.off)))
		c.off = ""
	}
}

// addService gives a master a certificate of one of the cluster's CAs that is due, and a copy of that CA.
func (c *cluster) addService(words []string) {
	require.Len(c, words, 3, "want service HOST CA")
	i := slices.IndexFunc(judge.Authorities, func(a judge.Authority) bool { return a.Name == words[2] })
	require.GreaterOrEqual(c, i, 0, "there is no CA %s", words[2])
	const script = `mkdir -p "${3%/*}"; cp "$1" "$5"
		openssl req -config /dev/null -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=service -keyout "$4" |
			openssl x509 -req -days 20 -set_serial 1 -CA "$1" -CAkey "$2" -out "$3"`
	c.shell(c.root(words[1]), script, judge.Authorities[i].Trusted, judge.Authorities[i].Key, judge.ServiceCert, judge.ServiceKey, judge.ServiceCA)
	c.service = c.writeOverlay("service", fmt.Sprintf("vars: {other_certificates: [{hosts: %s, ca: %s, file: /%s, key: /%s, ca_copy: /%s, reload: haproxy}]}",
		words[1], words[2], judge.ServiceCert, judge.ServiceKey, judge.ServiceCA))
}

// closedWindow returns an overlay with a maintenance window that closes at a place, which is HOST or HOST-STAGE.
func (c *cluster) closedWindow(at string) string {
	master, stage, hasStage := strings.Cut(at, "-")
	closed := fmt.Sprintf("host.name == %q", master)
	if hasStage {
		closed += fmt.Sprintf(" && change.stage == %q", stage)
	}
	return c.writeOverlay("window-"+at, fmt.Sprintf(`insert:
  - at: before_host
    steps:
      - id: window
        action: maintenance-window
        when: %s
        with: {zone: UTC, freezes: [{from: 2020-01-01, to: 2099-01-01, reason: closed}]}`, closed))
}

func (c *cluster) writeOverlay(name, body string) string {
	file := filepath.Join(c.home, name+".yaml")
	require.NoError(c, os.WriteFile(file, fmt.Appendf(nil, "version: 1\nname: %s\n%s\n", name, body), 0o600))
	return file
}

// returnFiles puts the moved files back, unless their places are taken or their master is off.
func (c *cluster) returnFiles([]string) {
	for path, kept := range c.moved {
		_, errFile := os.Lstat(path)
		if _, errDir := os.Stat(filepath.Dir(path)); errFile != nil && errDir == nil {
			require.NoError(c, os.Rename(kept, path))
		}
	}
	clear(c.moved)
}

// changeFiles loses, damages or moves a file on some masters.
func (c *cluster) changeFiles(words []string) {
	require.Len(c, words, 3, "want %s HOSTS FILE", words[0])
	for master := range strings.SplitSeq(words[1], ",") {
		require.Contains(c, masters, master)
		require.True(c, filepath.IsLocal(words[2]), "%s is not below /etc/kubernetes", words[2])
		root := filepath.Join(c.box.Dir, master)
		path := filepath.Join(root, "etc/kubernetes", words[2])
		if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
			continue // An earlier command has taken it, or the master is off.
		}
		name := fmt.Sprintf("%s-%d-%s", master, len(c.history), filepath.Base(path))
		switch words[0] {
		case "lose":
			require.NoError(c, os.Remove(path))
		case "cut":
			require.NoError(c, os.Truncate(path, 100))
		case "forge":
			c.selfSign(path, strings.TrimSuffix(path, ".crt")+".key")
		case "prepend":
			own, err := os.ReadFile(path)
			require.NoError(c, err)
			foreign := c.selfSign(path, filepath.Join(c.home, name))
			require.NoError(c, os.WriteFile(path, append(foreign, own...), 0o600))
		case "move":
			c.moved[path] = filepath.Join(c.home, name)
			require.NoError(c, os.Rename(path, c.moved[path]))
		case "link":
			target := filepath.Join(root, "etc/kubernetes/moved", name)
			relative, err := filepath.Rel(filepath.Dir(path), target)
			require.NoError(c, err)
			require.NoError(c, os.MkdirAll(filepath.Dir(target), 0o700))
			require.NoError(c, os.Rename(path, target))
			require.NoError(c, os.Symlink(relative, path))
		}
	}
}

// replaceSAKey gives a master a new sa.key and sa.pub. Its processes keep the old ones.
func (c *cluster) replaceSAKey(words []string) {
	require.Len(c, words, 2, "want rekey HOST")
	require.Contains(c, masters, words[1])
	c.shell(c.root(words[1]), "cd etc/kubernetes/pki; openssl genrsa -out sa.key 2048; openssl pkey -in sa.key -pubout -out sa.pub")
}

// selfSign writes a certificate that nobody trusts, and its key. It returns the certificate.
func (c *cluster) selfSign(file, keyFile string) []byte {
	out, err := exec.CommandContext(c.Context(), "openssl", "req", "-config", "/dev/null", "-x509", "-nodes", "-days", "2000",
		"-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=foreign", "-addext", "basicConstraints=critical,CA:true",
		"-out", file, "-keyout", keyFile).CombinedOutput()
	require.NoError(c, err, "%s", out)
	text, err := os.ReadFile(file)
	require.NoError(c, err)
	return text
}
