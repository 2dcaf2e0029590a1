// This program runs a playbook on a directory, and prints the findings: as_master ROOT PLAYBOOK.
//
// The command line never asks the cluster from a host that is only a directory. Here the host claims to be a
// whole machine, so that the actions do. The program compiles with each release since 0.3.0.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"certbook/actions"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/schema"
)

type wholeMachine struct{ *host.Host }

func (m wholeMachine) Path(name string) string {
	if name == "/" {
		return name
	}
	return m.Host.Path(name)
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func main() {
	root, playbook := os.Args[1], os.Args[2]
	const inventory = "version: 1\nhosts: {m1: {}}\ngroups: {masters: {hosts: [m1]}}"
	plan := must(engine.Compiler{
		Registry:  actions.Registry(actions.Context{Now: time.Now}),
		Playbook:  must(schema.ParsePlaybook(must(schema.ReadSource(playbook)))),
		Inventory: must(schema.ParseInventory(&schema.Source{Name: "inventory", Data: []byte(inventory)})),
		Run:       engine.RunInfo{ID: fmt.Sprint("run-", os.Getpid()), Started: time.Now().UTC()},
	}.Compile())
	runner := engine.Runner{
		Dial: func(ctx context.Context, _ string) (engine.Machine, error) {
			h, err := host.Local(ctx, host.LocalOptions{Root: root})
			return wholeMachine{h}, err
		},
		Emit: func(engine.Event) error { return nil },
		Now:  time.Now,
	}
	report := runner.Run(context.Background(), plan, engine.Origin{})
	if report.Err != nil {
		log.Fatal(report.Err)
	}
	for _, finding := range report.Hosts["m1"].Findings {
		fmt.Println(finding.What)
	}
}
