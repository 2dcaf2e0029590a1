package cluster

import (
	"context"
	"os"
	"path/filepath"
	"strings"
)

const pki = "/etc/kubernetes/pki/"

// Carry copies files from one node to another.
func (l *Lab) Carry(ctx context.Context, from, to Node, files ...string) error {
	for _, file := range files {
		text, err := l.Run(ctx, from, "cat", file)
		if err != nil {
			return err
		}
		if err := l.put(ctx, to, file, text); err != nil {
			return err
		}
	}
	return nil
}

// put writes a file on a node that only root can read.
func (l *Lab) put(ctx context.Context, n Node, file, text string) error {
	_, err := l.Pipe(ctx, n, strings.NewReader(text), "sh", "-ec", `mkdir -p "${1%/*}"; umask 077; cat >"$1"`, "sh", file)
	return err
}

// externalCA removes the CAs' keys from the masters. They remain in the lab's
// directory, which acts as the CA.
func (l *Lab) externalCA(ctx context.Context) error {
	if !l.ExternalCA {
		return nil
	}
	for _, ca := range []string{"ca", "front-proxy-ca", "etcd/ca"} {
		for _, suffix := range []string{".crt", ".key"} {
			text, err := l.Run(ctx, l.Nodes[0], "cat", pki+ca+suffix)
			if err != nil {
				return err
			}
			file := l.Path("ca/" + ca + suffix)
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				return err
			}
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				return err
			}
		}
	}
	err := each(l.Nodes, func(n Node) error { // kubeadm would also configure the controller manager without signing
		_, err := l.Shell(ctx, n, noSigningScript)
		return err
	})
	if err == nil {
		err = l.TakeAway(ctx, l.Nodes...)
	}
	if err != nil {
		return err
	}
	l.say("the CAs' keys are away")
	return l.ready(ctx)
}

// TakeAway removes the keys of the CAs from masters. They remain in the lab's
// directory.
func (l *Lab) TakeAway(ctx context.Context, nodes ...Node) error {
	return each(nodes, func(n Node) error {
		_, err := l.Shell(ctx, n, "rm -f "+pki+"ca.key "+pki+"front-proxy-ca.key "+pki+"etcd/ca.key")
		return err
	})
}

// Return copies the keys back to a master, to issue certificates there.
func (l *Lab) Return(ctx context.Context, n Node) error {
	for _, ca := range []string{"ca", "front-proxy-ca", "etcd/ca"} {
		key, err := os.ReadFile(l.Path("ca/" + ca + ".key"))
		if err != nil {
			return err
		}
		if err := l.put(ctx, n, pki+ca+".key", string(key)); err != nil {
			return err
		}
	}
	return nil
}
