package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"
)

// askEtcd is a client of etcd like Calico: it reads the CA and its pair once, from a Secret at /etcd. It adds
// a line for each request to /results/requests, which outlives the pod. A line has the pod's
// name, and one of the words answered, refused and unreachable.
func askEtcd(ctx context.Context, server string) error {
	ca, err := os.ReadFile("/etcd/ca")
	if err != nil {
		return err
	}
	pair, err := tls.LoadX509KeyPair("/etcd/cert", "/etcd/key")
	if err != nil {
		return err
	}
	results, err := os.OpenFile("/results/requests", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	// With TLS 1.2, a server refuses a client during the handshake, which cannot be mistaken for a restart.
	config := &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS12}
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	every(ctx, 250*time.Millisecond, func() {
		line := fmt.Sprintln(os.Getenv("POD"), outcomeOf(client.Get(server+"/version")))
		if _, err := results.WriteString(line); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	})
	return results.Close()
}

func outcomeOf(response *http.Response, err error) string {
	switch {
	case err == nil:
		response.Body.Close()
		return "answered"
	case strings.Contains(err.Error(), "tls:"):
		return "refused " + err.Error()
	}
	return "unreachable"
}
