//go:build compat

package compat

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	commandRow = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +[A-Z][a-z]`)
	flagRow    = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[a-z-]+)( \S+)?  +(.*(?:\n {10,}.*)*)`)
	flagValue  = regexp.MustCompile(`\(default\s+("[^"]*"|\d+)\)`)
)

// flags returns the flags in a help text: whether each takes a value, its short form and its default.
func flags(command, help string) facts {
	all := facts{}
	for _, row := range flagRow.FindAllStringSubmatch(help, -1) {
		name := command + " " + row[2]
		all[name] = "a switch"
		if row[3] != "" {
			all[name] = "a flag with a value"
		}
		if row[1] != "" {
			all[command+" "+row[1]] = row[2]
		}
		if value := flagValue.FindStringSubmatch(row[4]); value != nil {
			all[name+" by default"] = value[1]
		}
	}
	return all
}

// keepsCommands checks that today's version of a program has the commands and flags of the release. It returns
// the commands that it has found.
func (u *upgrade) keepsCommands(program string, release, today version) []string {
	help := func(v version, command string) string {
		cmd := u.command(v, command+" --help")
		if command == "" { // Only this form describes each command on a line of its own.
			cmd = u.command(v, "help")
		}
		cmd.Env = []string{"HOME=" + u.dir} // others change defaults
		out, _ := cmd.Output()              // without the command there is no usage
		_, usage, _ := strings.Cut(string(out), "Usage:")
		return usage
	}
	commands := []string{""}
	for i := 0; i < len(commands); i++ {
		name, old, now := program+commands[i], help(release, commands[i]), help(today, commands[i])
		if !strings.HasPrefix(now, "\n  "+name) {
			u.broken(name, "the command is gone")
			continue
		}
		u.keeps("the flags", flags(name, old), flags(name, now))
		for _, row := range commandRow.FindAllStringSubmatch(old, -1) {
			commands = append(commands, commands[i]+" "+row[1])
		}
	}
	return commands
}

func TestCommandsAndFlags(t *testing.T) {
	withNewestRelease(t, func(u *upgrade) {
		require.Contains(u, u.keepsCommands("certbook", u.old, u.now), " audit verify")
		u.alike("version")
	})
}

// emptyHosts writes an inventory of two hosts without Kubernetes.
func (u *upgrade) emptyHosts(more string) {
	text := "version: 1\n" + more + "\ngroups: {masters: {hosts: [m1, m2]}}\nhosts:\n"
	for _, host := range []string{"m1", "m2"} {
		u.write(host+"/run/.keep", "")
		text += "  " + host + ": {connection: local, root: " + u.path(host) + "}\n"
	}
	u.write("inventory.yaml", text)
}

// playbook writes own.yaml with one play.
func (u *upgrade) playbook(steps ...string) {
	u.write("own.yaml", "version: 1\nname: own\nplays:\n- name: own\n  hosts: masters\n  serial: 1\n  steps:\n  - "+strings.Join(steps, "\n  - ")+"\n")
}

// Parts of command lines. Not every release knows CERTBOOK_RUN_DIR.
const (
	hosts  = " -i inventory.yaml"
	logs   = " --run-dir runs"
	runOwn = "run ./own.yaml --yes" + hosts + logs
)

// TestExitCodes has those that need no cluster.
func TestExitCodes(t *testing.T) {
	withNewestRelease(t, func(u *upgrade) {
		const (
			command = "{id: command, action: run-command, with: {argv: [echo, hello]}}"
			failure = "{id: failure, action: assert, with: {that: false, message: not today}}"
		)
		u.emptyHosts("")
		for _, c := range []struct {
			code  int
			line  string
			steps []string
		}{
			{0, runOwn, []string{command}},
			{0, "plan ./own.yaml" + hosts, []string{command}},
			{1, runOwn, []string{failure}},
			{2, runOwn, []string{"{id: wrong, action: none}"}},
			{2, runOwn + " --no-such-flag", []string{command}},
			{2, "run ./own.yaml" + hosts + logs, []string{command}},
			{3, "plan ./own.yaml --detailed-exitcode" + hosts, []string{command}},
			{3, runOwn, []string{"{id: wait, action: assert, with: {that: false, message: sign it, attention: true}}"}},
			{5, runOwn, []string{command, failure}},
		} {
			u.playbook(c.steps...)
			old := u.want(c.code, u.old, c.line+" -o json")
			now := u.want(c.code, u.now, c.line+" -o json")
			if c.code != 2 {
				u.keeps("the JSON of "+c.line, u.fields(old.stdout), u.fields(now.stdout))
			}
		}
		for signal, code := range map[string]int{"INT": 130, "TERM": 143} {
			u.write("signal", "#!/bin/sh\nkill -"+signal+" $(cat "+u.path("pid")+")\nuntil grep -qi 'stop' "+u.path("output")+"; do sleep 0.1; done\n")
			u.playbook("{id: signal, action: run-command, timeout: 1m, with: {argv: ["+u.path("signal")+"]}}", command)
			for _, v := range []version{u.old, u.now} {
				require.Equal(u, code, u.runExposed(v, runOwn), "%s after SIG%s: %s", v.name, signal, read(u, u.dir, "output"))
			}
		}
	})
}

// runExposed runs a command whose process ID and output others can read in the files pid and output. It
// returns the exit code, -1 if the process was killed.
func (u *upgrade) runExposed(v version, line string) int {
	u.Helper()
	cmd := u.command(v, line)
	cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", `echo $$ >pid && exec "$@" >output 2>&1`, "sh"}, cmd.Args...)
	err := cmd.Run()
	require.NotNil(u, cmd.ProcessState, "%v", err)
	return cmd.ProcessState.ExitCode()
}
