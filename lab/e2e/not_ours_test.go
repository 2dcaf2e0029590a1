//go:build e2e

package e2e_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// onlyPartlyOurs returns the situations in which a repair does its part, and names what is left.
func onlyPartlyOurs() []situation {
	return []situation{{
		name:              "on-each-master-in-turn",
		needsThreeMasters: true,
		who:               func(t *testing.T) *person { return onNode(t, lab.Nodes[0], "ops") },
		arrange:           expiredAnd("true"),
		cause:             "this master is done",
		act: func(t *testing.T, _ *person, first reply) {
			require.Contains(t, first.words(), "certbook repair -i "+lab.Nodes[0].Address)
			for _, n := range lab.Nodes[1:] {
				require.Contains(t, first.words(), n.Name)
				other := onNode(t, n, "ops")
				require.Contains(t, []int{0, attention}, other.types(t, other.repair).code)
			}
			eventually(t, func() error { return lab.Healthy(t.Context()) })
		},
	}, {
		name:              "master-was-reset",
		reports:           []string{"weaveworks/wksctl#284"},
		needsThreeMasters: true,
		arrange: func(t *testing.T, p *person) {
			expiredAnd("true")(t, p)
			shell(t, lab.Nodes[2], "mkdir /root/before-reset; mv /etc/kubernetes/* /root/before-reset")
		},
		cause: "on m3: remove its member from etcd",
		act: func(t *testing.T, p *person, first reply) {
			require.Contains(t, p.types(t, "kubectl get nodes").screen, lab.Nodes[1].Name, "the other two must work")
			list := "KUBECONFIG=/etc/kubernetes/admin.conf " + first.advice(t, "kubectl -n kube-system exec")
			require.Contains(t, shell(t, lab.Nodes[0], list), lab.Nodes[2].Name)
			shell(t, lab.Nodes[2], "mv /root/before-reset/* /etc/kubernetes; rmdir /root/before-reset")
		},
	}, {
		name:    "address-has-changed",
		reports: []string{"kubernetes/kubeadm#3299"},
		arrange: func(t *testing.T, p *person) {
			expiredAnd("sed -i 's/"+lab.Nodes[0].Address+"/192.0.2.99/g' "+manifestDir+"/*.yaml")(t, p)
		},
		cause: "the address 192.0.2.99 in its manifests is no longer one of this host",
		act: func(t *testing.T, _ *person, first reply) {
			require.NotContains(t, first.screen, "==>", "no run has begun")
			shell(t, lab.Nodes[0], "sed -i 's/192.0.2.99/"+lab.Nodes[0].Address+"/g' "+manifestDir+"/*.yaml")
		},
	}, {
		name:    "database-of-etcd-is-damaged",
		reports: []string{"etcd-io/etcd#11949"},
		arrange: expiredAnd("cp -p " + etcdDatabase + " /root/db; dd if=/dev/zero of=" + etcdDatabase + " bs=16k count=1 conv=notrunc"),
		cause:   "its database is damaged",
		act:     does("mv /root/db " + etcdDatabase + "; systemctl restart kubelet"),
	}, {
		name:    "load-balancer-is-down",
		reports: []string{"kube-vip/kube-vip#802"},
		arrange: func(t *testing.T, p *person) {
			afterwards(t, lab.Nodes[0], "iptables -w -D "+refuseBalancer()+" || true")
			expiredAnd("iptables -w -I "+refuseBalancer())(t, p)
		},
		cause: "load balancer or virtual address",
		act:   func(t *testing.T, _ *person, _ reply) { shell(t, lab.Nodes[0], "iptables -w -D "+refuseBalancer()) },
	}, {
		name: "kubelet-logs-elsewhere",
		arrange: func(t *testing.T, p *person) {
			const dropIn = "/run/systemd/system/kubelet.service.d"
			afterwards(t, lab.Nodes[0], "rm -r "+dropIn+"; systemctl daemon-reload")
			expiredAnd("mkdir -p "+dropIn+"; printf '[Service]\\nStandardOutput=null\\n' >"+dropIn+"/silent.conf; systemctl daemon-reload")(t, p)
		},
	}}
}

const etcdDatabase = "/var/lib/etcd/member/snap/db"

// refuseBalancer returns the rule of iptables with which a node cannot reach the lab's load balancer.
func refuseBalancer() string {
	address, port, _ := strings.Cut(lab.Balancer(), ":")
	return "OUTPUT -d " + address + " -p tcp --dport " + port + " -j REJECT --reject-with tcp-reset"
}
