//go:build full

package services

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	tlsFile   = "lb1/etc/haproxy/tls.pem"
	siteCA    = "m1/etc/site-ca/ca"
	clusterCA = "m1/etc/kubernetes/pki/ca"
)

var allHosts = []string{"m1", "m2", "m3", "lb1"}

// TestRenewal renews a load balancer without Kubernetes and a registry on a master, although none of kubeadm's
// certificates is due, and rolls that back.
func TestRenewal(t *testing.T) {
	t.Parallel()
	s := newSite(t).withMasters()
	s.newCA(siteCA)
	port := s.haproxy(siteCA, "DNS:shop.example", "")
	s.issue("m2/etc/registry/tls", siteCA, "/CN=registry", "DNS:registry.example")
	s.put("m2/etc/systemd/system/registry.service", "")
	s.inventory(allHosts, fmt.Sprintf(`vars:
  other_certificates:
    - {hosts: lb1, file: /etc/haproxy/tls.pem, ca: /etc/site-ca/ca.crt, ca_host: m1, reload: haproxy, port: %d}
    - {hosts: m2, file: /etc/registry/tls.crt, key: /etc/registry/tls.key, ca: /etc/site-ca/ca.crt, ca_host: m1, restart: registry}
`, port))
	oldFile, oldSerial, oldRegistry := s.text(tlsFile), s.serial(tlsFile), s.text("m2/etc/registry/tls.key")

	require.Contains(t, s.certbook(3, "check"), "on lb1: /etc/haproxy/tls.pem")
	require.Contains(t, s.certbook(0, "plan"), "reload haproxy")
	require.Equal(t, oldFile, s.text(tlsFile))

	renewal := s.certbook(4, "run --unattended --limit m1,m2,lb1"+s.logPlaces())
	require.Regexp(t, `on m3 have less than 10d left: kube-apiserver \(in memory\)$`, renewal, "only the master that was left out has one")
	require.Regexp(t, "^(run\n)+before m2\nafter m2\nbefore lb1\nafter lb1\n$", s.text("places"))
	require.NotEqual(t, oldSerial, s.serial(tlsFile))
	require.Equal(t, s.serial(tlsFile), s.served(port, siteCA+".crt", "-verify_hostname shop.example"))
	require.Equal(t, "reload -- haproxy\n", s.text("lb1/reloads"))
	require.Equal(t, "restart registry\n", s.text("m2/run/demo/systemctl.log"))
	require.Equal(t, "640\n", s.sh("stat -c %%a %s", tlsFile))
	require.Contains(t, s.text(tlsFile), s.text(siteCA+".crt"))
	require.Contains(t, s.text(tlsFile), s.text("made/dh.pem"))
	s.sh("openssl verify -attime $(date -d '360 days' +%%s) -CAfile %s.crt m2/etc/registry/tls.crt", siteCA)
	for _, key := range []string{"m2/etc/registry/tls.key", siteCA + ".key"} {
		found := s.sh("grep -rlF -- '%s' . | grep -v /var/lib/certbook/replaced/", strings.Split(s.text(key), "\n")[2])
		require.Equal(t, "./"+key+"\n", found, "a key is neither in a log nor on another host")
	}
	require.Contains(t, s.certbook(0, "check --warn 1d"), "4 hosts: all ")

	s.certbook(0, "rollback --yes "+runID(renewal))
	require.Equal(t, oldFile, s.text(tlsFile))
	require.Equal(t, oldRegistry, s.text("m2/etc/registry/tls.key"))
	require.Equal(t, oldSerial, s.served(port, siteCA+".crt", ""))
	require.Equal(t, "restart registry\nrestart registry\n", s.text("m2/run/demo/systemctl.log"))
}

// ownPlaybook has the one action for an entry of lb1.
func (s site) ownPlaybook(entry string) {
	s.inventory([]string{"lb1", "vault"}, "")
	s.put("own.yaml", `version: 1
name: own
vars: {wait: 1m}
plays:
  - name: haproxy
    hosts: lb1
    on_failure: rollback
    steps:
      - {id: tls, action: renew-other-certs, with: {wait: "${vars.wait}", certificates: [{file: /etc/haproxy/tls.pem, reload: haproxy, `+entry+`}]}}
`)
}

// TestOwnPlaybook has a reload without effect, and a run that is killed before its reload.
func TestOwnPlaybook(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.newCA("vault/ca/ca")
	port := s.haproxy("vault/ca/ca", "DNS:shop.example", "")
	s.ownPlaybook(fmt.Sprintf("ca: /ca/ca.crt, ca_host: vault, port: %d", port))
	oldFile, oldSerial := s.text(tlsFile), s.serial(tlsFile)

	s.put("lb1/deaf", "")
	require.Contains(t, s.certbook(1, "run own.yaml --yes --set wait=3s"), "all changes were rolled back")
	require.Equal(t, oldFile, s.text(tlsFile))

	s.sh("mv lb1/deaf lb1/hangs")
	killed := exec.Command(s.program, "run", "own.yaml", "--yes", "-i", "inventory.yaml", "--run-dir", "runs")
	killed.Dir, killed.Env = s.dir, append(os.Environ(), "CERTBOOK_SANDBOX="+s.dir)
	require.NoError(t, killed.Start())
	hangs := func() bool { _, err := os.Stat(filepath.Join(s.dir, "lb1/hanging")); return err == nil }
	require.Eventually(t, hangs, 5*time.Minute, 50*time.Millisecond)
	require.NoError(t, killed.Process.Kill())
	require.Error(t, killed.Wait())
	s.sh("rm lb1/hangs")
	require.Equal(t, oldSerial, s.served(port, "vault/ca/ca.crt", ""))

	resumed := s.certbook(0, "resume --yes")
	require.NotEqual(t, oldSerial, s.serial(tlsFile))
	require.Equal(t, s.serial(tlsFile), s.served(port, "vault/ca/ca.crt", ""))
	require.Contains(t, s.certbook(0, "run own.yaml --yes"), "nothing to change")

	s.certbook(0, "rollback --yes "+runID(resumed))
	require.Equal(t, oldSerial, s.served(port, "vault/ca/ca.crt", ""))
}

func TestExternalCA(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.newCA("company/ca")
	port := s.haproxy("company/ca", "DNS:shop.example", "")
	s.ownPlaybook(fmt.Sprintf("external: true, port: %d", port))
	oldFile := s.text(tlsFile)
	const request = "certbook-requests/lb1/etc@haproxy@tls.pem"
	const sign = "openssl x509 -req -in %[1]s.csr -CA company/ca.crt -CAkey company/ca.key -days 90 -out %[1]s.crt %s"

	require.Contains(t, s.certbook(3, "run own.yaml --yes"), "sign "+request+".csr")
	s.sh(sign, request, "")
	require.Contains(t, s.certbook(3, "run own.yaml --yes"), "the subject alternative names are different")
	require.Equal(t, oldFile, s.text(tlsFile))

	s.sh(sign, request, "-copy_extensions copy")
	s.certbook(0, "run own.yaml --yes")
	require.Equal(t, s.serial(request+".crt"), s.served(port, "company/ca.crt", "-verify_hostname shop.example"))
	require.Contains(t, s.text(tlsFile), s.text("company/ca.crt"))
}

// TestRotation has a load balancer with a certificate of the cluster's CA, which also trusts that CA, and a
// certificate on a master that is only listed after the drop has been refused.
func TestRotation(t *testing.T) {
	t.Parallel()
	s := newSite(t).withMasters()
	s.sh("mkdir -p lb1/etc/haproxy; cp %[1]s.crt old-ca.crt; cp %[1]s.crt lb1/etc/haproxy/clients.pem", clusterCA)
	port := s.haproxy(clusterCA, "DNS:kubernetes.default.svc", "ca-file lb1/etc/haproxy/clients.pem verify optional")
	s.issue("made/agent", clusterCA, "/CN=system:konnectivity-server", "DNS:agent")
	const conf = "m1/etc/kubernetes/konnectivity-server.conf"
	s.sh(`sed -e "s|client-certificate-data:.*|client-certificate-data: $(base64 -w0 made/agent.crt)|" \
		-e "s|client-key-data:.*|client-key-data: $(base64 -w0 made/agent.key)|" m1/etc/kubernetes/scheduler.conf >%s`, conf)
	list := func(more, entries string) {
		s.inventory(allHosts, fmt.Sprintf(`vars:
  other_certificates:
    - {hosts: lb1, file: /etc/haproxy/tls.pem, ca: ca, ca_copy: /etc/haproxy/clients.pem, reload: haproxy, port: %d%s}
%s`, port, more, entries))
	}
	list("", "")
	const allow = `allow: ["kubernetes.default.svc"]`
	require.Contains(t, s.certbook(3, "check"), allow)

	list(", "+allow, "")
	const rotate = "run rotate-ca --yes --set 'cas=[ca]'"
	s.certbook(3, rotate+s.logPlaces())
	require.Equal(t, 2, strings.Count(s.text("places"), "before lb1\nafter lb1\n"), "once for each stage")
	s.sh("openssl x509 -in %s.crt -out new-ca.crt", clusterCA)
	require.NotEqual(t, s.text("old-ca.crt"), s.text("new-ca.crt"))
	_, clientCAs, _ := strings.Cut(s.sh("openssl s_client -connect 127.0.0.1:%d </dev/null 2>&1", port), "Acceptable client certificate CA names")
	for _, trusted := range []string{"old-ca.crt", "new-ca.crt"} {
		require.Equal(t, s.serial(tlsFile), s.served(port, trusted, ""), "a client that trusts %s", trusted)
		require.Contains(t, clientCAs, strings.TrimPrefix(s.sh("openssl x509 -noout -subject -in %s", trusted), "subject="))
	}

	require.Contains(t, s.certbook(3, rotate+" --set stage=drop"),
		"other_certificates: [{file: /etc/kubernetes/konnectivity-server.conf, ca: ca, hosts: masters}]")
	list(", "+allow, "    - {file: /etc/kubernetes/konnectivity-server.conf, ca: ca, hosts: m1}\n")
	s.certbook(0, rotate+" --set stage=drop")
	s.sh("sed -n 's/.*client-certificate-data: //p' %s | base64 -d | openssl verify -CAfile new-ca.crt", conf)
	require.Equal(t, s.text("new-ca.crt"), s.text("lb1/etc/haproxy/clients.pem"))
	require.Equal(t, s.serial(tlsFile), s.served(port, "new-ca.crt", ""))
}
