package main

import "github.com/spf13/cobra"

func fleetCommand(std streams) *cobra.Command {
	cmd := &cobra.Command{Use: "fleet", Hidden: true}
	cmd.AddCommand(fleetTaskCommand(std))
	return cmd
}
