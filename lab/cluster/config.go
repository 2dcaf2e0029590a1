package cluster

import (
	"fmt"
	"slices"
	"strings"
)

// These values are fixed, because the cluster is only for tests and only exists on this
// machine.
const (
	token          = "abcdef.0123456789abcdef"
	certificateKey = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
)

// registration returns the node settings for kubeadm. more is further settings.
func (l *Lab) registration(n Node, more ...string) string {
	return fmt.Sprintf(`{name: %s, criSocket: %q, taints: [], %s}`, n.Name, l.release().runtime().socket, strings.Join(more, ", "))
}

// sandbox returns the setting that tells a kubelet with docker the image of sandboxes.
// containerd has it in its own configuration.
func (l *Lab) sandbox() string {
	if !l.release().docker() {
		return ""
	}
	return fmt.Sprintf("kubeletExtraArgs: {pod-infra-container-image: %q}", l.Image("pause"))
}

func (l *Lab) initConfig(n Node) string {
	return fmt.Sprintf(`apiVersion: kubeadm.k8s.io/%[6]s
kind: InitConfiguration
bootstrapTokens: [{token: %[1]s, ttl: 24h0m0s}]
certificateKey: %[2]s
localAPIEndpoint: {advertiseAddress: %[3]s, bindPort: 6443}
nodeRegistration: %[4]s
---
%[5]s---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: "0%%", nodefs.inodesFree: "0%%", imagefs.available: "0%%", imagefs.inodesFree: "0%%", memory.available: "10Mi"}
%[7]s---
# These settings belong to the kernel, which the nodes share with the machine.
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
conntrack: {maxPerCore: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
`, token, certificateKey, n.Address, l.registration(n, l.sandbox()), l.clusterConfig(l.release().api()), l.release().api(), l.release().kubelet())
}

func (l *Lab) clusterConfig(api string) string {
	return fmt.Sprintf(`apiVersion: kubeadm.k8s.io/%s
kind: ClusterConfiguration
kubernetesVersion: v%s
clusterName: lab
imageRepository: registry.k8s.io
controlPlaneEndpoint: %s
networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/16}
apiServer: {certSANs: [%q, 127.0.0.1, localhost]}
%s`, api, l.Version, l.Balancer(), balancer, l.etcdConfig())
}

func (l *Lab) joinConfig(n Node) string {
	master := ""
	if slices.Contains(l.Nodes, n) {
		master = fmt.Sprintf("controlPlane: {certificateKey: %s, localAPIEndpoint: {advertiseAddress: %s, bindPort: 6443}}\n", certificateKey, n.Address)
	}
	return fmt.Sprintf(`apiVersion: kubeadm.k8s.io/%s
kind: JoinConfiguration
discovery: {bootstrapToken: {apiServerEndpoint: %q, token: %s, unsafeSkipCAVerification: true}}
nodeRegistration: %s
%s`, l.release().api(), l.Balancer(), token, l.registration(n, l.sandbox()), master)
}

func (l *Lab) haproxy() string {
	var servers strings.Builder
	for _, n := range l.Nodes {
		fmt.Fprintf(&servers, "  server %s %s:6443\n", n.Host, n.Address)
	}
	return `global
  maxconn 2000
  stats socket ` + adminSocket + ` mode 600 level admin
  log stdout format raw local0 warning
defaults
  mode tcp
  timeout connect 2s
  timeout client 10m
  timeout server 10m
  timeout check 2s
  option redispatch
  retries 2
frontend api
  bind :6443
  default_backend apis
backend apis
  balance roundrobin
  option httpchk GET /readyz
  http-check expect status 200
  default-server inter 1s fall 2 rise 1 check check-ssl verify none on-marked-down shutdown-sessions
` + servers.String()
}

// inventory returns a Certbook inventory of the lab, with a user who may use sudo.
func (l *Lab) inventory() string {
	var lines strings.Builder
	for _, n := range l.all() {
		fmt.Fprintf(&lines, "  %s: {address: %s}\n", n.Host, n.Address)
	}
	groups := fmt.Sprintf("  masters: {hosts: [%s]}\n", strings.Join(hosts(l.Nodes), ", "))
	if len(l.Workers) > 0 {
		groups += fmt.Sprintf("  workers: {hosts: [%s]}\n", strings.Join(hosts(l.Workers), ", "))
	}
	if len(l.Etcd) > 0 {
		groups += fmt.Sprintf("  etcd: {hosts: [%s]}\n", strings.Join(hosts(l.Etcd), ", "))
	}
	return fmt.Sprintf(`version: 1
description: the lab's machines
ssh:
  user: ops
  identity: [%s]
  known_hosts: [%s]
hosts:
%sgroups:
%s`, l.KeyFile(), l.KnownHosts(), lines.String(), groups)
}

func hosts(nodes []Node) []string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.Host)
	}
	return names
}
