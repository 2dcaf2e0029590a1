package kubeadm

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"certbook/lab/binaries"
)

// Package returns the path of a program from a package of conda-forge. Without micromamba the test is
// skipped.
func Package(tb testing.TB, name, version, program string) string {
	tb.Helper()
	if !binaries.HasConda() {
		tb.Skipf("this test needs %s %s; install micromamba", program, version)
	}
	dir, err := binaries.Build(tb.Context(), packaged(name, version, program), io.Discard)
	if err != nil {
		tb.Fatal(err)
	}
	return filepath.Join(dir, program)
}

func packaged(name, version, program string) binaries.Source {
	return binaries.Source{Name: name, Version: version, Program: program, Conda: []string{name}}
}

// etcdVersion is that of the etcd behind an API.
const etcdVersion = "3.4.16"

// FetchAPI puts the programs of [Tree.StartAPI] into the cache, for tests that have no network. Without micromamba it
// does nothing.
func FetchAPI(ctx context.Context, version string, progress io.Writer) error {
	if !binaries.HasConda() {
		return nil
	}
	for _, source := range []binaries.Source{
		packaged("kubernetes-client", version, "kubectl"),
		packaged("kubernetes-server", version, "kube-apiserver"),
		packaged("etcd", etcdVersion, "etcd"),
	} {
		if _, err := binaries.Build(ctx, source, progress); err != nil {
			return err
		}
	}
	return nil
}

// API is a real kube-apiserver with its etcd. No controller and no kubelet changes what a test puts
// there.
type API struct {
	Address  string // of the loopback interface; the ports are the usual ones
	Kubectl  string // the program of the same version
	StopEtcd func()

	client     *http.Client
	version    string
	kubeconfig string // Its user may do everything.
}

// StartAPI runs a version of kube-apiserver with the certificates of a tree until the test ends. The
// tree needs super-admin.conf. Its files have the server's address from now on. moreFlags overrule the usual ones.
func (t Tree) StartAPI(tb testing.TB, version string, moreFlags ...string) API {
	tb.Helper()
	a := API{Address: t.moveToLoopback(tb), Kubectl: Package(tb, "kubernetes-client", version, "kubectl")}
	a.version, a.kubeconfig = version, t.CertFile("super-admin.conf")
	etcd := "https://" + net.JoinHostPort(a.Address, "2379")
	a.StopEtcd = start(tb, Package(tb, "etcd", etcdVersion, "etcd"), "--data-dir="+tb.TempDir(), "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls=https://"+net.JoinHostPort(a.Address, "2380"), "--cert-file="+t.CertFile("etcd-server"), "--key-file="+t.KeyFile("etcd-server"),
		"--peer-cert-file="+t.CertFile("etcd-peer"), "--peer-key-file="+t.KeyFile("etcd-peer"))
	pki := filepath.Dir(t.CertFile("ca"))
	flags := []string{
		"--bind-address=" + a.Address, "--advertise-address=" + t.Address,
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24", "--authorization-mode=Node,RBAC", "--client-ca-file=" + t.CertFile("ca"),
		"--etcd-servers=" + etcd, "--etcd-cafile=" + t.CertFile("etcd-ca"), "--tls-cert-file=" + t.CertFile("apiserver"), "--tls-private-key-file=" + t.KeyFile("apiserver"),
		"--service-account-issuer=lab", "--service-account-key-file=" + pki + "/sa.pub", "--service-account-signing-key-file=" + pki + "/sa.key",
	}
	if minor(version) < 20 {
		flags = append(flags, "--insecure-port=0")
	}
	start(tb, Package(tb, "kubernetes-server", version, "kube-apiserver"), append(flags, moreFlags...)...)

	roots := x509.NewCertPool()
	roots.AddCert(t.Certificate(tb, "ca"))
	admin := tls.Certificate{Certificate: [][]byte{t.Certificate(tb, "super-admin.conf").Raw}, PrivateKey: t.Key(tb, "super-admin.conf")}
	a.client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{admin}, MinVersion: tls.VersionTLS12},
	}}
	tb.Cleanup(a.client.CloseIdleConnections)
	deadline := time.Now().Add(3 * time.Minute)
	for _, path := range []string{"/readyz", "/api/v1/namespaces/kube-node-lease", "/api/v1/namespaces/default"} {
		for err := a.Send("GET", path, ""); err != nil; err = a.Send("GET", path, "") {
			if time.Now().After(deadline) {
				tb.Fatalf("kube-apiserver %s does not start: %v", version, err)
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
	a.Create(tb, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", 1, func(int) string {
		return `{"metadata":{"name":"kubeadm:cluster-admins"},"roleRef":{"kind":"ClusterRole","name":"cluster-admin"},"subjects":[{"kind":"Group","name":"kubeadm:cluster-admins"}]}`
	})
	return a
}

// StartControllers runs kube-controller-manager with some of its controllers, such as deployment, until the test ends.
func (a API) StartControllers(tb testing.TB, names ...string) {
	tb.Helper()
	start(tb, Package(tb, "kubernetes-server", a.version, "kube-controller-manager"), "--kubeconfig="+a.kubeconfig,
		"--controllers="+strings.Join(names, ","), "--leader-elect=false", "--secure-port=0", "--kube-api-qps=200")
}

// start runs a server until stop is called or the test ends. A test that fails shows the end of its log.
func start(tb testing.TB, program string, args ...string) (stop func()) {
	tb.Helper()
	var log strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Stderr, cmd.Dir, cmd.Env = &log, tb.TempDir(), []string{"TMPDIR=" + os.TempDir()}
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	stop = sync.OnceFunc(func() { _ = errors.Join(cmd.Process.Kill(), cmd.Wait()) })
	tb.Cleanup(func() {
		if stop(); tb.Failed() {
			tb.Logf("%s: ...%s", filepath.Base(program), log.String()[max(0, log.Len()-1000):])
		}
	})
	return stop
}

// Send makes a request as a user who may do everything. The body of a PATCH is a merge patch.
func (a API) Send(method, path, body string) error {
	_, err := a.request(method, path, body)
	return err
}

// Get decodes the object or the list at a path.
func (a API) Get(path string, into any) error {
	said, err := a.request(http.MethodGet, path, "")
	if err != nil {
		return err
	}
	return json.Unmarshal(said, into)
}

func (a API) request(method, path, body string) ([]byte, error) {
	request, err := http.NewRequest(method, "https://"+net.JoinHostPort(a.Address, "6443")+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := a.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	said, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		return nil, fmt.Errorf("%s %s: %s: %s", method, path, response.Status, said)
	}
	return said, err
}

// Create adds n objects to the list at a path. object returns the JSON of each.
func (a API) Create(tb testing.TB, path string, n int, object func(i int) string) {
	tb.Helper()
	var all sync.WaitGroup
	errs := make([]error, 16)
	for worker := range errs {
		all.Go(func() {
			for i := worker; i < n && errs[worker] == nil; i += len(errs) {
				errs[worker] = a.Send("POST", path, object(i))
			}
		})
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		tb.Fatal(err)
	}
}
