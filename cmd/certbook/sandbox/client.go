package sandbox

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gopkg.in/yaml.v3"
)

// requestTimeout limits a request of one component to another.
const requestTimeout = 30 * time.Second

// errUnauthorized is the answer of an API server that does not accept the client's certificate.
var errUnauthorized = errors.New("error: You must be logged in to the server (Unauthorized)")

// request gets a URL of the sandbox over a new connection, on which both sides show their certificates. It
// returns an error unless the status is 200.
func request(ctx context.Context, url string, trusted *x509.CertPool, own tls.Certificate) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
		RootCAs:              trusted,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil },
		CurvePreferences:     []tls.CurveID{tls.CurveP256}, // the cheapest
	}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	if req.URL.Hostname() != "127.0.0.1" {
		return fmt.Errorf("%s is outside the sandbox", req.URL.Host)
	}
	response, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	switch {
	case response.StatusCode == http.StatusUnauthorized:
		return errUnauthorized
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(body)))
	}
	return err
}

// etcdClient is a client of etcd, or a member that connects to its peers. It has read the CAs at
// startup, and reads its certificate for each connection.
type etcdClient struct {
	trusted   *x509.CertPool
	cert, key string // files
}

func newEtcdClient(caFile, cert, key string) etcdClient {
	trusted, _ := readCAs(caFile) // Without CAs it accepts no server.
	return etcdClient{trusted: trusted, cert: cert, key: key}
}

func (c etcdClient) get(ctx context.Context, url string) error {
	own, err := tls.LoadX509KeyPair(c.cert, c.key)
	if err != nil {
		return err
	}
	return request(ctx, url, c.trusted, own)
}

// apiClient is a client of the API server, with the content of its kubeconfig as PEM.
type apiClient struct {
	Server        string
	CA, Cert, Key []byte
}

func (c apiClient) get(ctx context.Context, path string) error {
	own, err := tls.X509KeyPair(c.Cert, c.Key)
	if err != nil {
		return err
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(c.CA)
	return request(ctx, c.Server+path, trusted, own)
}

// checkAccepted returns an error if the client and the API server do not accept each other. An
// API server that does not answer is no fault of the client.
func (c apiClient) checkAccepted(ctx context.Context) error {
	if _, err := tls.X509KeyPair(c.Cert, c.Key); err != nil {
		return err
	}
	err := c.get(ctx, "/api")
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	if untrusted || errors.Is(err, errUnauthorized) {
		return fmt.Errorf("%s: %w", c.Server, err)
	}
	return nil
}

// kubeconfigFile has what the sandbox reads of a kubeconfig.
type kubeconfigFile struct {
	Clusters []struct {
		Cluster struct {
			Server string `yaml:"server"`
			CA     string `yaml:"certificate-authority"`
			CAData string `yaml:"certificate-authority-data"`
		} `yaml:"cluster"`
	} `yaml:"clusters"`
	Users []struct {
		User struct {
			Cert     string `yaml:"client-certificate"`
			CertData string `yaml:"client-certificate-data"`
			Key      string `yaml:"client-key"`
			KeyData  string `yaml:"client-key-data"`
		} `yaml:"user"`
	} `yaml:"users"`
}

// readKubeconfig reads the first cluster and the first user of a kubeconfig, and the files that they name.
func readKubeconfig(root, file string) (apiClient, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return apiClient{}, err
	}
	var config kubeconfigFile
	if err := yaml.Unmarshal(text, &config); err != nil {
		return apiClient{}, fmt.Errorf("%s: %w", file, err)
	}
	if len(config.Clusters) == 0 || len(config.Users) == 0 {
		return apiClient{}, fmt.Errorf("%s has no cluster or no user", file)
	}
	content := func(data, name string) ([]byte, error) {
		switch {
		case data != "":
			return base64.StdEncoding.DecodeString(data)
		case filepath.IsAbs(name):
			return os.ReadFile(below(root, name))
		}
		return os.ReadFile(filepath.Join(filepath.Dir(file), name))
	}
	cluster := config.Clusters[0].Cluster
	user := config.Users[0].User
	ca, caErr := content(cluster.CAData, cluster.CA)
	cert, certErr := content(user.CertData, user.Cert)
	key, keyErr := content(user.KeyData, user.Key)
	if err := errors.Join(caErr, certErr, keyErr); err != nil {
		return apiClient{}, fmt.Errorf("%s: %w", file, err)
	}
	return apiClient{Server: cluster.Server, CA: ca, Cert: cert, Key: key}, nil
}
