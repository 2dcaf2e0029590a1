package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"certbook/playbooks/launch"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// inventories is the flag -i.
type inventories struct{ docs *launch.Documents }

func (v inventories) Type() string             { return "string" }
func (v inventories) String() string           { return strings.Join(v.GetSlice(), " ") }
func (v inventories) GetSlice() []string       { return v.docs.Inventories() }
func (v inventories) Set(name string) error    { return v.Append(name) }
func (v inventories) Append(name string) error { return v.Replace(append(v.GetSlice(), name)) }

func (v inventories) Replace(names []string) error {
	if v.docs.Inventory, v.docs.MoreInventories = "", nil; len(names) > 0 {
		v.docs.Inventory, v.docs.MoreInventories = names[0], names[1:]
	}
	return nil
}

// hostList is a flag with hosts and groups. Repeating it is like a comma.
type hostList struct{ names *string }

func (v hostList) Type() string   { return "string" }
func (v hostList) String() string { return *v.names }

func (v hostList) Set(names string) error {
	if *v.names != "" && names != "" {
		*v.names += ","
	}
	*v.names += names
	return nil
}

// single is a flag that has only one value. The last one applies, with a warning, as a script may
// override what it has given before.
type single struct {
	pflag.Value
	flag     *pflag.Flag
	warnings io.Writer
	last     string
}

// neverOverridden are the flags for which a command would seem to have looked at both values.
var neverOverridden = []string{"root", "expect", "kubeconfig"}

func (v *single) Set(value string) error {
	if v.flag.Changed && value != v.last {
		if slices.Contains(neverOverridden, v.flag.Name) {
			return fmt.Errorf("it is already %q, and takes only one value", v.last)
		}
		fmt.Fprintf(v.warnings, "warning: --%s takes only one value; using %q, not %q\n", v.flag.Name, value, v.last)
	}
	v.last = value
	return v.Value.Set(value)
}

// watchRepeats makes sure that no flag of a command or those below it drops a value without a word.
func watchRepeats(cmd *cobra.Command, warnings io.Writer) {
	watch := func(f *pflag.Flag) {
		switch f.Value.(type) {
		case pflag.SliceValue, hostList, *single:
		default:
			if f.NoOptDefVal == "" {
				f.Value = &single{Value: f.Value, flag: f, warnings: warnings}
			}
		}
	}
	cmd.Flags().VisitAll(watch)
	cmd.PersistentFlags().VisitAll(watch)
	for _, below := range cmd.Commands() {
		watchRepeats(below, warnings)
	}
}
