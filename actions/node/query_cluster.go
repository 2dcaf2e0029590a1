package node

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// ClusterTimeout is the timeout for a set of requests to the API server.
const ClusterTimeout = 20 * time.Second

// Kubectl returns the command for one request to the API; server is "" for the one in the
// kubeconfig. --raw sends only that request: without discovery, which an unavailable
// aggregated API would delay, and without a cache in the home directory. Some versions fetch
// the whole OpenAPI schema anyway, unless --validate=false is set.
func Kubectl(p engine.Probe, kubeconfig, server, verb, url string, body []byte) engine.Command {
	var args []string
	if server != "" {
		args = append(args, "--server="+server)
	}
	args = append(args, verb, "--raw", url)
	if body != nil {
		args = append(args, "--validate=false", "-f", "-")
	}
	c := KubectlCommand(p, kubeconfig, args...)
	c.Stdin, c.Server = body, server
	return c
}

// KubectlCommand returns a command of kubectl. /proc has no preferences that could change what
// it does, and no place for its cache.
func KubectlCommand(p engine.Probe, kubeconfig string, args ...string) engine.Command {
	return engine.Command{
		Argv: append([]string{"kubectl", "--kubeconfig", p.Path(kubeconfig), "--request-timeout=10s"}, args...),
		Env:  append([]string{"HOME=/proc"}, NoProxy...),
	}
}

// CheckKubeconfig returns an error if a document names a kubeconfig that others than root may have
// written. It can name a program, which kubectl would run as root, even in a plan, and a server,
// which would get what is sent to the cluster.
func CheckKubeconfig(file string) error {
	if !strings.HasPrefix(path.Clean(file), kube.ConfigDir+"/") {
		return display.Errorf("kubeconfig: %q is not below %s; others than root could have written it, so copy it there", file, kube.ConfigDir)
	}
	return nil
}

// NoProxy makes kubectl and kubeadm ignore a proxy in the host's environment, which
// usually cannot reach the API server.
var NoProxy = []string{"NO_PROXY=*", "no_proxy=*"}

// ErrNoCluster says that a host has no access to the API server, for example because it is a
// worker.
var ErrNoCluster = errors.New("no access to the API server from this host")

// QueryCluster gets each path from the API server of this host, or else from the one in
// admin.conf, all at once and as admin.
func QueryCluster(ctx context.Context, p engine.Probe, layout kube.Layout, paths ...string) ([][]byte, error) {
	const admin = kube.ConfigDir + "/admin.conf"
	switch {
	case p.Path("/") != "/" || layout.EtcdOnly || layout.Worker:
		return nil, ErrNoCluster
	case !layout.Exists(admin):
		return nil, fmt.Errorf("cannot query the API server: there is no %s", admin)
	}
	api, _ := layout.Pods.Component(kube.APIServer)
	ctx, cancel := context.WithTimeout(ctx, ClusterTimeout)
	defer cancel()
	answers := make([][]byte, len(paths))
	var ask []func() error
	for i, path := range paths {
		ask = append(ask, func() error {
			out, err := p.Query(ctx, Kubectl(p, admin, api.Server(), "get", path, nil))
			answers[i] = out.Stdout
			return err
		})
	}
	if err := Parallel(ask...); err != nil {
		return nil, briefly("kubectl get --raw", err)
	}
	return answers, nil
}

// briefly shortens the error of a failed command to its name and first words.
func briefly(name string, err error) error {
	var exit *engine.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	message := FirstWords([]byte(exit.Stderr))
	if message == "" {
		message = "no reason given"
	}
	return fmt.Errorf("%s: exit status %d: %s", name, exit.Code, message)
}
