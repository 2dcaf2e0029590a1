//go:build unix

package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"certbook/cmd/certbook/sandbox"
	"certbook/engine"
	"certbook/schema/display"
)

// maxDemoFleet limits the clusters of a demo, each of which has a dozen processes.
const maxDemoFleet = 20

// DemoFleet creates sandboxes for n clusters, and the file of their fleet. The later ones expire earlier.
func DemoFleet(dir, program string, n int, validFor time.Duration) (boxes []*sandbox.Sandbox, err error) {
	if entries, err := os.ReadDir(dir); err == nil && len(entries) > 0 {
		return nil, fmt.Errorf("%s is not empty", dir)
	}
	var text strings.Builder
	text.WriteString("# The sandbox of certbook demo: clusters of three root directories on this machine.\nversion: 1\nclusters:\n")
	for i := range n {
		name, env, left := fmt.Sprint("c", i+1), "prod", validFor
		if i == 0 {
			env = "dev"
		}
		if validFor > 0 {
			left -= validFor * time.Duration(i) / time.Duration(n+1)
		}
		box, err := sandbox.New(filepath.Join(dir, name), program, left)
		if err != nil {
			return nil, err
		}
		boxes = append(boxes, box)
		fmt.Fprintf(&text, "- {name: %s, inventory: %[1]s/inventory.yaml, labels: {env: %s}}\n", name, env)
	}
	if n > 1 {
		text.WriteString("waves:\n- {name: canary, selector: {env: dev}, soak: 2s}\n- {name: rest, parallel: 2}\n")
	}
	return boxes, os.WriteFile(filepath.Join(dir, "fleet.yaml"), []byte(text.String()), 0o600)
}

// fleetWalkthrough is walkthrough for a fleet.
func fleetWalkthrough(ctx context.Context, std streams, boxes []*sandbox.Sandbox, program, file, runs string) error {
	var before [][]sandbox.Served
	for _, box := range boxes {
		served, err := box.Served(ctx)
		if err != nil {
			return err
		}
		before = append(before, served)
	}
	for _, s := range []demoStep{
		{"All clusters expire soon, so the exit code is 3.", 3, []string{"fleet", "check", file}},
		{"What would a rollout change?", 0, []string{"fleet", "plan", file}},
		{"Renew the canary, verify it, then renew the others, the earliest expiry first.", 0, []string{"fleet", "run", file, "--yes", "--run-dir", runs}},
		{"All certificates are valid for a year.", 0, []string{"fleet", "check", file}},
	} {
		if err := s.run(ctx, std, program); err != nil {
			return err
		}
	}
	for i, box := range boxes {
		after, err := box.Served(ctx)
		for port := 0; err == nil && port < len(after); port++ {
			if after[port].Serial == before[i][port].Serial {
				err = errors.New("demo: a port still serves the old certificate: " + after[port].Address)
			}
		}
		if err != nil {
			return err
		}
	}
	fmt.Fprintf(std.out, "\nDone: all ports of %s serve new certificates, read without certbook.\nTo type the commands yourself: %s\n",
		display.Count(len(boxes), "cluster"), engine.Command{Argv: []string{os.Args[0], "demo", "--fleet", fmt.Sprint(len(boxes)), "--try"}}.Line())
	return nil
}
