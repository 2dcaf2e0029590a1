package kube

import (
	"fmt"
	"net/url"
	"path"
	"strings"

	"certbook/actions/kube/input"
	"certbook/schema/display"
)

// RunningKubeadm returns the command of a kubeadm process up to the first flag, because a
// token may follow. The result is "" if the process has exited or only prints its version.
func RunningKubeadm(commandLine string) string {
	words := strings.Fields(display.Line(commandLine))
	if len(words) == 0 {
		return ""
	}
	command := []string{path.Base(words[0])}
	if path.Base(words[0]) != "kubeadm" { // The first word is the interpreter of a script that is called kubeadm.
		command = []string{"kubeadm"}
		words = words[1:]
	}
	for i, w := range words[min(1, len(words)):] {
		if strings.HasPrefix(w, "-") {
			command = append(command, "...")
			break
		}
		if i == 0 && w == "version" {
			return ""
		}
		command = append(command, w)
	}
	return input.Clip(strings.Join(command, " "))
}

// HostRenewal describes a timer or crontab that renews certificates on a host, and the file
// that does it.
func HostRenewal(name, file string) string {
	name, file = input.Clip(display.Line(name)), input.Clip(display.Line(file))
	switch {
	case path.Base(file) == "k8s-certs-renew.sh" && path.Base(path.Dir(file)) == "kube-scripts":
		return fmt.Sprintf("%s of KubeKey (%s)", name, file)
	case path.Base(file) == "k8s-certs-renew.sh":
		return fmt.Sprintf("%s of kubespray (%s)", name, file)
	case name == file:
		return name
	}
	return fmt.Sprintf("%s (%s)", name, file)
}

// RenewalPaths returns the API paths for ClusterRenewals: for one node, and optionally for
// the whole cluster.
func RenewalPaths(node string, cluster bool) []string {
	paths := []string{"/api/v1/nodes?fieldSelector=metadata.name%3D" + url.QueryEscape(node)}
	if cluster {
		paths = append(paths,
			"/apis/apps/v1/daemonsets?fieldSelector=metadata.name%3Dkucero",
			"/apis/apps/v1/deployments?fieldSelector=metadata.name%3Dekc-operator")
	}
	return paths
}

// The positions of the paths that RenewalPaths returns, and of the responses for them.
const (
	nodeResponse = iota
	kuceroResponse
	ekcoResponse
)

// ClusterRenewals describes software in the cluster that renews certificates, from the
// responses for RenewalPaths.
func ClusterRenewals(answers [][]byte) ([]string, error) {
	var renewals []string
	for response, data := range answers {
		list, err := parseObjects(data)
		if err != nil {
			return nil, err
		}
		for _, o := range list {
			switch response {
			case nodeResponse:
				if machine := o.annotation("cluster.x-k8s.io/machine"); machine != "" {
					renewals = append(renewals, clusterAPIRenewal(o, machine))
				}
			case kuceroResponse:
				renewals = append(renewals, display.Message("kucero (DaemonSet %s) also renews certificates; disable one of the two", o.fullName()))
			case ekcoResponse:
				renewals = append(renewals, display.Message("ekco (Deployment %s) also renews certificates; disable one of the two", o.fullName()))
			}
		}
	}
	return renewals, nil
}

// clusterAPIRenewal says what to do about a node that Cluster API would replace before its certificates expire.
func clusterAPIRenewal(node object, machine string) string {
	return fmt.Sprintf("Cluster API manages this node (%s %s, machine %s): after the renewal, remove the annotation "+
		"machine.cluster.x-k8s.io/certificates-expiry from the Machine and its KubeadmConfig, "+
		"otherwise the machine will be replaced because of the old expiry date",
		node.annotation("cluster.x-k8s.io/owner-kind"), node.annotation("cluster.x-k8s.io/owner-name"), machine)
}
