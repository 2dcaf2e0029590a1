package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"
)

// serve answers as the API group life.certbook. Like metrics-server, it takes the front
// proxy's CA from the cluster and follows its changes.
func serve(ctx context.Context, a api) error {
	var roots atomic.Pointer[x509.CertPool]
	go every(ctx, time.Second, func() {
		var found struct{ Data map[string]string }
		if text, err := a.authentication(ctx); err == nil && json.Unmarshal(text, &found) == nil {
			pool := x509.NewCertPool()
			pool.AppendCertsFromPEM([]byte(found.Data["requestheader-client-ca-file"]))
			roots.Store(pool)
		}
	})
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0), DNSNames: []string{"life"}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	server := &http.Server{
		Addr: ":8443", ReadHeaderTimeout: 5 * time.Second,
		TLSConfig: &tls.Config{
			Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
			ClientAuth:   tls.RequestClientCert, MinVersion: tls.VersionTLS12,
		},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { answer(w, r, roots.Load()) }),
	}
	context.AfterFunc(ctx, func() { server.Close() })
	if err := server.ListenAndServeTLS("", ""); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// answer verifies the client's certificate at each request, as Kubernetes does, so that
// an old connection fails once its certificate has expired.
func answer(w http.ResponseWriter, r *http.Request, roots *x509.CertPool) {
	if roots == nil {
		http.Error(w, "starting", http.StatusServiceUnavailable)
		return
	}
	err := errors.New("no client certificate")
	if shown := r.TLS.PeerCertificates; len(shown) > 0 {
		_, err = shown[0].Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	}
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusUnauthorized)
	case r.URL.Path != "/apis/life.certbook/v1":
		http.NotFound(w, r)
	default:
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"kind":"APIResourceList","apiVersion":"v1","groupVersion":"life.certbook/v1","resources":[{"name":"signs","kind":"Sign","namespaced":false,"verbs":[]}]}`)
	}
}
