package sandbox

import (
	"cmp"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"certbook/actions/kube"

	"gopkg.in/yaml.v3"
)

// kubeconfigUser is 'kubeadm kubeconfig user': it prints a kubeconfig with a new certificate.
func kubeconfigUser(root string, args []string, out io.Writer) error {
	t := x509.Certificate{KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	flags := flag.NewFlagSet("kubeconfig user", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&root, "rootfs", root, "")
	flags.StringVar(&t.Subject.CommonName, "client-name", "", "")
	flags.Func("org", "", func(org string) error {
		t.Subject.Organization = append(t.Subject.Organization, org)
		return nil
	})
	config := flags.String("config", "", "")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if t.Subject.CommonName == "" || *config == "" {
		return errors.New("kubeconfig user is only emulated with --client-name and --config")
	}
	server, pki, err := configured(filepath.Join(root, *config))
	if err != nil {
		return err
	}
	ca := filepath.Join(root, pki, "ca")
	trusted, err := os.ReadFile(ca + ".crt")
	if err != nil {
		return err
	}
	cert, key, err := issueLike(&t, ca)
	if err != nil {
		return err
	}
	_, err = out.Write(kubeconfigText(trusted, server, t.Subject.CommonName,
		"client-certificate-data: "+base64.StdEncoding.EncodeToString(cert), "client-key-data: "+base64.StdEncoding.EncodeToString(key)))
	return err
}

// configured returns the address of the API and the directory of the certificates in a
// configuration of kubeadm.
func configured(file string) (server, pki string, err error) {
	f, err := os.Open(file)
	if err != nil {
		return "", "", err
	}
	defer f.Close()
	var c struct {
		Endpoint string `yaml:"controlPlaneEndpoint"`
		PKI      string `yaml:"certificatesDir"`
		Local    struct {
			Address string `yaml:"advertiseAddress"`
			Port    int    `yaml:"bindPort"`
		} `yaml:"localAPIEndpoint"`
	}
	for documents := yaml.NewDecoder(f); err == nil; {
		err = documents.Decode(&c)
	}
	if !errors.Is(err, io.EOF) {
		return "", "", fmt.Errorf("%s: %w", file, err)
	}
	local := fmt.Sprintf("%s:%d", cmp.Or(c.Local.Address, "127.0.0.1"), cmp.Or(c.Local.Port, 6443))
	return cmp.Or(c.Endpoint, local), cmp.Or(c.PKI, kube.DefaultCertificatesDir), nil
}
