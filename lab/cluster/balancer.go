package cluster

import (
	"context"
	"os"
	"os/exec"
	"strings"
)

// adminSocket is haproxy's admin socket, in the container of the load balancer.
const adminSocket = "/run/haproxy-admin.sock"

// BalancerAdmin returns a command for this machine that connects its standard input and output to haproxy's
// admin socket. It restarts the load balancer, so that all masters are in it.
func (l *Lab) BalancerAdmin(ctx context.Context) ([]string, error) {
	// A lab that was kept may have been started with another configuration.
	if err := os.WriteFile(l.Path("nodes/haproxy.cfg"), []byte(l.haproxy()), 0o644); err != nil {
		return nil, err
	}
	if _, err := l.docker.run(ctx, nil, "restart", "-t", "1", container("lb")); err != nil {
		return nil, err
	}
	docker, err := exec.LookPath("docker")
	if err != nil {
		return nil, err
	}
	argv := []string{docker}
	if l.docker.host != "" {
		argv = append(argv, "-H", l.docker.host)
	}
	argv = append(argv, "exec", "-i", container("lb"), "socat", "stdio", adminSocket)
	return argv, l.await(ctx, patience, func(ctx context.Context) error {
		ask := exec.CommandContext(ctx, argv[0], argv[1:]...)
		ask.Stdin = strings.NewReader("show info\n")
		if err := ask.Run(); err != nil {
			return err
		}
		return l.Healthy(ctx)
	})
}
