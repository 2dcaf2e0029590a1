package main

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/playbooks"
	"certbook/playbooks/launch"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"
)

func lintCommand(std streams) *cobra.Command {
	var docs documents
	cmd := &cobra.Command{
		Use:        "lint [FLEET] [PLAYBOOK...]",
		SuggestFor: []string{"validate", "verify"},
		Short:      "Find errors in playbooks, overlays and inventories",
		Long: `Checks each playbook together with the overlays and the inventory, and prints
every error with its file, line and column. It connects to no host. The exit
code is 2 if there are errors.

An overlay given as PLAYBOOK is checked with the shipped playbook that it
changes. After the file of a fleet, the playbooks (default: renew) are checked
with all its clusters.

Without PLAYBOOK it checks renew if there are overlays; otherwise every shipped
playbook whose groups are in the inventory.

The inventory's secrets are decrypted only with --age-identity. Without it, lint
lists the variables that they must contain.`,
		ValidArgsFunction: completePlaybooks,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && isFleet(args[0]) {
				// Each cluster leaves garbage and little else, so the collector would run all the time.
				defer debug.SetGCPercent(debug.SetGCPercent(300))
				return lintFleets(cmd.Context(), std, docs, args)
			}
			cluster := docs.examined(std)
			if len(args) == 0 {
				args = playbooksFor(cmd.Context(), cluster)
				if len(docs.Overlays) > 0 { // an overlay is for one playbook, usually this one
					args = []string{"renew"}
				}
			}
			var errs *multierror.Error
			seen := map[string]bool{} // every playbook meets the mistakes of the inventory
			for _, name := range args {
				if err := lint(cmd.Context(), std, cluster, name); err != nil {
					for _, mistake := range mistakesIn(err) {
						if text := mistake.Error(); !seen[text] {
							seen[text], errs = true, multierror.Append(errs, mistake)
						}
					}
					continue
				}
				fmt.Fprintf(std.out, "%s: ok\n", name)
			}
			if errs == nil {
				return nil
			}
			errs.ErrorFormat = display.Errors
			return usageError{errs}
		},
	}
	docs.flags(cmd.Flags())
	return cmd
}

// mistakesIn returns the single errors of which err consists.
func mistakesIn(err error) []error {
	all, ok := errors.AsType[*multierror.Error](err)
	if !ok || all.Error() != err.Error() {
		return []error{err}
	}
	var list []error
	for _, err := range all.Errors {
		list = append(list, mistakesIn(err)...)
	}
	return list
}

// playbooksFor returns the shipped playbooks whose groups have hosts in the inventory: not everyone
// has workers or an external etcd.
func playbooksFor(ctx context.Context, cluster *launch.Cluster) []string {
	inventory, err := cluster.Inventory(ctx)
	if err != nil {
		return playbooks.Names() // lint reports the error
	}
	return slices.DeleteFunc(playbooks.Names(), func(name string) bool {
		book, err := launch.ReadPlaybook(name)
		return err == nil && slices.ContainsFunc(book.Plays, func(p schema.Play) bool {
			return !p.MayBeEmpty && slices.ContainsFunc(p.Hosts, func(h schema.Text) bool {
				members, _ := inventory.Members(h.Value)
				return len(members) == 0 && h.Value != "masters" // every inventory must have this group
			})
		})
	})
}

// changedBy returns the shipped playbook that an overlay changes: renew, unless that lacks a step
// or play which another one has.
func changedBy(overlay *schema.Overlay) string {
	for _, name := range append([]string{"renew", "external-etcd", "kubelets", "recover"}, playbooks.Names()...) { // extend-ca has steps of all these
		if book, err := launch.ReadPlaybook(name); err == nil {
			if _, err := book.With(overlay); err == nil {
				return name
			}
		}
	}
	return "renew"
}

// lint compiles one playbook. An overlay is checked with the playbook that it changes.
func lint(ctx context.Context, std streams, cluster *launch.Cluster, name string) error {
	var overlays []string
	if _, err := launch.ReadPlaybook(name); err != nil {
		if overlay, err := launch.ReadOverlay(name); err == nil {
			overlays = []string{name}
			if name = changedBy(overlay); name != "renew" {
				fmt.Fprintf(std.err, "%s is for the playbook %s\n", overlay.Source.Name, name)
			}
		}
	}
	l, err := cluster.Load(ctx, name, overlays...)
	if err != nil {
		return err
	}
	plan, err := l.Compile()
	if err != nil {
		return err
	}
	for _, unread := range plan.Unused {
		fmt.Fprintln(std.err, unread)
	}
	if inv, err := cluster.Inventory(ctx); err == nil && inv.SecretsUnopened() {
		reportUnopened(std, name, inv, plan)
	}
	return nil
}

// reportUnopened says that the inventory's secrets were not decrypted, and which variables
// they must contain.
func reportUnopened(std streams, name string, inv *schema.Inventory, plan *engine.Plan) {
	needs := "this playbook needs no variables from it"
	if len(plan.AssumedSecret) > 0 {
		needs = "it must contain the variables " + strings.Join(plan.AssumedSecret, ", ")
	}
	fmt.Fprintf(std.err, "%s: %s was not decrypted, as --age-identity was not given; %s\n", name, inv.Sealed.Name, needs)
}
