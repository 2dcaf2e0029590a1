package renewal_test

import (
	"crypto"
	"crypto/tls"
	"crypto/x509/pkix"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// pair loads a certificate of a host with its key.
func (s splitSandbox) pair(host, name string) kubetest.Signer {
	s.Helper()
	pair, err := tls.LoadX509KeyPair(s.PKI(host, name+".crt"), s.PKI(host, name+".key"))
	require.NoError(s, err)
	return kubetest.Signer{Cert: pair.Leaf, Key: pair.PrivateKey.(crypto.Signer)}
}

// signAgain gives a certificate of a host another CA and other groups, and leaves it five days.
func (s splitSandbox) signAgain(host, name string, ca kubetest.Signer, groups ...string) {
	s.Helper()
	old := s.pair(host, name)
	old.Cert.Subject = pkix.Name{CommonName: old.Cert.Subject.CommonName, Organization: groups}
	old.Cert.RawSubject, old.Cert.AuthorityKeyId = nil, nil
	old.Cert.NotBefore, old.Cert.NotAfter = time.Now().AddDate(-1, 0, 5), time.Now().AddDate(0, 0, 5)
	nodetest.Put(s.T, s.PKI(host, name+".crt"), string(kubetest.Sign(s.T, old.Cert, &ca, old.Key).PEM()), 0o644)
}

// copyToM2 copies files below /etc/kubernetes from another host to m2.
func (s splitSandbox) copyToM2(from string, files ...string) {
	s.Helper()
	for _, file := range files {
		text := nodetest.Text(s.T, filepath.Join(s.Dir, from, "etc/kubernetes", file))
		nodetest.Put(s.T, filepath.Join(s.Dir, "m2", "etc/kubernetes", file), text, 0o600)
	}
}

// playbookForM2 writes a playbook with one step for m2, and returns its path.
func (s splitSandbox) playbookForM2(step string) string {
	s.Helper()
	file := filepath.Join(s.Dir, "own.yaml")
	nodetest.Put(s.T, file, "{version: 1, name: own, plays: [{name: own, hosts: m2, steps: [{id: own, "+step+"}]}]}", 0o600)
	return file
}

// cutOff makes a host of the inventory unreachable.
func (s splitSandbox) cutOff(host string) {
	s.Helper()
	text := regexp.MustCompile(host+`: \{.*`).ReplaceAllString(nodetest.Text(s.T, s.Inventory), host+": {address: 127.0.0.1, ssh: {port: 1}}")
	nodetest.Put(s.T, s.Inventory, text, 0o600)
}

const (
	etcdClient     = "apiserver-etcd-client"
	kubeadmSubject = "CN=kube-apiserver-etcd-client"
)

func TestLostEtcdClientGetsTheSubjectOfKubeadm(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	for _, damage := range []func(){
		func() { s.remove("m1", "etc/kubernetes/pki/"+etcdClient+".*") },
		func() { s.remove("m1", "etc/kubernetes/pki/"+etcdClient+".key") },
		func() {
			nodetest.Put(t, s.PKI("m1", etcdClient+".key"), nodetest.Text(t, s.PKI("m1", "apiserver.key")), 0o600)
		},
		func() { // A copy beside it is the model for any other lost certificate.
			nodetest.Put(t, s.PKI("m1", etcdClient+".crt.old"), nodetest.Text(t, s.PKI("m1", etcdClient+".crt")), 0o644)
			nodetest.Put(t, s.PKI("m1", etcdClient+".crt"), "", 0o644)
		},
	} {
		s.signAgain("m1", etcdClient, s.pair("m3", "etcd/ca"), "chosen")
		damage()
		require.Contains(t, s.ends(0, "repair", "--yes"), "gets the subject")
		require.True(t, s.lasts("m1", etcdClient+".crt"))
		require.Equal(t, kubeadmSubject, s.pair("m1", etcdClient).Cert.Subject.String())
		require.NoFileExists(t, s.PKI("m1", "etcd/ca.key"))
	}

	s.remove("m1", "etc/kubernetes/pki/"+etcdClient+".*")
	s.remove("m3", "etc/kubernetes/pki/etcd/ca.key")
	require.Contains(t, s.ends(3, "repair", "--yes"), "get a new one from the owner of its CA")
}

func TestOneRepairBringsBackAnExpiredEtcdAndALostClient(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	for _, member := range []string{"m2", "m3"} {
		s.expire(member, "etcd/server", "etcd/peer", "etcd/healthcheck-client")
	}
	s.remove("m1", "etc/kubernetes/pki/apiserver*", "etc/kubernetes/pki/front-proxy-client.*")
	s.ends(0, "repair", "--yes")
	require.True(t, s.lasts("m2", "etcd/peer.crt"))
	require.True(t, s.lasts("m1", etcdClient+".crt"))
}

func TestMasterCannotChooseTheGroupsOfItsEtcdClient(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.signAgain("m1", etcdClient, s.pair("m1", "ca"), "chosen")
	require.Contains(t, s.ends(1, "run", "external-etcd", "--yes"), "which is not kubeadm's")
	require.NoFileExists(t, filepath.Join(s.Dir, "requests/m1", etcdClient+".crt"))

	s.signAgain("m1", etcdClient, s.pair("m3", "etcd/ca"), "site")
	s.ends(0, "run", "external-etcd", "--yes")
	require.True(t, s.lasts("m1", etcdClient+".crt"))
	require.Equal(t, kubeadmSubject+",O=site", s.pair("m1", etcdClient).Cert.Subject.String(), "etcd's CA had signed that before")

	// Earlier releases have left answered requests without that proof.
	s.remove("requests", "m1/*.identity")
	s.ends(0, "run", "external-etcd", "--yes")
}

func TestMemberWithWrongCertificatesNeedsTheCAKeyOnce(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	repair := []string{"repair", "--yes", "--limit", "masters,etcd"} // The master shows no reason to look at the members.
	for _, damage := range []func(){
		func() { s.remove("m2", "etc/kubernetes/pki/etcd/server.crt") },
		func() { s.copyToM2("m3", "pki/etcd/peer.crt") },
	} {
		damage()
		before := s.KubernetesFiles()
		require.Contains(t, s.ends(3, repair...), "on m2: copy /etc/kubernetes/pki/etcd/ca.key there from m3")
		require.Equal(t, before, s.KubernetesFiles())

		s.copyToM2("m3", "pki/etcd/ca.key")
		s.ends(0, "run", "external-etcd", "--yes")
		s.remove("m2", "etc/kubernetes/pki/etcd/ca.key")
		s.ends(0, "check", "--limit", "masters,etcd")
	}
}

func TestUnreachableMemberWithTheCAKeyIsNamed(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.expire("m2", "etcd/server")
	s.cutOff("m3")
	require.Contains(t, s.ends(4, "repair", "--yes"), "cannot reach m3, and no other member has the key of etcd's CA")

	failure := s.ends(1, "run", s.playbookForM2("action: renew-certs"), "--yes")
	require.Contains(t, failure, "m3 cannot be reached")
	require.NotContains(t, failure, "add the member")
}

// A member that is also a node has a certificate of the cluster's CA, and can call that CA the one of etcd.
func TestMemberIsOnlySignedForWithTheKeyOfEtcd(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	nodetest.Put(t, s.PKI("m2", "etcd/ca.crt"), nodetest.Text(t, s.PKI("m1", "ca.crt")), 0o644)
	s.signAgain("m2", "etcd/server", s.pair("m1", "ca"))
	before := s.KubernetesFiles()
	renewal := s.playbookForM2("action: renew-certs, with: {names: [etcd-server]}")
	require.Contains(t, s.ends(1, "run", renewal, "--yes"), "has the key of etcd's CA")
	require.Equal(t, before, s.KubernetesFiles())
}

func TestEtcdHostGetsNoCertificateOfAMaster(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.copyToM2("m1", "manifests/kube-apiserver.yaml", "pki/ca.crt", "pki/front-proxy-ca.crt", "scheduler.conf")
	for _, withKeyOfEtcd := range []bool{false, true} {
		if withKeyOfEtcd { // The host then needs no other member, so the rules for those do not apply.
			s.copyToM2("m3", "pki/etcd/ca.key")
		}
		before := s.KubernetesFiles()
		for _, step := range []string{
			"action: renew-certs, with: {names: [admin.conf, apiserver, front-proxy-client], missing: generate}",
			"action: gen-kubeconfig, with: {name: kubelet}",
		} {
			s.ends(1, "run", s.playbookForM2(step), "--yes")
			require.Equal(t, before, s.KubernetesFiles(), step)
		}
	}

	// The same files get their certificates once the inventory calls the host a master.
	s.setGroups("masters: {hosts: [m1, m2]}, etcd: {hosts: [m2, m3]}")
	s.ends(0, "run", s.playbookForM2("action: renew-certs, with: {names: [admin.conf], missing: generate}"), "--yes")
	require.FileExists(t, filepath.Join(s.Dir, "m2/etc/kubernetes/admin.conf"))
}

func TestEtcdHostThatIsAWorkerGetsNoCertificateOfAMaster(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.setGroups("masters: {hosts: [m1]}, etcd: {hosts: [m2, m3]}, workers: {hosts: [m2]}")
	s.copyToM2("m1", "manifests/kube-apiserver.yaml", "pki/ca.crt", "pki/front-proxy-ca.crt", "scheduler.conf")
	s.copyToM2("m3", "pki/etcd/ca.key")
	s.ends(1, "run", s.playbookForM2("action: renew-certs, with: {names: [admin.conf], missing: generate}"), "--yes")
	require.NoFileExists(t, filepath.Join(s.Dir, "m2/etc/kubernetes/admin.conf"))
}
