package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"certbook/playbooks/launch"
	"certbook/schema/advice"
	"certbook/schema/display"
)

func repairCommand(std streams) *cobra.Command {
	var docs documents
	opt := options{output: "text"}
	cmd := &cobra.Command{
		Use:        "repair",
		SuggestFor: []string{"fix", "recover", "heal", "doctor"},
		Short:      "Find out what is wrong with the certificates, and repair it",
		Long: `Says what is wrong, shows the steps that lead to a healthy cluster, and asks
once. Then it runs the shipped playbooks that are needed, with backups and audit
logs, and checks again after each. At the end it updates your own kubeconfig;
under sudo, that is not root's. On a healthy cluster it changes nothing.

Without -i it repairs the master on which it runs. Workers are repaired if the
inventory lists them. Overlays and variables are those of 'certbook run'.

It never drops a key, adopts an unknown host, or changes the settings of the
kubelet or the machine. If such a step is needed, it says what you have to do,
and stops. Run it again after that, or after an interruption.

If a master cannot be reached, it asks whether to go on without it. With --yes,
leave that master out with --limit '!NAME'.

The exit code is 0 only if 'certbook check' finds nothing afterwards. It is 3 or
4 if you have to do something, and that of the run if a run has failed.`,
		Example: `  sudo certbook repair
  certbook repair -i m1,m2,m3
  certbook repair -i inventory.yaml --yes --limit '!m3'`,
		Args: onlyFlags,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := opt.check(); err != nil {
				return err
			}
			r := repair{job: newJob(std, docs, opt), command: sameHosts(cmd.Flags())}
			if err := r.load(cmd.Context()); err != nil {
				return err
			}
			return r.run(cmd.Context())
		},
	}
	docs.flags(cmd.Flags())
	opt.changeFlags(cmd.Flags())
	return cmd
}

// load reads the documents as those of a renewal. Every run of the repair takes its settings from that.
func (r *repair) load(ctx context.Context) (err error) {
	r.cluster = launch.New(r.settings)
	if r.Job, err = r.cluster.Load(ctx, advice.Renew); err != nil {
		return err
	}
	if _, err := r.Compile(); err != nil {
		return err
	}
	inherited := r.Scope().SettingsFor(advice.Run(advice.Renew)).Set
	for _, assignment := range r.settings.Set {
		name, _, _ := strings.Cut(assignment, "=")
		if !slices.Contains(inherited, assignment) && name != "ignore_window" {
			return usageError{display.Errorf("--set %s: a repair finds out itself what each run has to do; to decide that yourself, use 'certbook run'", name)}
		}
	}
	return nil
}
