// Command certbook-fleet rolls a playbook out to clusters that no single controller reaches, through a
// Temporal server. It is a module of its own, so that certbook does not contain Temporal's SDK.
//
// Package fleet has the document, the decisions and the work on one cluster. Here, a workflow asks it
// what is next (workflow.go), and an activity takes each task to the worker of its site (site.go).
package main

import (
	"context"
	"os"
)

func main() { os.Exit(run(context.Background(), os.Args[1:], os.Stdout, os.Stderr)) }
