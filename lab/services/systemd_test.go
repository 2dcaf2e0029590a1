//go:build full

package services

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// withSystemd runs a test with a real systemd, and again with a systemctl that answers like that of CentOS 7.
func withSystemd(t *testing.T, name string, test func(*testing.T, site)) {
	t.Run(name, func(t *testing.T) { test(t, newSystemdSite(t)) })
	t.Run(name+" on 219", func(t *testing.T) {
		s := newSystemdSite(t)
		s.put("old-systemctl", nodetest.Text(t, "../oldest/standins/systemctl"))
		s.sh("cp old-systemctl /usr/local/sbin/systemctl")
		test(t, s)
	})
}

// newSystemdSite returns a site whose commands run in the namespaces of testdata/systemd.sh, in /srv. The file conf
// there has the text "good".
func newSystemdSite(t *testing.T) site {
	t.Parallel()
	nodetest.NeedRoot(t)
	hosttest.Needs(t, "systemctl", "unshare", "nsenter")
	s := newSite(t)
	cgroups := strings.TrimSpace(s.sh("findmnt -nt cgroup2 -o TARGET | head -n 1"))
	require.NotEmpty(t, cgroups, "systemd needs cgroup2")
	own := strings.TrimSpace(s.sh("sed -n 's/^0:://p' /proc/self/cgroup"))
	cgroup, err := os.MkdirTemp(filepath.Join(cgroups, own), "certbook")
	require.NoError(t, err)
	outside := s
	t.Cleanup(func() { outside.sh("find '%s' -depth -type d -exec rmdir {} +", cgroup) })

	mounts, err := os.Readlink("/proc/self/ns/mnt")
	require.NoError(t, err)
	cmd := exec.Command("unshare", "-mnpf", "--mount-proc", "--kill-child", "--propagation", "private",
		"sh", "testdata/systemd.sh", s.dir, cgroup, mounts)
	cmd.Stderr = t.Output()
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		require.NoError(t, stdin.Close())
		require.NoError(t, cmd.Wait())
	})
	line, err := bufio.NewReader(stdout).ReadString('\n')
	require.Equal(t, "ready\n", line, err)

	ns := fmt.Sprintf("/proc/%d/ns/", cmd.Process.Pid)
	s.enter = []string{
		"nsenter", "--mount=" + ns + "mnt", "--net=" + ns + "net", "--pid=" + ns + "pid_for_children",
		"env", "-i", "-C", "/srv", "HOME=/srv", "CERTBOOK_RUN_DIR=/srv/runs",
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin",
	}
	s.put("inventory.yaml", "{version: 1, hosts: {lb1: {connection: local}}}")
	s.put("conf", "good")
	return s
}

// defineApp defines app.service with some settings. Its program adds the text of conf to the file loaded, and then
// runs a script.
func (s site) defineApp(script string, settings ...string) {
	s.put("loaded", "")
	s.put("load", "#!/bin/sh\nconf=$(cat /srv/conf)\nprintf '%s ' \"$1:$conf\" >>/srv/loaded\n"+
		"accepts() { [ $conf != bad ] || { echo 'line 1 is bad'; sleep 0.5; false; }; }\n"+
		"if [ $1 = reload ]; then accepts; exit; fi\n"+script)
	s.put("units/app.service", "[Service]\nExecStart=/srv/load start\n"+strings.Join(settings, "\n"))
	s.sh("systemctl daemon-reload")
}

// startApp also starts it, and empties the file loaded.
func (s site) startApp(script string, settings ...string) {
	s.defineApp(script, settings...)
	s.sh("systemctl start app; until [ -s loaded ]; do sleep 0.1; done; : >loaded")
}

func (s site) loaded() string { return strings.TrimSpace(s.text("loaded")) }

func (s site) stateOfApp() string { return strings.TrimSpace(s.sh("systemctl is-active app || :")) }

func (s site) playbook(steps ...string) {
	text := "version: 1\nname: mine\nplays:\n- name: mine\n  hosts: lb1\n  steps:\n"
	for i, step := range steps {
		text += fmt.Sprintf("  - {id: s%d, %s}\n", i, step)
	}
	s.put("mine.yaml", text)
}

func (s site) runSteps(want int, steps ...string) string {
	s.t.Helper()
	s.playbook(steps...)
	return s.certbook(want, "run mine.yaml --yes")
}
