package cluster

import (
	"context"
	"fmt"
	"os"
	"strings"

	"certbook/lab/binaries"
)

// Upgrade takes a disposable lab of the version UpgradableVersion to the usual version, as the manual of kubeadm
// says: 'kubeadm upgrade apply' on the first master, 'kubeadm upgrade node' on the others, and then the kubelets.
func (l *Lab) Upgrade(ctx context.Context) error {
	if l.Version != UpgradableVersion || !l.Disposable {
		return fmt.Errorf("only a disposable lab of version %s can be upgraded", UpgradableVersion)
	}
	if err := os.RemoveAll(l.Path("lab.json")); err != nil { // The lab will no longer be what that file says.
		return err
	}
	l.Version = binaries.UsualKubernetes
	next, err := l.prepare(ctx)
	if err != nil {
		return err
	}
	if err := each(l.members(), func(n Node) error { return l.deliver(ctx, n, next) }); err != nil {
		return err
	}
	for i, n := range l.members() {
		argv := []string{"/usr/local/bin/kubeadm", "upgrade", "node"}
		if i == 0 {
			argv = []string{"/usr/local/bin/kubeadm", "upgrade", "apply", "v" + l.Version, "--yes"}
		}
		// As in join, the preflight would pull images.
		if _, err := l.Run(ctx, n, append(argv, "--skip-phases=preflight")...); err != nil {
			return fmt.Errorf("%s: %w", n.Host, err)
		}
		if err := l.await(ctx, patience, l.Healthy); err != nil {
			return err
		}
		l.say("%s: kubeadm upgrade", n.Host)
	}
	// A kubelet of the next version replaces all static pods. The old ones must be gone before that,
	// or they would answer for the new ones, and the cluster would seem ready too early.
	if err := l.Halt(ctx, l.members()...); err != nil {
		return err
	}
	err = each(l.members(), func(n Node) error {
		_, err := l.Shell(ctx, n, nextKubeletScript)
		return err
	})
	if err != nil {
		return err
	}
	return l.ready(ctx)
}

// deliver gives a node the images, the kubeadm and the kubelet of another version.
func (l *Lab) deliver(ctx context.Context, n Node, next made) error {
	send := func(file string, argv ...string) error {
		f, err := os.Open(file)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = l.Pipe(ctx, n, f, argv...)
		return err
	}
	for _, name := range []string{"kubeadm", "kubelet"} {
		file, err := find(next.programs, name)
		if err != nil {
			return err
		}
		if err := send(file, "sh", "-ec", installProgramScript, "sh", name); err != nil {
			return err
		}
	}
	return send(next.archive, append(l.release().runtime().load, "-")...)
}

// ReplaceMaster removes a master other than the first from the cluster, and lets its machine join as a new one.
// That gets the CAs from the first master through the API, and verifies the API by the hash of the present CA.
func (l *Lab) ReplaceMaster(ctx context.Context, n Node) error {
	first := l.Nodes[0]
	if _, err := l.Run(ctx, n, "kubeadm", "reset", "--force", "--cri-socket", l.release().runtime().socket); err != nil {
		return err
	}
	err := l.await(ctx, patience, func(ctx context.Context) error { // The load balancer has yet to miss that master.
		_, err := l.Kubectl(ctx, "delete", "node", n.Name, "--ignore-not-found")
		return err
	})
	if err != nil {
		return err
	}
	if _, err := l.Run(ctx, first, "kubeadm", "init", "phase", "upload-certs", "--upload-certs", "--config", "/etc/lab/kubeadm-"+first.Host+".yaml"); err != nil {
		return err
	}
	command, err := l.Run(ctx, first, "kubeadm", "token", "create", "--print-join-command")
	if err != nil {
		return err
	}
	_, hash, found := strings.Cut(command, "--discovery-token-ca-cert-hash ")
	if !found {
		return fmt.Errorf("kubeadm has printed no hash of the CA: %s", command)
	}
	config := strings.Replace(l.joinConfig(n), "unsafeSkipCAVerification: true", fmt.Sprintf("caCertHashes: [%q]", strings.TrimSpace(hash)), 1)
	if _, err := l.Pipe(ctx, n, strings.NewReader(config), "tee", "/run/join.yaml"); err != nil {
		return err
	}
	if _, err := l.Run(ctx, n, "kubeadm", "join", "--config", "/run/join.yaml", "--skip-phases=preflight"); err != nil {
		return err
	}
	l.say("%s: joined again", n.Host)
	return l.ready(ctx)
}
