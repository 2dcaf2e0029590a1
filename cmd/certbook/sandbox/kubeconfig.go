package sandbox

import (
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"os"
	"strings"
)

// kubeconfigUser is 'kubeadm kubeconfig user': it prints a kubeconfig with a new certificate.
func kubeconfigUser(c call) error {
	if c.flag("client-name") == "" || c.flag("config") == "" {
		return c.notEmulated()
	}
	groups := strings.FieldsFunc(strings.Join(c.flags["org"], ","), func(r rune) bool { return r == ',' })
	t := template(c.flag("client-name"), groups, x509.ExtKeyUsageClientAuth)
	config, err := readConfiguration(c)
	if err != nil {
		return err
	}
	trusted, err := os.ReadFile(config.caPath("ca") + ".crt")
	if err != nil {
		return err
	}
	cert, key, err := issueLike(&t, config.caPath("ca"), config.Validity)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.out, "%s\n", kubeconfigText(trusted, config.server(), t.Subject.CommonName,
		"client-certificate-data: "+base64.StdEncoding.EncodeToString(cert), "client-key-data: "+base64.StdEncoding.EncodeToString(key)))
	return err
}
