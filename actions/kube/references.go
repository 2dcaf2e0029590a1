package kube

import (
	"path"
	"slices"

	"certbook/actions/kube/input"
	"certbook/actions/kube/kubeconfig"

	"gopkg.in/yaml.v3"
)

// configFlags are flags for configuration files that refer to more files.
var configFlags = []string{"config", "admission-control-config-file", "authorization-config", "egress-selector-config-file"}

// maxConfigurations is the maximum number of configuration files of one process.
const maxConfigurations = 32

// Reads returns the files with the certificates, keys and kubeconfigs of a component: those
// in its flags, and those in its configuration files, if the survey has read them.
func (l Layout) Reads(m Manifest) []Read {
	reads := m.Reads()
	_, credentials := l.configurations(m)
	for _, r := range credentials {
		if !slices.ContainsFunc(reads, func(listed Read) bool { return listed.Path == r.Path }) {
			reads = append(reads, r)
		}
	}
	return reads
}

// configurations returns the configuration files of a component, including those that other
// configuration files refer to, and the credential files in them.
func (l Layout) configurations(m Manifest) (files []string, credentials []Read) {
	for _, flag := range configFlags {
		todo := []string{m.Args.Value(flag)}
		for len(todo) > 0 && len(files) < maxConfigurations {
			file := todo[0]
			todo = todo[1:]
			if !path.IsAbs(file) || slices.Contains(files, m.onHost(file)) {
				continue
			}
			files = append(files, m.onHost(file))
			root, err := input.ParseYAML(l.data(m.onHost(file)))
			if err != nil {
				continue // The component itself reports a damaged file.
			}
			for _, name := range valuesOfKeys(root, "path") {
				todo = append(todo, kubeconfig.Absolute(name, file))
			}
			for _, name := range valuesOfKeys(root, "kubeconfig", "kubeConfigFile", "clientCert", "clientKey") {
				credentials = append(credentials, Read{Flag: flag, Path: m.onHost(kubeconfig.Absolute(name, file))})
			}
		}
	}
	return files, credentials
}

// valuesOfKeys returns the texts that some keys have anywhere in a document.
func valuesOfKeys(n *yaml.Node, keys ...string) []string {
	if n == nil {
		return nil
	}
	var values []string
	for i, child := range n.Content {
		isValue := n.Kind == yaml.MappingNode && i%2 == 1 // In a mapping, each value follows its key.
		isText := child.Kind == yaml.ScalarNode && child.Value != ""
		if isValue && isText && slices.Contains(keys, n.Content[i-1].Value) {
			values = append(values, child.Value)
		}
		values = append(values, valuesOfKeys(child, keys...)...)
	}
	return values[:min(len(values), maxConfigurations)]
}
