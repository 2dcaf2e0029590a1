package node

import (
	"bufio"
	"bytes"
	"certbook/actions/kube/input"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"certbook/actions/kube"
	"certbook/engine"
)

// ReportingProblem says why this host's kubelet does not report to the API server, or "" if it
// does. The request uses the kubelet's own certificate, so it also proves that this works.
func ReportingProblem(ctx context.Context, p engine.Probe, layout kube.Layout) string {
	server, err := url.Parse(layout.Servers[layout.Kubelet.Kubeconfig])
	if err != nil || server.Host == "" {
		return layout.Kubelet.Kubeconfig + " has no server"
	}
	address := server.Host
	if server.Port() == "" {
		address += ":443"
	}
	body, err := askAsNode(ctx, p, layout.Kubelet, address, kube.NodeLeasePath(layout.Node.Name))
	if err != nil {
		return err.Error()
	}
	now, err := p.Now(ctx)
	if err != nil {
		return err.Error()
	}
	if n := kube.ParseNodeLease(body); n.Lost(now) {
		return fmt.Sprintf("the kubelet of node %s does not report: its lease was last renewed at %s", layout.Node.Name, n.Heard.UTC())
	}
	return ""
}

// askAsNode gets an object from the API server at an address, with the kubelet's certificate.
func askAsNode(ctx context.Context, p engine.Probe, kubelet kube.Kubelet, address, path string) ([]byte, error) {
	out, err := p.Query(ctx, engine.Script("get the node's lease from the API server", asNodeScript, address, path, p.Path(kubelet.ClientPEM)))
	if err != nil && bytes.Contains(out.Stderr, []byte("byname failure")) { // OpenSSL before 1.1 knows only IPv4
		if out, err = p.Query(ctx, Kubectl(p, kubelet.Kubeconfig, "", "get", path, nil)); err != nil {
			return nil, fmt.Errorf("openssl finds no IPv4 address for %s, and IPv6 needs OpenSSL 1.1 or kubectl on this host: %w", address, briefly("kubectl", err))
		}
		return out.Stdout, nil
	}
	if err != nil {
		return nil, err
	}
	answer, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(out.Stdout)), nil)
	if err != nil {
		return nil, fmt.Errorf("%s does not respond to the kubelet", address)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, input.MaxFile))
	switch {
	case answer.StatusCode == http.StatusUnauthorized:
		return nil, fmt.Errorf("%s rejects the kubelet's certificate", address)
	case answer.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s: status %d: %s", address, answer.StatusCode, FirstWords(body))
	case err != nil || !json.Valid(body):
		return nil, fmt.Errorf("%s: incomplete response", address)
	}
	return body, nil
}
