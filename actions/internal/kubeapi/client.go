// Package kubeapi is the one client of the Kubernetes API that actions use.
//
// Credentials never leave their host, so a request is a command on that host. For a [Client] that command
// is kubectl. A worker may not have kubectl, so [GetAsNode] uses openssl. Only [Rejects] connects from the
// controller, because the credentials that it tries were made there.
package kubeapi

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/lazy"
)

// AdminConf is the kubeconfig of the cluster's administrator on a master.
const AdminConf = kube.ConfigDir + "/admin.conf"

// Timeout limits one request, including the time that kubectl needs to start.
const Timeout = 20 * time.Second

// ErrNoCluster says that a host has no access to the API server, for example because it is a worker.
var ErrNoCluster = errors.New("no access to the API server from this host")

// NoProxy returns the variables that make kubectl and kubeadm ignore a proxy in the host's environment.
// Such a proxy usually cannot reach the API server.
func NoProxy() []string { return []string{"NO_PROXY=*", "no_proxy=*"} }

// Simulated reports whether a host is only a directory, like the masters of the sandbox. Such a host has no
// objects of a cluster to read or change.
func Simulated(host engine.Probe) bool { return host.Path("/") != "/" }

// Client sends requests with kubectl on one host.
//
// The methods that change an object also take that host as an [engine.Host]. A step has one only while it
// applies its changes, so a plan cannot call them.
type Client struct {
	Host       engine.Probe
	Kubeconfig string // The path of the credentials on the host.
	Server     string // The URL of the API server. If it is empty, the kubeconfig names the server.
}

// Admin returns a client with the credentials and the server in admin.conf. That server is usually the
// cluster's load balancer.
func Admin(host engine.Probe) Client { return Client{Host: host, Kubeconfig: AdminConf} }

// Local returns the administrator's client for the host's own API server, which answers even if the load
// balancer does not. It returns [ErrNoCluster] for a host that is no real master.
func Local(host engine.Probe, layout kube.Layout) (Client, error) {
	if Simulated(host) || layout.EtcdOnly || layout.Worker {
		return Client{}, ErrNoCluster
	}
	if !layout.Exists(AdminConf) {
		return Client{}, fmt.Errorf("cannot query the API server: there is no %s", AdminConf)
	}
	apiServer, _ := layout.Pods.Component(kube.APIServer) // Without a manifest, admin.conf names the server.
	return Client{Host: host, Kubeconfig: AdminConf, Server: apiServer.Server()}, nil
}

// Command returns a command of kubectl with the client's credentials and server.
func (c Client) Command(args ...string) engine.Command {
	argv := []string{"kubectl", "--kubeconfig", c.Host.Path(c.Kubeconfig), "--request-timeout=10s"}
	if c.Server != "" {
		argv = append(argv, "--server="+c.Server)
	}
	// With /proc as its home, kubectl finds no preferences that could change what it does, and cannot write a cache.
	env := append([]string{"HOME=/proc"}, NoProxy()...)
	return engine.Command{Argv: append(argv, args...), Env: env, Server: c.Server}
}

// Request returns the command for exactly one request. The verb is kubectl's: get, create or replace.
//
// With --raw, kubectl skips discovery, which an unavailable aggregated API would delay. Some versions fetch
// the whole OpenAPI schema before they send a body, unless --validate=false is set.
func (c Client) Request(verb, path string, body []byte) engine.Command {
	if body == nil {
		return c.Command(verb, "--raw", path)
	}
	command := c.Command(verb, "--raw", path, "--validate=false", "-f", "-")
	command.Stdin = body
	return command
}

// Get returns the API server's response for a path.
func (c Client) Get(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	out, err := c.Host.Query(ctx, c.Request("get", path, nil))
	return out.Stdout, err
}

// Create posts an object to a path, and returns the response.
func (c Client) Create(ctx context.Context, host engine.Host, path string, object []byte) ([]byte, error) {
	out, err := host.Exec(ctx, c.Request("create", path, object))
	return out.Stdout, err
}

// Replace puts an object in the place of the one at a path, and returns the response.
func (c Client) Replace(ctx context.Context, host engine.Host, path string, object []byte) ([]byte, error) {
	out, err := host.Exec(ctx, c.Request("replace", path, object))
	return out.Stdout, err
}

// Patch applies a JSON merge patch to an object. If the patch has a resourceVersion, the API server
// refuses it when somebody else has changed the object since that version.
func (c Client) Patch(ctx context.Context, host engine.Host, kind, namespace, name string, patch []byte) error {
	command := c.Command("patch", kind, name, "--namespace", namespace, "--type", "merge", "--patch", string(patch))
	command.Purpose = fmt.Sprintf("change %s %s/%s", kind, namespace, name)
	_, err := host.Exec(ctx, command)
	return err
}

// IsNotFound reports whether a request of a [Client] has failed because the object does not exist.
func IsNotFound(err error) bool {
	var exit *engine.ExitError
	return errors.As(err, &exit) && strings.Contains(exit.Stderr, "(NotFound)")
}

// IsForbidden reports whether the API server has refused a request that the user has no right to make.
func IsForbidden(err error) bool {
	var exit *engine.ExitError
	return errors.As(err, &forbiddenError{}) || errors.As(err, &exit) && strings.Contains(exit.Stderr, "(Forbidden)")
}

// IsOutdated reports whether the API server has refused a change because somebody else has changed or created the
// object since it was read.
func IsOutdated(err error) bool {
	var exit *engine.ExitError
	return errors.As(err, &exit) && (strings.Contains(exit.Stderr, "(Conflict)") || strings.Contains(exit.Stderr, "(AlreadyExists)"))
}

// HasClash reports whether the API server has refused an object because two of its fields or list items exclude each other.
func HasClash(err error) bool {
	var exit *engine.ExitError
	return errors.As(err, &exit) && clash().MatchString(exit.Stderr)
}

// clash matches the API server's words for two items with one name, for value beside valueFrom, and for two kinds of a
// probe or a volume.
var clash = lazy.Regexp(`Duplicate value|must be unique|may not be specified when|may not specify more than 1`)

// IsUnreachable reports whether a request of a [Client] has failed because no API server has answered.
// It looks for kubectl's words in the whole error, because a shortened one has no [engine.ExitError].
func IsUnreachable(err error) bool {
	return err != nil && noAnswer().MatchString(err.Error())
}

// noAnswer matches what kubectl prints for a connection that was closed or has timed out, and for a refused one.
var noAnswer = lazy.Regexp(`Unable to connect to the server|The connection to the server \S+ was refused`)

// isDown reports whether a request has failed because nothing answers at the address of the API server. An untrusted
// certificate, or an error that the server has sent, has another cause.
func isDown(err error) bool {
	return err != nil && silence().MatchString(err.Error()) && !strings.Contains(err.Error(), "Error from server")
}

// silence matches what kubectl prints for a connection that is refused, lost or never answered, or that fails
// because the certificate of the API server has expired.
var silence = lazy.Regexp(`connection refused|connection to the server \S+ was refused|` +
	`Unable to connect to the server: .*(?i:timeout|deadline exceeded|no route to host|unreachable|connection reset|EOF|x509: certificate has expired)`)

// LacksRawReplace reports whether [Client.Replace] has failed because the host's kubectl is older than 1.16.
func LacksRawReplace(err error) bool { return LacksFlag(err, "--raw") }

// LacksFlag reports whether a command has failed because the host's kubectl is too old for one of its flags.
func LacksFlag(err error, flag string) bool {
	var exit *engine.ExitError
	return errors.As(err, &exit) && strings.Contains(exit.Stderr, "unknown flag: "+flag)
}
