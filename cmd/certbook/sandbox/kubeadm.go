package sandbox

import (
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube"
)

// kubeadm supports version, certs renew, certs check-expiration and kubeconfig user, with the same output as the real one.
func kubeadm(root string, args []string, out io.Writer) error {
	if len(args) > 0 && args[0] == "version" {
		fmt.Fprintln(out, Version)
		return nil
	}
	if len(args) > 1 && args[0] == "kubeconfig" && args[1] == "user" {
		return kubeconfigUser(root, args[2:], out)
	}
	if slices.Equal(args, []string{"certs", "check-expiration"}) {
		return checkExpiration(root, out)
	}
	if len(args) < 3 || args[0] != "certs" || args[1] != "renew" {
		return notEmulated(args...)
	}
	for _, a := range args[3:] {
		if dir, ok := strings.CutPrefix(a, "--rootfs="); ok {
			root = dir
		}
	}
	names := []string{args[2]}
	if args[2] == "all" {
		names = nil
		for _, c := range kube.AllIssued() {
			names = append(names, c.Name)
		}
		slices.Sort(names)
	}
	for _, name := range names {
		i := slices.IndexFunc(kube.AllIssued(), func(c kube.Issued) bool { return c.Name == name })
		if i < 0 {
			return fmt.Errorf("unknown certificate %q", name)
		}
		c := kube.AllIssued()[i]
		missing, err := renew(root, c)
		switch {
		case err != nil:
			return fmt.Errorf("failed to renew certificate %s: %w", name, err)
		case missing:
			fmt.Fprintf(out, "MISSING! %s\n", c.Description)
		default:
			fmt.Fprintf(out, "%s renewed\n", c.Description)
		}
	}
	return nil
}

// renew replaces a certificate and its key in place, the key first.
func renew(root string, c kube.Issued) (missing bool, err error) {
	dir := filepath.Join(root, "etc/kubernetes")
	if c.Kubeconfig() {
		return renewKubeconfig(dir, filepath.Join(dir, c.Name))
	}
	base := filepath.Join(dir, "pki", c.File)
	old, err := os.ReadFile(base + ".crt")
	if os.IsNotExist(err) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	cert, key, err := reissue(old, caPath(root, c.CA))
	if err != nil {
		return false, err
	}
	if err := os.WriteFile(base+".key", key, 0o600); err != nil {
		return false, err
	}
	return false, os.WriteFile(base+".crt", cert, 0o644)
}

var (
	certLine = regexp.MustCompile(`client-certificate-data: (\S+)`)
	keyLine  = regexp.MustCompile(`client-key-data: \S+`)
)

func renewKubeconfig(dir, file string) (missing bool, err error) {
	data, err := os.ReadFile(file)
	if os.IsNotExist(err) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	m := certLine.FindSubmatch(data)
	if m == nil {
		return false, fmt.Errorf("no client-certificate-data in %s", file)
	}
	old, err := base64.StdEncoding.DecodeString(string(m[1]))
	if err != nil {
		return false, err
	}
	cert, key, err := reissue(old, filepath.Join(dir, "pki/ca"))
	if err != nil {
		return false, err
	}
	data = certLine.ReplaceAll(data, []byte("client-certificate-data: "+base64.StdEncoding.EncodeToString(cert)))
	data = keyLine.ReplaceAll(data, []byte("client-key-data: "+base64.StdEncoding.EncodeToString(key)))
	return false, os.WriteFile(file, data, 0o600)
}

// reissue issues a certificate like old that is valid for a year, signed by the CA whose
// files start with ca.
func reissue(old []byte, ca string) (cert, key []byte, err error) {
	was, err := parseCert(old)
	if err != nil {
		return nil, nil, err
	}
	return issueLike(was, ca)
}

// issueLike is reissue for a certificate that is parsed.
func issueLike(was *x509.Certificate, ca string) (cert, key []byte, err error) {
	data, err := os.ReadFile(ca + ".crt")
	if err != nil {
		return nil, nil, err
	}
	caCert, err := parseCert(data)
	if err != nil {
		return nil, nil, err
	}
	if data, err = os.ReadFile(ca + ".key"); err != nil {
		return nil, nil, err
	}
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, nil, fmt.Errorf("%s.key: not PEM", ca)
	}
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, nil, err
	}
	signer, ok := parsed.(crypto.Signer)
	if !ok {
		return nil, nil, fmt.Errorf("%s.key: not a signing key", ca)
	}
	t := x509.Certificate{
		Subject: was.Subject, DNSNames: was.DNSNames, IPAddresses: was.IPAddresses,
		ExtKeyUsage: was.ExtKeyUsage, KeyUsage: was.KeyUsage, BasicConstraintsValid: true,
	}
	now := time.Now()
	return issue(t, authority{caCert, signer}, now.Add(-5*time.Minute), now.Add(365*24*time.Hour))
}

func parseCert(data []byte) (*x509.Certificate, error) {
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, fmt.Errorf("not a PEM certificate")
	}
	return x509.ParseCertificate(block.Bytes)
}
