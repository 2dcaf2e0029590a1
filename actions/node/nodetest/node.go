package nodetest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// Respond sets the response of a URL.
func (n *FakeNode) Respond(url string, status int, body string) {
	n.Answer(url, func() (engine.Response, error) {
		return engine.Response{Status: status, Body: []byte(body)}, nil
	})
}

// Loopback is the server name with which the API server connects to itself.
const Loopback = "apiserver-loopback-client"

// Container is a container of a FakeNode, as crictl lists it.
type Container struct {
	id, name, Pod, namespace, uid string
	created                       time.Time
}

// FakeNode is a fake host with kubeadm's manifests, a kubelet that starts a new container
// for each stopped one, and container tools.
type FakeNode struct {
	*hosttest.Fake
	Tools       []string // installed container tools
	Containers  []Container
	next        int
	Unhealthy   map[string]bool   // components that are unhealthy after a restart
	KubeletDown bool              // the kubelet does not start new containers
	Facts       string            // output of the preflight script
	Kubeadm     string            // version of kubeadm, or ""
	Armed       bool              // the dead man's switch
	out         string            // the component whose manifest was moved out
	Vanishes    bool              // another container stops between two commands of docker
	Logs        map[string]string // the last log lines, by component
	Actions     []string          // stopped containers and moved manifests, in order
	API         map[string]string // the API server's responses by path; by default an empty list
	NoAPI       string            // error of kubectl if the API server does not answer
	APIErrors   map[string]string // errors of kubectl by path
	Etcdctl     map[string]string // its output in etcd's container by subcommand; others fail
}

// HealthURLs has the health URLs of the components in testdata.
var HealthURLs = map[string]string{
	"etcd":                    "http://127.0.0.1:2381/health",
	"kube-apiserver":          "https://172.30.0.11:6443/readyz",
	"kube-controller-manager": "https://127.0.0.1:10257/healthz",
	"kube-scheduler":          "https://127.0.0.1:10259/readyz",
}

// testdata returns the path of a file in the testdata of actions/kube.
func testdata(t *testing.T, name string) string {
	t.Helper()
	dir, err := os.Getwd()
	require.NoError(t, err)
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if _, err := os.Stat(dir + "/go.mod"); err == nil {
			return filepath.Join(dir, "actions/kube/testdata", name)
		}
	}
	t.Fatal("the test does not run in its module")
	return ""
}

// NewNode returns a node with all components of a control plane and these container tools.
func NewNode(t *testing.T, tools ...string) *FakeNode {
	t.Helper()
	n := &FakeNode{Fake: hosttest.NewFake(), Tools: tools, Unhealthy: map[string]bool{}}
	n.Put("/var/lib/kubelet/config.yaml", []byte("kind: KubeletConfiguration\nrotateCertificates: true\nstaticPodPath: /etc/kubernetes/manifests\ncontainerRuntimeEndpoint: unix:///run/containerd/containerd.sock\n"))
	for _, f := range []string{"pki/apiserver.crt", "pki/etcd/server.crt", "controller-manager.conf", "scheduler.conf"} {
		n.Put("/etc/kubernetes/"+f, []byte("x"))
	}
	n.Advance(time.Minute)
	for c, url := range HealthURLs {
		manifest, err := os.ReadFile(testdata(t, "manifests/"+c+".yaml"))
		require.NoError(t, err)
		n.Put("/etc/kubernetes/manifests/"+c+".yaml", manifest)
		n.Start(c, c+"-m1", "kube-system", "0123456789abcdef0123456789abcdef")
		n.Answer(url, func() (engine.Response, error) {
			if n.out == c {
				return engine.Response{}, errors.New("connection refused")
			}
			if n.Unhealthy[c] {
				return engine.Response{Status: 500, Body: []byte("not yet")}, nil
			}
			return engine.Response{Status: 200, Body: []byte("ok")}, nil
		})
	}
	n.Answer("https://172.30.0.11:6443/livez", Healthy)
	n.Advance(time.Second)
	// Newer containers with similar names.
	n.Start("kube-apiserver", "etcd-operator-kube-apiserver-x", "kube-system", "01234567-89ab-cdef-0123-456789abcdef")
	n.Start("kube-apiserver", "kube-apiserver-twin", "default", "0123456789abcdef0123456789abcdef")
	n.Start("kube-apiserver-proxy", "kube-apiserver-proxy", "kube-system", "0123456789abcdef0123456789abcdef")
	n.Handle("sh", n.Shell)
	n.Handle("crictl", n.crictl)
	n.Handle("docker", n.docker)
	n.Handle("mv", n.Move)
	n.Handle("kubectl", n.kubectl)
	n.Handle("kubeadm", func(context.Context, engine.Command) (engine.Output, error) {
		if n.Kubeadm == "" {
			return engine.Output{Code: 127, Stderr: []byte("kubeadm: not found")}, nil
		}
		return engine.Output{Stdout: []byte(n.Kubeadm + "\n")}, nil
	})
	return n
}

// Start starts a container.
func (n *FakeNode) Start(name, pod, namespace, uid string) {
	now, _ := n.Now(context.Background())
	n.next++
	n.Containers = append(n.Containers, Container{fmt.Sprintf("%064x", n.next), name, pod, namespace, uid, now})
}

// Shell runs the scripts of package node, preflight and restart-container.
func (n *FakeNode) Shell(ctx context.Context, c engine.Command) (engine.Output, error) {
	switch purpose := c.Purpose; {
	case strings.HasPrefix(purpose, "check user, space"):
		return engine.Output{Stdout: []byte(n.Facts)}, nil
	case purpose == "list the processes of static pods":
		return n.processes(ctx)
	case strings.HasPrefix(purpose, "read the log of "):
		return engine.Output{Stdout: []byte(n.Logs[c.Argv[5]])}, nil
	case purpose == "search Secrets for certificates":
		program, mode, get := c.Argv[4], c.Argv[5], c.Argv[6:]
		out, err := n.kubectl(ctx, engine.Command{Argv: get})
		if err != nil || out.Code != 0 || !bytes.Contains(out.Stdout, []byte(`"data"`)) {
			return out, err
		}
		filter := exec.CommandContext(ctx, "sh", "-c", c.Argv[2], "sh", program, mode, "cat") // the real filter
		filter.Stdin = bytes.NewReader(out.Stdout)
		out.Stdout, err = filter.Output()
		return out, err
	case strings.HasPrefix(purpose, "move the manifest to "): // A test may have its own handler for mv.
		return n.Exec(ctx, engine.Command{Argv: append([]string{"mv"}, c.Argv[4:]...)})
	case strings.HasSuffix(purpose, " moving the manifest back"):
		n.Armed = strings.HasPrefix(purpose, "schedule")
		return engine.Output{Stdout: []byte("process 4711\n")}, nil
	}
	for _, tool := range c.Argv[4:] {
		if slices.Contains(n.Tools, tool) {
			return engine.Output{Stdout: []byte(tool + "\n")}, nil
		}
	}
	return engine.Output{Stdout: []byte("\n")}, nil
}

// processes describes the containers of static pods as /proc does, with the files that their manifests name.
func (n *FakeNode) processes(ctx context.Context) (engine.Output, error) {
	const uptime = 1000 * time.Hour
	now, err := n.Now(ctx)
	out := fmt.Appendf(nil, "clock %f %f\n", uptime.Seconds(), float64(now.UnixMicro())/1e6)
	for _, c := range n.Containers {
		if c.namespace != "kube-system" {
			continue
		}
		pid, _ := strconv.ParseInt(c.id, 16, 32) // Start counts the containers.
		ticks := (uptime - now.Sub(c.created)) / (10 * time.Millisecond)
		out = fmt.Appendf(out, "process %d %.15s\nstat S%s %d\ncgroup /kubepods/pod%s\n", pid, c.name, strings.Repeat(" 0", 18), ticks, c.uid)
		manifest, _ := n.File("/etc/kubernetes/manifests/" + c.name + ".yaml")
		for line := range strings.Lines(string(manifest.Data)) {
			if _, file, ok := strings.Cut(line, "=/"); ok {
				out = fmt.Appendf(out, "file /%s", file)
			}
		}
	}
	return engine.Output{Stdout: out}, err
}

// kubectl responds to requests for a path.
func (n *FakeNode) kubectl(_ context.Context, c engine.Command) (engine.Output, error) {
	if n.NoAPI != "" {
		return engine.Output{Code: 1, Stderr: []byte(n.NoAPI + "\n")}, nil
	}
	path := c.Argv[len(c.Argv)-1]
	if why := n.APIErrors[path]; why != "" {
		return engine.Output{Code: 1, Stderr: []byte(why + "\n")}, nil
	}
	if path == kube.NodePath("m1") && n.API[path] == "" {
		const ownNode = `{"items":[{"metadata":{"name":"m1","labels":{"node-role.kubernetes.io/control-plane":""}}}]}`
		return engine.Output{Stdout: []byte(ownNode)}, nil
	}
	whole, _, _ := strings.Cut(path, "?limit=")
	return engine.Output{Stdout: []byte(cmp.Or(n.API[path], n.API[whole], `{"kind":"List","apiVersion":"v1","metadata":{"resourceVersion":"87"},"items":[]}`))}, nil
}

// runEtcdctl is etcdctl in the container of etcd. It exits with 1 if a member is not
// healthy.
func (n *FakeNode) runEtcdctl(id string, argv []string) (engine.Output, error) {
	i := slices.IndexFunc(n.Containers, func(c Container) bool { return c.id == id })
	if i < 0 || n.Containers[i].Pod != "etcd-m1" || !slices.Contains(argv[:min(len(argv), 3)], "etcdctl") { // env and a variable may precede it
		return engine.Output{}, fmt.Errorf("no etcdctl in %s", id)
	}
	said, ok := n.Etcdctl[strings.Join(argv[len(argv)-2:], " ")]
	if !ok {
		return engine.Output{Code: 1, Stderr: []byte("Error: context deadline exceeded\n")}, nil
	}
	out := engine.Output{Stdout: []byte(said)}
	if strings.Contains(said, `"health":false`) {
		out.Code, out.Stderr = 1, []byte("Error: unhealthy cluster\n")
	}
	return out, nil
}

func (n *FakeNode) crictl(_ context.Context, c engine.Command) (engine.Output, error) {
	args := c.Argv[1:]
	for strings.HasPrefix(args[0], "--") {
		args = args[2:]
	}
	if args[0] == "stop" {
		return engine.Output{}, n.stop(args[len(args)-1])
	}
	if args[0] == "exec" {
		return n.runEtcdctl(args[1], args[2:])
	}
	var list []map[string]any
	for _, c := range n.Containers {
		list = append(list, map[string]any{
			"id": c.id, "state": "CONTAINER_RUNNING", "createdAt": strconv.FormatInt(c.created.UnixNano(), 10),
			"labels": map[string]string{
				"io.kubernetes.container.name": c.name, "io.kubernetes.pod.name": c.Pod,
				"io.kubernetes.pod.namespace": c.namespace, "io.kubernetes.pod.uid": c.uid,
			},
		})
	}
	out, err := json.Marshal(map[string]any{"containers": list})
	return engine.Output{Stdout: out}, err
}

// docker lists the same containers in the format of docker.
func (n *FakeNode) docker(_ context.Context, c engine.Command) (engine.Output, error) {
	switch c.Argv[1] {
	case "ps":
		var ids strings.Builder
		for _, one := range n.Containers { // docker compares labels exactly
			if slices.Contains(c.Argv, "label=io.kubernetes.pod.namespace="+one.namespace) {
				fmt.Fprintln(&ids, one.id)
			}
		}
		return engine.Output{Stdout: []byte(ids.String())}, nil
	case "stop":
		return engine.Output{}, n.stop(c.Argv[len(c.Argv)-1])
	case "exec":
		return n.runEtcdctl(c.Argv[2], c.Argv[3:])
	}
	var list []map[string]any
	for _, one := range n.Containers {
		if slices.Contains(c.Argv, one.id) {
			at := one.created.UTC().Format(time.RFC3339Nano)
			list = append(list, map[string]any{
				"Id": one.id, "Created": at, "Name": "/k8s_" + one.name + "_" + one.Pod + "_kube-system_" + one.uid + "_0",
				"State": map[string]any{"Status": "running", "Pid": 42, "StartedAt": at},
				"Config": map[string]any{"Labels": map[string]string{
					"io.kubernetes.docker.type": "container", "io.kubernetes.container.name": one.name, "io.kubernetes.pod.name": one.Pod,
					"io.kubernetes.pod.namespace": one.namespace, "io.kubernetes.pod.uid": one.uid,
				}},
			})
		}
	}
	out, err := json.Marshal(list)
	if n.Vanishes { // between the two commands
		return engine.Output{Stdout: out, Stderr: []byte("Error: No such container: 0123456789ab"), Code: 1}, err
	}
	return engine.Output{Stdout: out}, err
}

// stop stops a container; the kubelet starts a new one a second later.
func (n *FakeNode) stop(id string) error {
	i := slices.IndexFunc(n.Containers, func(c Container) bool { return c.id == id })
	if i < 0 {
		return fmt.Errorf("no container %s", id)
	}
	old := n.Containers[i]
	n.Actions = append(n.Actions, "stop "+old.Pod)
	n.Containers = slices.Delete(n.Containers, i, i+1)
	n.Advance(time.Second)
	if !n.KubeletDown {
		n.Start(old.name, old.Pod, old.namespace, old.uid)
	}
	return nil
}

// Move moves a manifest; the kubelet starts or removes its container.
func (n *FakeNode) Move(_ context.Context, c engine.Command) (engine.Output, error) {
	from, to := c.Argv[len(c.Argv)-2], c.Argv[len(c.Argv)-1]
	file, ok := n.File(from)
	if !ok {
		return engine.Output{Code: 1, Stderr: []byte("mv: no " + from)}, nil
	}
	n.Delete(from)
	n.PutFile(to, file)
	name := strings.TrimSuffix(from[strings.LastIndexAny(from, "/@")+1:], ".yaml")
	if strings.HasPrefix(to, "/etc/kubernetes/manifests/") {
		n.Actions = append(n.Actions, "in "+name)
		n.out = ""
		n.Advance(time.Second)
		n.Start(name, name+"-m1", "kube-system", "fedcba9876543210fedcba9876543210")
		return engine.Output{}, nil
	}
	if !n.Armed {
		return engine.Output{}, errors.New("a manifest is moved out without arming the dead man's switch")
	}
	n.Actions = append(n.Actions, "out "+name)
	n.out = name
	n.Containers = slices.DeleteFunc(n.Containers, func(c Container) bool { return c.Pod == name+"-m1" && c.namespace == "kube-system" })
	return engine.Output{}, nil
}

// RenewFiles writes new files, after the containers were started.
func (n *FakeNode) RenewFiles(files ...string) {
	n.Advance(time.Minute)
	for _, f := range files {
		n.Put("/etc/kubernetes/"+f, []byte("y"))
	}
}

// Healthy is the response of a healthy server.
func Healthy() (engine.Response, error) { return engine.Response{Status: 200}, nil }

// Edit replaces text in a manifest.
func (n *FakeNode) Edit(t *testing.T, component, old, now string) {
	t.Helper()
	file := "/etc/kubernetes/manifests/" + component + ".yaml"
	f, _ := n.File(file)
	require.Contains(t, string(f.Data), old)
	n.Put(file, bytes.ReplaceAll(f.Data, []byte(old), []byte(now)))
}

// Serving returns a node with a complete control plane, where each port serves the
// certificate on disk, and the cluster's CA.
func Serving(t *testing.T) (*FakeNode, Pair) {
	t.Helper()
	n := NewNode(t, "crictl")
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	ca := ControlPlane(t, n.Fake, now)
	n.Advance(time.Minute)
	for i := range n.Containers {
		n.Containers[i].created = now.Add(time.Second)
	}
	for address, file := range map[string]string{
		"172.30.0.11:6443": "apiserver", "127.0.0.1:2379": "etcd/server", "172.30.0.11:2379": "etcd/server", "172.30.0.11:2380": "etcd/peer",
	} {
		n.Serve(address, func() ([][]byte, error) {
			f, _ := n.File("/etc/kubernetes/pki/" + file + ".crt")
			return [][]byte{DER(t, f.Data)}, nil
		})
	}
	return n, ca
}
