package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"certbook/actions/kube"

	"gopkg.in/yaml.v3"
)

// configuration has the settings of kubeadm that the sandbox follows.
type configuration struct {
	root string

	Endpoint string        `yaml:"controlPlaneEndpoint"`
	PKI      string        `yaml:"certificatesDir"`
	Validity time.Duration `yaml:"certificateValidityPeriod"`
	Local    struct {
		Address string `yaml:"advertiseAddress"`
		Port    int    `yaml:"bindPort"`
	} `yaml:"localAPIEndpoint"`
}

func defaultConfiguration(root string) configuration {
	return configuration{root: root, PKI: kube.DefaultCertificatesDir, Validity: 365 * 24 * time.Hour}
}

// readConfiguration returns the settings of --rootfs, and of --config or else --cert-dir.
func readConfiguration(c call) (configuration, error) {
	// Certbook names the directory with the root in front, and a user's command without.
	rootfs := filepath.Join("/", strings.TrimPrefix(c.flag("rootfs"), c.root))
	config := defaultConfiguration(filepath.Join(c.root, rootfs))
	if c.flag("config") == "" {
		config.PKI = cmp.Or(c.flag("cert-dir"), config.PKI)
		return config, nil
	}
	f, err := os.Open(filepath.Join(config.root, c.flag("config")))
	if err != nil {
		return config, err
	}
	defer f.Close()
	for documents := yaml.NewDecoder(f); err == nil; {
		err = documents.Decode(&config)
	}
	if !errors.Is(err, io.EOF) {
		return config, fmt.Errorf("%s: %w", f.Name(), err)
	}
	return config, nil
}

// server returns the address of the API.
func (c configuration) server() string {
	local := fmt.Sprintf("%s:%d", cmp.Or(c.Local.Address, "127.0.0.1"), cmp.Or(c.Local.Port, 6443))
	return cmp.Or(c.Endpoint, local)
}

// fileOf returns the file that has a certificate.
func (c configuration) fileOf(issued kube.Issued) string {
	if issued.Kubeconfig() {
		return filepath.Join(c.root, kube.ConfigDir, issued.Name)
	}
	return filepath.Join(c.root, c.PKI, issued.File+".crt")
}

// caFile returns the name of a CA's files in the directory of the certificates, without the extension.
func caFile(ca string) string { return strings.Replace(ca, "etcd-", "etcd/", 1) }

// caPath returns the path of a CA's files, without the extension.
func (c configuration) caPath(ca string) string { return filepath.Join(c.root, c.PKI, caFile(ca)) }

// isExternal says whether a master has the certificate of a CA, but not its key.
func (c configuration) isExternal(ca string) string {
	_, certErr := os.Stat(c.caPath(ca) + ".crt")
	if _, keyErr := os.Stat(c.caPath(ca) + ".key"); keyErr != nil && certErr == nil {
		return "yes"
	}
	return "no"
}
