package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"certbook/engine/audit"
	"certbook/playbooks/launch"
	"certbook/schema/display"

	"github.com/spf13/pflag"
)

// sandboxEnv is the environment variable with the directory in which an inventory may set root
// directories for its hosts.
const sandboxEnv = "CERTBOOK_SANDBOX"

// connection are the flags for connecting to hosts.
type connection struct {
	launch.Connection
	askSudo      bool
	sudoPassword string // path of the file
	password     string // read from that file
}

func (o *connection) flags(f *pflag.FlagSet) {
	f.BoolVar(&o.AcceptNew, "accept-new", false, "trust unknown hosts and record their keys; a changed key is always refused")
	f.BoolVarP(&o.askSudo, "ask-sudo-pass", "K", false, "ask for the sudo password, once for all hosts")
	f.StringVar(&o.sudoPassword, "sudo-password-file", "", "`file` whose first line is the sudo password")
	f.StringVar(&o.SSHConfig, "ssh-config", "", "SSH configuration `file`, or none to use no file (default ~/.ssh/config and /etc/ssh/ssh_config)")
	f.IntVar(&o.Forks, "forks", 10, "`number` of hosts to work on in parallel, where a play allows it")
}

// check returns an error for invalid values of flags, and reads the sudo password file.
func (o *connection) check() error {
	if o.Forks < 1 {
		return usageError{display.Errorf("--forks %d: must be at least 1", o.Forks)}
	}
	if o.sudoPassword == "" {
		return nil
	}
	data, err := audit.ReadPrivate(o.sudoPassword)
	if err != nil {
		return usageError{fmt.Errorf("--sudo-password-file: %w", err)}
	}
	line, _, _ := strings.Cut(string(data), "\n")
	o.password = strings.TrimSuffix(line, "\r")
	return nil
}

// settings returns the flags for package launch.
func (o connection) settings(p *prompter) launch.Connection {
	o.Sandbox = os.Getenv(sandboxEnv)
	switch {
	case o.sudoPassword != "":
		o.SudoFlags = []string{"--sudo-password-file", o.sudoPassword}
		o.SudoPassword = func(context.Context) (string, error) { return o.password, nil }
	case o.askSudo:
		o.SudoFlags = []string{"-K"}
		o.SudoPassword = func(ctx context.Context) (string, error) {
			return p.Password(ctx, "sudo password", errors.New("--ask-sudo-pass: no terminal to ask for the password; use --sudo-password-file"))
		}
	}
	return o.Connection
}
