package timer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"certbook/engine/system"
	"certbook/schema/lazy"
)

// runtimeDir is the directory for units that last until the next boot. It only exists while systemd is running.
const runtimeDir = "/run/systemd/system"

// Try runs the command with one more flag, as the timer will: systemd starts it, with the restrictions of the service
// and with what 'systemctl edit' has added. So it also fails if SELinux forbids the program.
//
// Where systemd is not running, as when an image is built, Try starts the program itself, and says so.
func (t Timer) Try(ctx context.Context, out io.Writer, flag string) error {
	t.Command = slices.Concat(t.Command, []string{flag})
	if _, err := os.Stat(runtimeDir); err != nil {
		fmt.Fprintln(out, "warning: systemd is not running, so the trial cannot show whether it may start the program")
		return t.tryAsChild(ctx, out)
	}
	return t.tryAsService(ctx, out)
}

// tryAsChild runs the command without a terminal or an SSH agent, with systemd's PATH and the service's directory.
func (t Timer) tryAsChild(ctx context.Context, out io.Writer) error {
	cmd := exec.CommandContext(ctx, t.Command[0], t.Command[1:]...)
	cmd.Env = append([]string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}, t.Env...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = Home, out, out
	return cmd.Run()
}

// tryAsService runs the command in a service of its own, and removes that afterwards. 'systemd-run --wait' would be
// shorter, but RHEL 7 does not have it.
func (t Timer) tryAsService(ctx context.Context, out io.Writer) error {
	name := fmt.Sprintf("%s-trial-%d", t.Name, time.Now().UnixMilli()) // The journal has nothing under this name yet.
	unit := name + ".service"
	file := filepath.Join(runtimeDir, unit)
	if err := system.Replace(file, []byte(t.trialUnit(name)), 0o644); err != nil {
		return err
	}
	err := t.Run(ctx, "systemctl", "daemon-reload")
	if err == nil && t.Run(ctx, "systemctl", "start", unit) != nil { // It returns when the command has ended.
		err = errors.New("systemd could not start it, or it has ended with an error")
	}

	ctx = context.WithoutCancel(ctx)
	_ = t.Run(ctx, "systemctl", "stop", unit) // It only runs if the user has interrupted the trial.
	t.printJournal(ctx, out, name)
	_ = t.Run(ctx, "systemctl", "reset-failed", unit) // After a success, there is nothing to reset.
	return errors.Join(err, os.Remove(file), t.Run(ctx, "systemctl", "daemon-reload"))
}

// hooks matches the settings with which a drop-in starts other programs and units, such as one that pages somebody.
var hooks = lazy.Regexp(`(?m)^[ \t]*(Exec\w+|OnFailure|OnSuccess)[ \t]*=(.*\\\n)*.*`)

// trialUnit returns the text of the service with its drop-ins, for a trial that writes to the journal under a name.
func (t Timer) trialUnit(name string) string {
	text := t.serviceUnit()
	dropIns, _ := filepath.Glob(t.service() + ".d/*.conf") // The pattern is valid.
	for _, file := range dropIns {
		dropIn, _ := os.ReadFile(file) // systemd skips an unreadable one, too.
		text += hooks().ReplaceAllString(string(dropIn), "") + "\n"
	}
	return text + "[Service]\nRestart=no\nStandardOutput=journal\nStandardError=journal\nSyslogIdentifier=" + name + "\n"
}

// printJournal prints the output of a trial, and the errors that systemd has logged about it.
func (t Timer) printJournal(ctx context.Context, out io.Writer, name string) {
	_ = t.Run(ctx, "journalctl", "--sync") // RHEL 7 does not have this flag.
	cmd := exec.CommandContext(ctx, "journalctl", "--quiet", "--no-pager", "--output=cat",
		"SYSLOG_IDENTIFIER="+name, "+", "UNIT="+name+".service", "PRIORITY=3")
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Run(); err != nil {
		fmt.Fprintf(out, "warning: cannot show the output of the trial: journalctl: %v\n", err)
	}
}
