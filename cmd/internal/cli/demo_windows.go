package cli

import "github.com/spf13/cobra"

// demoCommands returns nothing: the masters of the demo are processes of this machine.
func demoCommands(streams) []*cobra.Command { return nil }
