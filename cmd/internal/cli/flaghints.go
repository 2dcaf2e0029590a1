package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"certbook/schema/display"
)

// ansibleFlags are flags of ansible-playbook, and what to use in commands that have the flag ours.
var ansibleFlags = []struct{ names, ours, hint string }{
	{"e extra-vars", "vars", "use --set NAME=VALUE, or --vars FILE"},
	{"C check dry-run D diff list-tasks", "set", "'certbook plan' shows what a run would change"},
	{"t tags skip-tags", "set", "there are no tags; --set 'names=[apiserver]' renews only that certificate, and an overlay turns steps off"},
	{"start-at-task", "set", "'certbook resume' continues a run"},
	{"syntax-check", "set", "'certbook lint' finds errors"},
	{"list-hosts", "limit", "'certbook inventory FILE' prints the hosts"},
	{"u user private-key key-file", "ssh-config", "the user and the key come from the inventory, its ansible.cfg, or ~/.ssh/config"},
	{"b become", "ssh-config", "sudo is used whenever the login user is not root"},
	{"ask-become-pass", "ask-sudo-pass", "use --ask-sudo-pass"},
}

// flagError adds what to do to an error in the flags of a command.
func flagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		for _, f := range ansibleFlags {
			if slices.Contains(strings.Fields(f.names), unknown.GetSpecifiedName()) && cmd.Flags().Lookup(f.ours) != nil {
				return usageError{fmt.Errorf("%w; %s", err, f.hint)}
			}
		}
	}
	return usageError{display.Errorf("%w; see '%s --help'", err, cmd.CommandPath())}
}
