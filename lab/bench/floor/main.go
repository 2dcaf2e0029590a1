// Command floor does the minimum that a check of many hosts requires: it logs in to
// each over SSH, reads files in one session, and prints when the first certificate in
// them expires.
//
//	floor ADDRESS KEY KNOWN_HOSTS HOSTS AT_ONCE FILE... [HOST:PORT...]
//
// If the files are not only certificates, it does what a complete check needs. The host also
// sends the time, its containers, the attributes of the files, the public key of each
// private key, and the cluster's API servers and nodes. It sends no keys in kubeconfigs, but their
// certificates, which are read too. A CA must have signed each. At the same time, TLS handshakes
// show which certificates the servers at HOST:PORT use.
package main

import (
	"bytes"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"gopkg.in/yaml.v3"

	"certbook/lab/bench/login"
)

func main() {
	if err := check(os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5], os.Args[6:]); err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err)
		os.Exit(1)
	}
}

func check(address, key, known, hosts, atOnce string, files []string) error {
	config, err := login.Config(key, known)
	if err != nil {
		return err
	}
	n, err := strconv.Atoi(hosts)
	if err != nil {
		return err
	}
	most, err := strconv.Atoi(atOnce)
	if err != nil {
		return err
	}

	slots := make(chan struct{}, most)
	ends, errs := make([]time.Time, n), make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		slots <- struct{}{}
		all.Go(func() {
			ends[i], errs[i] = first(address, config, files)
			<-slots
		})
	}
	all.Wait()
	for i := range n {
		if errs[i] != nil {
			return fmt.Errorf("host %d: %w", i, errs[i])
		}
		fmt.Println(i, ends[i])
	}
	return nil
}

// first returns when the first certificate on a host expires.
func first(address string, config *ssh.ClientConfig, files []string) (time.Time, error) {
	conn, err := ssh.Dial("tcp", address, config)
	if err != nil {
		return time.Time{}, err
	}
	defer conn.Close()
	session, err := conn.NewSession()
	if err != nil {
		return time.Time{}, err
	}
	defer session.Close()
	var servers []string
	if i := slices.IndexFunc(files, func(name string) bool { return !strings.HasPrefix(name, "/") }); i >= 0 {
		files, servers = files[:i], files[i:]
	}
	served := make(chan error, len(servers))
	for _, server := range servers {
		go func() { served <- handshake(conn, server) }()
	}
	names := strings.Join(files, " ")
	if !strings.Contains(names, ".conf") {
		out, err := session.Output("cat " + names)
		if err != nil {
			return time.Time{}, err
		}
		var f found
		err = f.add(out, len(files))
		return f.end, err
	}
	keys := []string{"/etc/kubernetes/pki/sa.key", "/var/lib/kubelet/pki/kubelet-client-current.pem"}
	for _, name := range files {
		if base, pair := strings.CutSuffix(name, ".crt"); pair {
			keys = append(keys, base+".key")
		}
	}
	out, err := session.Output("{ cat " + strings.Join(keys, " ") + "; sed -n 's/.*client-key-data: //p' /etc/kubernetes/*.conf | base64 -d; } | OPENSSL_CONF=/dev/null openssl storeutl -keys -noout -text /dev/stdin | sed -n '/^modulus:/,/^pub/p' | tr -d ': \\n'; echo; " +
		"date +%s.%N; stat -L -c '%n %f %u %g %s %Y' " + names + "; grep -v client-key-data " + names + "; crictl ps -o json; " +
		"kubectl get --raw /api/v1/namespaces/kube-system/pods; kubectl get --raw /apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases")
	if err != nil {
		return time.Time{}, err
	}
	content := map[string][]byte{}
	public, out, _ := bytes.Cut(out, []byte("\n"))
	for line := range bytes.Lines(out) {
		if name, text, ok := bytes.Cut(line, []byte(":")); ok {
			content[string(name)] = append(content[string(name)], text...)
		}
	}
	var f found
	for _, name := range files {
		if strings.HasSuffix(name, ".conf") {
			err = f.addKubeconfig(content[name])
		} else {
			err = f.add(content[name], 0)
		}
		if err == nil && strings.HasSuffix(name, ".crt") && !bytes.Contains(public, fmt.Appendf(nil, "%x", f.last.PublicKey.(*rsa.PublicKey).N)) {
			err = errors.New("it does not match its private key")
		}
		if err != nil {
			return time.Time{}, fmt.Errorf("%s: %w", name, err)
		}
	}
	for _, c := range f.all {
		signed := func(ca *x509.Certificate) bool {
			return bytes.Equal(c.RawIssuer, ca.RawSubject) && c.CheckSignatureFrom(ca) == nil
		}
		if !c.IsCA && !slices.ContainsFunc(f.all, signed) {
			return time.Time{}, fmt.Errorf("no CA has signed %s", c.Subject)
		}
	}
	for range servers {
		if err := <-served; err != nil {
			return time.Time{}, err
		}
	}
	return f.end, nil
}

// handshake shows which certificate a server of the host uses.
func handshake(host *ssh.Client, server string) error {
	conn, err := host.Dial("tcp", server)
	if err != nil {
		return err
	}
	defer conn.Close()
	c := tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) // the certificate is compared with a file
	if err := c.Handshake(); err != nil {
		return err
	}
	if len(c.ConnectionState().PeerCertificates) == 0 {
		return fmt.Errorf("%s serves no certificate", server)
	}
	return nil
}

// found is what a host's certificates have in common.
type found struct {
	end  time.Time
	last *x509.Certificate
	all  []*x509.Certificate
}

// add adds the certificates in a text, which must be at least as many as wanted.
func (f *found) add(text []byte, wanted int) error {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return err
		}
		f.last, f.all = cert, append(f.all, cert)
		if wanted--; f.end.IsZero() || cert.NotAfter.Before(f.end) {
			f.end = cert.NotAfter
		}
	}
	if wanted > 0 {
		return fmt.Errorf("%d certificates are missing", wanted)
	}
	return nil
}

func (f *found) addKubeconfig(text []byte) error {
	var config struct {
		Clusters []struct {
			Cluster struct {
				CA string `yaml:"certificate-authority-data"`
			}
		}
		Users []struct {
			User struct {
				Certificate string `yaml:"client-certificate-data"`
			}
		}
	}
	if err := yaml.Unmarshal(text, &config); err != nil {
		return err
	}
	all := ""
	for _, c := range config.Clusters {
		all += c.Cluster.CA + "\n"
	}
	for _, u := range config.Users {
		all += u.User.Certificate + "\n"
	}
	for data := range strings.FieldsSeq(all) {
		text, err := base64.StdEncoding.DecodeString(data)
		if err != nil {
			return err
		}
		if err := f.add(text, 1); err != nil {
			return err
		}
	}
	return nil
}
