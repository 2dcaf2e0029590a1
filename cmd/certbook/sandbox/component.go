package sandbox

import (
	"context"
	"io"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"certbook/actions/kube"
)

// component serves what the manifest's flags say until SIGTERM, or until standard input is
// closed, which means that the demo has ended. Certificates that it creates at startup are
// as old as if it had run since then.
func component(root, manifest string, since time.Time, stdin io.Reader) error {
	data, err := os.ReadFile(manifest)
	if err != nil {
		return err
	}
	m, err := kube.ParseManifest(manifest, data)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	gone := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, stdin) // any end of it is the end
		close(gone)
	}()
	failed := make(chan error, 4)
	for _, s := range servers(root, m, since) {
		go func() { failed <- s.serve() }()
	}
	select {
	case err = <-failed:
	case <-ctx.Done():
	case <-gone:
	}
	return err
}

// servers returns the ports of a component, and reads the files that the real one reads only at
// startup. A real component exits if such a file is unusable. This one stays and is unhealthy, so
// that it is not restarted in a loop.
func servers(root string, m kube.Manifest, since time.Time) []server {
	file := func(flag string) string { return below(root, m.Args.Value(flag)) }
	securePort := net.JoinHostPort("127.0.0.1", m.Args.Value("secure-port"))
	switch m.Component {
	case kube.Etcd:
		return etcdServers(root, m)
	case kube.APIServer:
		return []server{apiServer(root, m, securePort, since)}
	case kube.ControllerManager, kube.Scheduler:
		client, err := readKubeconfig(root, file("kubeconfig"))
		health := func(ctx context.Context) error {
			if err != nil {
				return err
			}
			return client.checkAccepted(ctx)
		}
		return []server{{address: securePort, certificate: inMemory("localhost", since, 365), handler: healthHandler(health)}}
	}
	alwaysHealthy := func(context.Context) error { return nil }
	return []server{{address: securePort, certificate: inMemory("localhost", since, 365), handler: healthHandler(alwaysHealthy)}}
}
