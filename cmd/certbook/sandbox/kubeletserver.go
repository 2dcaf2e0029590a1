package sandbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// The serving certificate that a kubelet creates for itself, without suffixes: where it is
// stored, and the copy that the kubelet read at startup.
const (
	ownPair    = "var/lib/kubelet/pki/kubelet"
	ownPairNow = "run/demo/kubelet-serves"
)

// kubeletClientNow has the credentials for the API server that the kubelet read at startup.
const kubeletClientNow = "run/demo/kubelet-client.json"

// serve responds on the kubelet's port and on its health port.
func (k *kubelet) serve() error {
	reads := filepath.Join(k.root, ownPairNow)
	address := func(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
	health := healthHandler(k.checkAccepted)
	failed := make(chan error, 2)
	for _, s := range []server{
		{address: address(k.ports.kubelet), handler: health, certificate: fromFiles(reads+".crt", reads+".key")},
		{address: address(k.ports.kubeletHealth), handler: health},
	} {
		go func() { failed <- s.serve() }() // ends with the demo
	}
	return <-failed
}

// checkAccepted returns an error if the kubelet and the API server do not accept each other.
func (k *kubelet) checkAccepted(ctx context.Context) error {
	data, err := os.ReadFile(filepath.Join(k.root, kubeletClientNow))
	if err != nil {
		return err
	}
	var client apiClient
	if err := json.Unmarshal(data, &client); err != nil {
		return fmt.Errorf("the kubelet has started without credentials: %s", data)
	}
	return client.checkAccepted(ctx)
}

// loadKubeletClient reads kubelet.conf and the client certificate, and keeps them until the next
// restart. If they are unusable, it keeps the reason instead.
func loadKubeletClient(root string) error {
	client, err := readKubeconfig(root, below(root, "/etc/kubernetes/kubelet.conf"))
	if err != nil {
		return write(root, kubeletClientNow, []byte(err.Error()), 0o600)
	}
	data, err := json.Marshal(client)
	if err != nil {
		return err
	}
	return write(root, kubeletClientNow, data, 0o600)
}

// startKubelet does what a kubelet does at startup: it reads its credentials for the API server,
// and its serving certificate and key, which it creates if there are none.
func startKubelet(root string) error {
	if err := loadKubeletClient(root); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(root, ownPair+".crt")); errors.Is(err, os.ErrNotExist) {
		if err := writeServingPair(root, time.Now()); err != nil {
			return err
		}
	}
	for _, suffix := range []string{".key", ".crt"} {
		data, err := os.ReadFile(filepath.Join(root, ownPair+suffix))
		if err != nil {
			return fmt.Errorf("kubelet: %w", err)
		}
		if err := write(root, ownPairNow+suffix, data, 0o600); err != nil {
			return err
		}
	}
	return markStarted(root, "kubelet")
}

// writeServingPair writes the certificate and key that a kubelet created at a given time.
func writeServingPair(root string, at time.Time) error {
	c, key, err := selfSigned(filepath.Base(root), at, 365)
	if err != nil {
		return err
	}
	text, err := keyPEM(key)
	return errors.Join(err, write(root, ownPair+".crt", certPEM(c), 0o644), write(root, ownPair+".key", text, 0o600))
}
