package main

import (
	"context"

	"certbook/playbooks/launch"

	"github.com/spf13/pflag"
)

// documents are the flags for what to run, and on which hosts.
type documents struct{ launch.Documents }

func (o *documents) flags(f *pflag.FlagSet) {
	f.StringArrayVarP(&o.Overlays, "overlay", "f", nil, "overlay `file`; can be repeated, the last one wins")
	f.StringArrayVar(&o.Set, "set", nil, "set a variable: `NAME=VALUE`, with VALUE in YAML; can be repeated")
	o.hostFlags(f)
}

// hostFlags adds the flags that select hosts.
func (o *documents) hostFlags(f *pflag.FlagSet) {
	f.StringVarP(&o.Inventory, "inventory", "i", "", "inventory `file` of Certbook, Ansible, KubeKey or KubeOne; - for standard input; or a list of hosts, such as m1,ops@10.0.0.2:2222 (default: only this machine)")
	f.StringVarP(&o.Limit, "limit", "l", "", "use only these `hosts` or groups: NAME[,NAME...], or !NAME to exclude one; checks that concern all hosts still read from the others")
	f.StringArrayVar(&o.Identities, "age-identity", nil, "`file` with a key to decrypt the inventory's secrets, from age-keygen or an SSH private key; can be repeated (default $CERTBOOK_AGE_IDENTITY)")
	f.StringVar(&o.Root, "root", "/", "use `directory` as the root directory of this machine, for tests and sandboxes; not with an inventory")
}

// hosts returns the cluster and its selected hosts, for commands that run no playbook.
func (o *documents) hosts(ctx context.Context, std streams, conn connection) (*launch.Cluster, []string, error) {
	if err := conn.check(); err != nil {
		return nil, nil, err
	}
	cluster := launch.New(newJob(std, *o, options{conn: conn}).settings)
	names, err := cluster.Hosts(ctx)
	return cluster, names, err
}

// examined returns the cluster for commands that only look for errors in documents.
func (o *documents) examined(std streams) *launch.Cluster {
	settings := newJob(std, *o, options{}).settings
	settings.Lint = true
	return launch.New(settings)
}
