// Command lab runs a real kubeadm cluster on this machine for testing Certbook. Without
// arguments it prints its usage.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"time"

	"certbook/lab/cluster"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "lab:", err)
		os.Exit(1)
	}
}

const dir = ".lab"

const usage = `usage: go run ./lab COMMAND

  up [FLAGS]                     create the lab, unless it is running
      --masters 1|3  --worker  --life  --version V  --external-etcd  --systemd-etcd
      --systemd-components  --external-ca  --aged  --expire DURATION
  reset                          restore the state after up
  down                           remove the lab
  expire [DURATION] [HOST...]    issue certificates that expire after DURATION; default -1m: expired
  expire-etcd DURATION [CA]      the same for all certificates of --external-etcd or --systemd-etcd, and for the latter's CA
  restart [HOST...]              restart kubelets and pods at once, like a power failure
  fault NAME HOST                inject a fault; without arguments, list all faults
  kubectl ARG...                 run kubectl through the load balancer
  exec HOST COMMAND...           run a command on a node

Without hosts, expire and restart act on the masters and on an external etcd.
State, logs, keys and an inventory for Certbook are in the directory .lab.
`

var commands = []string{"up", "reset", "down", "expire", "expire-etcd", "restart", "fault", "kubectl", "exec"}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 || slices.Contains([]string{"help", "-h", "--help"}, args[0]) {
		fmt.Print(usage)
		return nil
	}
	if !slices.Contains(commands, args[0]) {
		return fmt.Errorf("unknown command %q; want one of %q", args[0], commands)
	}
	var opt cluster.Options
	if text, err := os.ReadFile(dir + "/lab.json"); err == nil && args[0] != "up" {
		if err := json.Unmarshal(text, &opt); err != nil {
			return err
		}
	}
	var expire time.Duration
	if args[0] == "up" {
		rest, err := parseUp(args[1:], &opt, &expire)
		if errors.Is(err, flag.ErrHelp) {
			return nil // the flags were printed
		}
		if err != nil {
			return err
		}
		args = append(args[:1], rest...)
	}
	if slices.Contains([]string{"up", "reset", "down"}, args[0]) && len(args) > 1 {
		return fmt.Errorf("%s: unexpected arguments %q; nothing was done", args[0], args[1:])
	}
	l, err := cluster.Open(dir, opt, os.Stderr)
	if err != nil {
		return err
	}
	switch args[0] {
	case "up":
		err := l.Up(ctx)
		if err == nil && expire != 0 {
			err = l.ExpireAll(ctx, expire)
		}
		return err
	case "down":
		return l.Down(ctx)
	case "reset":
		return l.Reset(ctx)
	}
	if err := l.Connect(ctx); err != nil {
		return err
	}
	return runOn(ctx, l, args[0], args[1:])
}

// parseUp reads the flags of the command up, and returns what follows them.
func parseUp(args []string, opt *cluster.Options, expire *time.Duration) ([]string, error) {
	f := flag.NewFlagSet("lab up", flag.ContinueOnError)
	f.IntVar(&opt.Masters, "masters", 3, "1 or 3")
	f.BoolVar(&opt.Worker, "worker", false, "add a worker node")
	f.BoolVar(&opt.Life, "life", false, "add a worker, kube-proxy, a pod that uses the API, and an aggregated API")
	f.StringVar(&opt.Version, "version", cluster.Versions()[0], fmt.Sprintf("version of Kubernetes, one of %q", cluster.Versions()))
	f.BoolVar(&opt.ExternalEtcd, "external-etcd", false, "run etcd on three nodes of its own")
	f.BoolVar(&opt.SystemdEtcd, "systemd-etcd", false, "run etcd as a systemd unit, as Kubespray and KubeKey do")
	f.BoolVar(&opt.SystemdComponents, "systemd-components", false, "run the API servers and schedulers as systemd units")
	f.DurationVar(expire, "expire", 0, "issue certificates for the masters and an external etcd that expire after this time; -1m: expired")
	f.BoolVar(&opt.Aged, "aged", false, "like a cluster after years of use: unusual files, old objects, expired serving certificates of kubelets")
	f.BoolVar(&opt.ExternalCA, "external-ca", false, "remove the CAs' keys from the masters")
	err := f.Parse(args)
	return f.Args(), err
}

// runOn runs a command that needs a running lab.
func runOn(ctx context.Context, l *cluster.Lab, command string, args []string) error {
	switch command {
	case "expire":
		validity := -time.Minute
		if len(args) > 0 {
			var err error
			if validity, err = time.ParseDuration(args[0]); err != nil {
				return fmt.Errorf("expire: want a duration like 3m or -1m: %w", err)
			}
		}
		if len(args) < 2 {
			return l.ExpireAll(ctx, validity)
		}
		nodes, err := l.Select(args[1:]...)
		if err != nil {
			return err
		}
		return l.Expire(ctx, validity, nodes...)
	case "expire-etcd":
		return expireEtcd(ctx, l, args)
	case "restart":
		nodes, err := l.Select(args...)
		if err != nil {
			return err
		}
		return l.RestartAll(ctx, nodes...)
	case "fault":
		if len(args) != 2 {
			return fmt.Errorf("fault: want a name and a host; known faults: %q", slices.Sorted(maps.Keys(cluster.Faults())))
		}
		nodes, err := l.Select(args[1])
		if err != nil {
			return err
		}
		return l.Fault(ctx, args[0], nodes[0])
	case "kubectl":
		out, err := l.Kubectl(ctx, args...)
		fmt.Print(out)
		return err
	default: // exec
		if len(args) < 2 {
			return errors.New("exec: want a host and a command")
		}
		nodes, err := l.Select(args[0])
		if err != nil {
			return err
		}
		out, err := l.Run(ctx, nodes[0], args[1:]...)
		fmt.Print(out)
		return err
	}
}

// expireEtcd runs the command expire-etcd.
func expireEtcd(ctx context.Context, l *cluster.Lab, args []string) (err error) {
	var validity [2]time.Duration // of the certificates, and of the CA
	if len(args) == 0 || len(args) > len(validity) || !l.SystemdEtcd && !l.ExternalEtcd {
		return errors.New("expire-etcd: want one or two durations, and a lab with --external-etcd or --systemd-etcd")
	}
	if len(args) == 2 && !l.SystemdEtcd {
		return errors.New("expire-etcd: a duration for the CA needs a lab with --systemd-etcd")
	}
	for i, arg := range args {
		if validity[i], err = time.ParseDuration(arg); err != nil {
			return fmt.Errorf("expire-etcd: want a duration like 3m or -1m: %w", err)
		}
	}
	if len(args) == 1 {
		return l.ExpireEtcd(ctx, validity[0])
	}
	return l.ExpireEtcdUnits(ctx, validity[0], validity[1])
}
