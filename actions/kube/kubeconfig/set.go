package kubeconfig

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"slices"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"

	"gopkg.in/yaml.v3"
)

// PointToPEM makes the current user of kubelet.conf take its certificate and key from the file pem, and
// removes its other credentials.
func PointToPEM(kubeletConf []byte, pem string) ([]byte, error) {
	_, user, err := currentOf(kubeletConf)
	if err != nil {
		return nil, err
	}
	return apply(kubeletConf, userEntry(user.Name), edit{
		set:    []pair{{certFile, pem}, {keyFile, pem}},
		remove: []string{certData, keyData, "token", "tokenFile", "username", "password"},
	})
}

// SetCA replaces the CA of a cluster with certificates in PEM; "" is the current cluster.
func SetCA(data []byte, cluster string, ca []byte) ([]byte, error) {
	if _, err := certificate.ParseChain(ca); err != nil {
		return nil, fmt.Errorf("kubeconfig: CA: %v", err)
	}
	return editCluster(data, cluster, edit{
		set:    []pair{{caData, base64.StdEncoding.EncodeToString(bytes.TrimLeft(ca, "\n"))}},
		remove: []string{caFile},
	})
}

// SetServer replaces the URL of a cluster; "" is the current one.
func SetServer(data []byte, cluster, server string) ([]byte, error) {
	return editCluster(data, cluster, edit{set: []pair{{serverURL, server}}})
}

func currentOf(data []byte) (Cluster, User, error) {
	k, err := ParseKubeconfig(data)
	if err != nil {
		return Cluster{}, User{}, err
	}
	return k.Current()
}

func editCluster(data []byte, name string, e edit) ([]byte, error) {
	if name == "" {
		cluster, _, err := currentOf(data)
		if err != nil {
			return nil, err
		}
		name = cluster.Name
	}
	return apply(data, func(root *yaml.Node) (*yaml.Node, error) {
		named := slices.DeleteFunc(slices.Clone(input.Items(root, "clusters")), func(n *yaml.Node) bool { return input.Text(n, "name") != name })
		if len(named) != 1 {
			return nil, fmt.Errorf("kubeconfig: %d clusters are called %q", len(named), input.Clip(name))
		}
		m := input.Get(named[0], "cluster")
		if m == nil || m.Kind != yaml.MappingNode {
			return nil, fmt.Errorf("kubeconfig: cluster %q has no settings", input.Clip(name))
		}
		return m, nil
	}, e)
}
