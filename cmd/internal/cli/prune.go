package cli

import "github.com/spf13/cobra"

func pruneCommand(std streams) *cobra.Command {
	var docs documents
	var opt options
	var plan bool
	cmd := &cobra.Command{
		Use:   "prune",
		Short: "Remove old backups and replaced files, which hold private keys",
		Long: `Removes old files that runs keep on the hosts in /var/backups/certbook and
/var/lib/certbook/replaced, and old versions of fetched files. It keeps those of
the newest ten runs and of the last renewal, unless they are older than 90 days.
A run whose files were removed cannot be rolled back.

Whatever their age, it also removes the keys that a rotation has dropped from
these directories. It never removes the last copy of a trusted CA key.

prune runs the built-in playbook of that name, and writes a log like any other
run.`,
		Example: `  certbook prune --plan -i inventory.yaml
  certbook prune -i inventory.yaml --set keep_backups=3 --set keep_for=30d`,
		Args: arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if plan {
				return showPlan(cmd.Context(), std, docs, opt, "prune", false, sameWork(cmd.Flags(), "prune"))
			}
			return runPlaybook(cmd.Context(), std, docs, opt, "prune")
		},
	}
	docs.flags(cmd.Flags())
	opt.runFlags(cmd.Flags())
	cmd.Flags().BoolVar(&plan, "plan", false, "show what would be removed, without removing it")
	return cmd
}
