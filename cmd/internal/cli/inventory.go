package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"certbook/engine/report"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/spf13/cobra"
	"gopkg.in/yaml.v3"
)

func inventoryCommand(std streams) *cobra.Command {
	var docs documents
	var output string
	cmd := &cobra.Command{
		Use:   "inventory FILE",
		Short: "Print an inventory in Certbook's format",
		Long: `Reads a Certbook, Ansible, KubeKey or KubeOne inventory, just as the -i flag
does, and prints it in Certbook's format. It connects to no host.

FILE can also be an Ansible inventory directory, - for standard input, or a
comma-separated list of hosts. Passwords are left out, with a warning.`,
		Example: `  certbook inventory inventory/prod/hosts.yaml
  certbook inventory hosts.ini -l masters > inventory.yaml
  ansible-inventory -i aws_ec2.yml --list | certbook inventory -`,
		Args: func(cmd *cobra.Command, args []string) error {
			if docs.Inventory != "" {
				return arguments(0, 0)(cmd, args)
			}
			return arguments(1, 1)(cmd, args)
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if err := checkOutput(output, inventoryFormats); err != nil {
				return err
			}
			docs.Inventory = cmp.Or(docs.Inventory, strings.Join(args, ""))
			return printInventory(std, docs, output)
		},
	}
	cmd.Flags().VarP(inventories{&docs.Documents}, "inventory", "i", "inventory `file`, in place of FILE; can be repeated")
	cmd.Flags().VarP(hostList{&docs.Limit}, "limit", "l", "print only these `hosts` or groups: NAME[,NAME...], or !NAME to exclude one")
	outputFlag(cmd.Flags(), &output, inventoryFormats)
	docs.roleFlags(cmd.Flags())
	return cmd
}

func printInventory(std streams, docs documents, output string) error {
	inv, err := docs.readSelected(std, false)
	if err != nil {
		return err
	}
	text, err := inv.YAML()
	if err != nil {
		return err
	}
	if output == "json" {
		var doc any
		if err := yaml.Unmarshal(text, &doc); err != nil {
			return err
		}
		return report.WriteJSON(std.out, doc, "  ")
	}
	fmt.Fprint(std.out, schemaLine(".", schema.KindInventory))
	return writeVisible(std.out, text)
}

// readSelected returns the inventory with only the hosts that --limit selects. It prints what
// Certbook does not use, such as passwords.
func (o *documents) readSelected(std streams, forInit bool) (*schema.Inventory, error) {
	o.Stdin = std.in
	inv, err := o.ReadInventory()
	if err != nil {
		return nil, usageError{err}
	}
	var diagnostics schema.Diagnostics
	names := inv.Select(o.Selection(), &diagnostics)
	if forInit && o.Limit == "" {
		names = mastersAndEtcd(std, inv, &diagnostics)
	}
	if unsupported := unsupportedHosts(inv, names); o.Limit == "" && len(unsupported) < len(names) {
		reportUnsupported(std, inv, unsupported)
		names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(unsupported, name) })
	}
	for _, name := range names {
		refused := inv.Hosts[name].Refused
		diagnostics.Append(&refused)
	}
	diagnostics.Append(&inv.OverlayErrors)
	if !diagnostics.OnlyMinor() {
		return nil, usageError{diagnostics.Err()}
	}
	diagnostics.Append(&inv.Notes)
	diagnostics.Append(&inv.Remarks)
	only := inv.Only(names)
	if o.Limit != "" { // It may choose one of several clusters.
		only.Overlays = inv.OverlaysFor(names)
	}
	if inv.Secrets.Value != "" && len(only.Hosts)+len(only.Groups) < len(inv.Hosts)+len(inv.Groups) && forInit {
		diagnostics.Add(inv.Secrets.Pos, "the secrets are left out, as they may name other hosts or groups; give the new inventory its own")
		only.Secrets = schema.Text{}
	}
	for _, line := range slices.Concat(diagnostics.Lines(), inv.AboutRole("masters"), only.AboutRole("workers"), only.AboutRole("etcd")) {
		fmt.Fprintln(std.err, display.Text(line))
	}
	return only, nil
}

// unsupportedHosts returns those of some hosts that Certbook cannot work on, such as Windows machines. Masters and
// members of etcd are never among them, because nothing works without these.
func unsupportedHosts(inv *schema.Inventory, names []string) []string {
	masters, _ := inv.Members("masters")
	members, _ := inv.Members("etcd")
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		refused := inv.Hosts[name].Refused
		return refused.OnlyMinor() || slices.Contains(masters, name) || slices.Contains(members, name)
	})
}

// reportUnsupported says why hosts are left out.
func reportUnsupported(std streams, inv *schema.Inventory, names []string) {
	for _, name := range names {
		refused := inv.Hosts[name].Refused
		fmt.Fprintln(std.err, display.Text(name+" is left out: "+refused.Lines()[0]))
	}
}
