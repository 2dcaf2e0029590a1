// Command certbook renews the certificates of kubeadm control planes. It runs
// a playbook on this machine or, over SSH, on the masters of an inventory.
//
// The commands are in the package cmd/internal/cli.
package main

import (
	"os"

	"certbook/cmd/internal/cli"
)

// buildVersion replaces the number for those who package Certbook under a version of their own. The linker
// sets it: -X main.buildVersion=1.2.3.
var buildVersion string

func main() { os.Exit(cli.Main(buildVersion)) }
