// Command life is what runs in the lab's pods:
//
//	life client      uses the API with the pod's service account, and prints what it has counted
//	life server      is an aggregated API, which only answers the front proxy
//	life etcd URL    uses etcd with a pair from a Secret, and notes what comes of each request
//	life echo TEXT   prints the text, for kubectl exec
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "life:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) == 2 && args[0] == "echo" {
		fmt.Println(args[1])
		return nil
	}
	if len(args) == 2 && args[0] == "etcd" {
		return askEtcd(ctx, args[1])
	}
	if len(args) != 1 || args[0] != "client" && args[0] != "server" {
		return errors.New("usage: life client | server | etcd URL | echo TEXT")
	}
	a, err := newAPI()
	if err != nil {
		return err
	}
	if args[0] == "server" {
		return serve(ctx, a)
	}
	count(ctx, a)
	return nil
}

const account = "/var/run/secrets/kubernetes.io/serviceaccount/"

// api is the API as a pod sees it, behind its Service and so through kube-proxy. Like
// client-go, it reads the CA once and the token again and again. Each request has a new
// connection.
type api struct {
	base   string
	client *http.Client
}

func newAPI() (api, error) {
	ca, err := os.ReadFile(account + "ca.crt")
	if err != nil {
		return api{}, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return api{
		base: "https://" + net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")),
		client: &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, DisableKeepAlives: true,
		}},
	}, nil
}

// errRefused says that the pod does not trust the API server, or the server the pod.
var errRefused = errors.New("refused")

// authentication returns the ConfigMap that tells aggregated APIs whom to trust.
func (a api) authentication(ctx context.Context) ([]byte, error) {
	token, err := os.ReadFile(account + "token")
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, a.base+"/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication", nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	resp, err := a.client.Do(req)
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return nil, fmt.Errorf("%w: %w", errRefused, err)
	}
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
		return io.ReadAll(resp.Body)
	case http.StatusUnauthorized:
		return nil, fmt.Errorf("%w: %s", errRefused, resp.Status)
	}
	return nil, errors.New(resp.Status)
}

// every calls do at once and after each pause, until the context ends.
func every(ctx context.Context, pause time.Duration, do func()) {
	for {
		do()
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// count sends up to four requests a second. After each it prints how many there were,
// how many of them failed, how many of these were refused, the pod's name and the last error.
func count(ctx context.Context, a api) {
	var requests, failed, refused int
	var last error
	every(ctx, 250*time.Millisecond, func() {
		requests++
		if _, err := a.authentication(ctx); err != nil {
			failed, last = failed+1, err
			if errors.Is(err, errRefused) {
				refused++
			}
		}
		fmt.Println(requests, failed, refused, os.Getenv("HOSTNAME"), last)
	})
}
