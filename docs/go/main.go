// This program renews the cluster of the inventory that it is given.
package main

import (
	"context"
	"fmt"
	"os"

	"certbook/playbooks/launch"
)

func main() {
	ctx, result := context.Background(), &launch.Result{}
	job, err := launch.New(launch.Options{
		Documents:  launch.Documents{Inventory: os.Args[1]},
		Connection: launch.Connection{Sandbox: os.Getenv("CERTBOOK_SANDBOX")},
		Notices:    os.Stderr,
	}).Load(ctx, "renew")
	if err == nil {
		result, err = job.Run(ctx, launch.Control{})
	}
	if err == nil {
		fmt.Println(result.Report.Run.ID, result.Outcome)
		err = result.Err
	}
	if !result.Outcome.OK() {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
