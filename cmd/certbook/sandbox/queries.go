package sandbox

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"certbook/actions/kube"
)

// This file emulates the queries that authors put into their own steps. Certbook itself uses none of them.

// newTable returns a writer that aligns columns as kubeadm and kubectl do.
func newTable(out io.Writer) *tabwriter.Writer { return tabwriter.NewWriter(out, 6, 4, 3, ' ', 0) }

// checkExpiration prints the tables of 'kubeadm certs check-expiration'.
func checkExpiration(root string, out io.Writer) error {
	issued := slices.SortedFunc(slices.Values(kube.AllIssued()), func(a, b kube.Issued) int { return strings.Compare(a.Name, b.Name) })
	table := newTable(out)
	fmt.Fprintln(table, "CERTIFICATE\tEXPIRES\tRESIDUAL TIME\tCERTIFICATE AUTHORITY\tEXTERNALLY MANAGED")
	for _, c := range issued {
		cert, err := readIssued(root, c)
		if errors.Is(err, fs.ErrNotExist) {
			fmt.Fprintf(table, "!MISSING! %s\t\t\t\t\n", c.Name)
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", c.Name, expiryColumns(cert), c.CA, isExternal(root, c.CA))
	}
	fmt.Fprintln(table, "\nCERTIFICATE AUTHORITY\tEXPIRES\tRESIDUAL TIME\tEXTERNALLY MANAGED")
	for _, ca := range []string{"ca", "etcd-ca", "front-proxy-ca"} {
		cert, err := readCertificate(caPath(root, ca) + ".crt")
		if err != nil {
			return fmt.Errorf("%s: %w", ca, err)
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", ca, expiryColumns(cert), isExternal(root, ca))
	}
	return table.Flush()
}

func readIssued(root string, c kube.Issued) (*x509.Certificate, error) {
	if !c.Kubeconfig() {
		return readCertificate(filepath.Join(root, "etc/kubernetes/pki", c.File+".crt"))
	}
	client, err := readKubeconfig(root, filepath.Join(root, "etc/kubernetes", c.Name))
	if err != nil {
		return nil, err
	}
	return parseCert(client.Cert)
}

func readCertificate(file string) (*x509.Certificate, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return parseCert(data)
}

// caPath returns the path of a CA's files, without the extension.
func caPath(root, ca string) string {
	return filepath.Join(root, "etc/kubernetes/pki", strings.Replace(ca, "etcd-", "etcd/", 1))
}

// isExternal says whether a master lacks the key of a CA.
func isExternal(root, ca string) string {
	if _, err := os.Stat(caPath(root, ca) + ".key"); err != nil {
		return "yes"
	}
	return "no"
}

func expiryColumns(cert *x509.Certificate) string {
	return cert.NotAfter.UTC().Format("Jan 02, 2006 15:04 MST") + "\t" + inLargestUnit(time.Until(cert.NotAfter))
}

// inLargestUnit writes a duration as Kubernetes does in tables, such as 364d or 9y.
func inLargestUnit(d time.Duration) string {
	const day = 24 * time.Hour
	for i, unit := range []time.Duration{365 * day, day, time.Hour, time.Minute, time.Second} {
		if d >= unit {
			return fmt.Sprintf("%d%c", d/unit, "ydhms"[i])
		}
	}
	return "<invalid>"
}

// asksForNodes reports whether kubectl's arguments are "get nodes", with no flags but --kubeconfig and --no-headers.
func asksForNodes(args []string) bool {
	kubeconfig := flagValue(args, "--kubeconfig")
	known := []string{"--kubeconfig", kubeconfig, "--kubeconfig=" + kubeconfig, "--no-headers"}
	words := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return slices.Contains(known, arg) })
	return slices.Contains([]string{"get nodes", "get node", "get no"}, strings.Join(words, " "))
}

// getNodes prints the table of 'kubectl get nodes'. The API server must accept the request first.
func getNodes(root string, args []string, out io.Writer) error {
	if err := askAPIServer(root, args, "/api/v1/nodes"); err != nil {
		return err
	}
	table := newTable(out)
	if !slices.Contains(args, "--no-headers") {
		fmt.Fprintln(table, "NAME\tSTATUS\tROLES\tAGE\tVERSION")
	}
	ca, err := readCertificate(caPath(root, "ca") + ".crt") // The cluster is as old as its CA.
	if err != nil {
		return err
	}
	for _, name := range masterNames {
		node := filepath.Join(filepath.Dir(root), name)
		fmt.Fprintf(table, "%s\t%s\tcontrol-plane\t%s\t%s\n", name, nodeStatus(node), inLargestUnit(time.Since(ca.NotBefore)), Version)
	}
	return table.Flush()
}

// nodeStatus calls a master ready if its kubelet runs, and has a certificate that its API server accepts.
func nodeStatus(root string) string {
	state, unitErr := readUnit(root, "kubelet")
	client, configErr := readKubeconfig(root, filepath.Join(root, "etc/kubernetes/kubelet.conf"))
	if state == stopped || errors.Join(unitErr, configErr, client.checkAccepted(context.Background())) != nil {
		return "NotReady"
	}
	return "Ready"
}
