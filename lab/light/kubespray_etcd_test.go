//go:build full

package light_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube"
	"certbook/lab/light"
)

const kubesprayDir = "/etc/ssl/etcd/ssl/"

// startWithEtcdUnits returns a master whose etcd is that of Kubespray, with a second unit for events.
func startWithEtcdUnits(t *testing.T) *light.Host {
	t.Helper()
	host := light.Start(t, light.Options{})
	for _, name := range []string{"kubespray-etcd.sh", "systemctl-with-etcd.sh"} {
		script, err := os.ReadFile("testdata/" + name)
		require.NoError(t, err)
		host.Write(t, "/root/"+name, script)
	}
	host.Must(t, "mv /usr/local/bin/systemctl /usr/local/bin/systemctl-without-etcd && install systemctl-with-etcd.sh /usr/local/bin/systemctl")
	host.Must(t, "sh kubespray-etcd.sh")
	require.Eventually(t, func() bool { return !host.Running(kube.Etcd) }, time.Minute, 100*time.Millisecond)
	host.Must(t, "systemctl restart etcd && systemctl restart etcd-events")
	host.Restart(t, kube.APIServer)
	host.AwaitHealthy(t)
	return host
}

// TestCAOfEtcdUnits extends and rotates the CA under real members of etcd and a real API server.
func TestCAOfEtcdUnits(t *testing.T) {
	host := startWithEtcdUnits(t)
	accepts := func(port, pair string) bool {
		return host.Run(t, "etcdctl --command-timeout=3s --endpoints=https://127.0.0.1:"+port+" --cacert="+kubesprayDir+"ca.pem"+
			" --cert="+pair+".pem --key="+pair+"-key.pem get key").Code == 0
	}
	host.Must(t, "cp "+kubesprayDir+"admin-m1* /root")

	events := host.Must(t, "cat /run/light/etcd-events.unit")
	host.Must(t, "certbook run extend-ca --yes --set 'cas=[etcd-ca]'")
	require.NotEqual(t, host.Must(t, "cat /run/light/etcd-events.unit"), events)
	host.Must(t, "openssl x509 -checkend 31000000 -in "+kubesprayDir+"member-m1.pem")

	out := host.Run(t, "certbook run rotate-ca --yes --set 'cas=[etcd-ca]'")
	require.Contains(t, out.Stdout, "is at stage 2 of 3", out.Stderr)
	require.True(t, accepts("2383", "/root/admin-m1"), "the old CA is still trusted")
	host.Must(t, "certbook run rotate-ca --yes --set 'cas=[etcd-ca]' --set stage=drop")
	for _, port := range []string{"2379", "2383"} {
		require.True(t, accepts(port, kubesprayDir+"admin-m1"), port)
		require.False(t, accepts(port, "/root/admin-m1"), port)
	}
	host.Must(t, "kubectl --kubeconfig /etc/kubernetes/admin.conf create configmap after-the-rotation")
	host.Must(t, "certbook check")
}

// TestRenewalOfEtcdUnits runs systemd-etcd under real members of etcd and a real API server. The CA is due as well, so
// they all must restart.
func TestRenewalOfEtcdUnits(t *testing.T) {
	host := startWithEtcdUnits(t)
	const lasts = "openssl x509 -checkend 31000000"
	servedAt := func(port string) string {
		return "openssl s_client -connect 127.0.0.1:" + port + " </dev/null | "
	}
	require.Contains(t, host.Run(t, servedAt("2379")+lasts).Stdout, "will expire")

	host.Must(t, "certbook run systemd-etcd --yes")
	for _, name := range []string{"ca", "member-m1", "admin-m1", "node-m1"} {
		host.Must(t, lasts+" -in "+kubesprayDir+name+".pem")
	}
	for _, port := range []string{"2379", "2383"} {
		host.Must(t, servedAt(port)+lasts)
	}
	host.Must(t, "kubectl --kubeconfig /etc/kubernetes/admin.conf create configmap after-the-renewal")
	host.Must(t, "certbook check")
}

// TestEtcdUnitWithASeparateHTTPPort has a member whose client port speaks only gRPC. The API server's certificate must
// still be proven there, and one that etcd refuses must not pass.
func TestEtcdUnitWithASeparateHTTPPort(t *testing.T) {
	host := startWithEtcdUnits(t)
	host.Must(t, "echo ETCD_LISTEN_CLIENT_HTTP_URLS=https://127.0.0.1:2385 >>/etc/etcd.env && systemctl restart etcd")
	host.AwaitHealthy(t)

	host.Must(t, "certbook run systemd-etcd --yes")
	host.Must(t, "openssl s_client -connect 127.0.0.1:2379 </dev/null | openssl x509 -checkend 31000000")

	host.Write(t, "/root/verify.yaml", []byte(
		"{version: 1, name: verify, plays: [{name: verify, hosts: all, steps: [{id: verify, action: verify-etcd-certs, with: {within: 3s}}]}]}"))
	host.Must(t, "certbook run /root/verify.yaml --yes")
	host.Must(t, "cd "+kubesprayDir+" && openssl req -x509 -key node-m1-key.pem -subj /CN=stranger -out node-m1.pem")
	refused := host.Run(t, "certbook run /root/verify.yaml --yes")
	require.NotZero(t, refused.Code)
	require.Contains(t, refused.Stdout+refused.Stderr, "asked with "+kubesprayDir+"node-m1.pem")
}
