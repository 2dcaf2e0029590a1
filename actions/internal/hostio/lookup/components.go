package lookup

import (
	"context"
	"path"
	"slices"
	"strings"

	"certbook/actions/internal/model/refusal"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Components judges the names in the argument components that match nothing on the host.
//
// A host may lack a component of the control plane, as a master with an external etcd does. Another name is refused if
// it resembles a component that the step leaves out. Otherwise it is a warning, because other hosts may have that pod.
func Components(layout kube.Layout, names []string) (warnings []string, err error) {
	var present []string
	for _, m := range layout.Pods.Manifests {
		present = append(present, m.Component)
	}
	for _, name := range names {
		if slices.Contains(present, name) || slices.Contains(kube.Components(), name) {
			continue
		}
		if planned, _ := layout.File(path.Join(layout.ManifestsDir, name+".yaml")); planned.Pending {
			continue
		}
		for _, m := range layout.Pods.Manifests {
			if !slices.Contains(names, m.Component) && isMistakenFor(name, m, layout.Node.Name) {
				misspelled := display.Errorf("components: this host has no component %q; did you mean %q?", name, m.Component)
				return nil, refusal.Final(refusal.Of(misspelled, layout.ManifestsDir), advice.Advice{})
			}
		}
		warnings = append(warnings, display.Message("components: %q is skipped, because this host only has %q", name, present))
	}
	return warnings, nil
}

// isMistakenFor reports whether a name is that of a component's pod or file, or nearly that of the component.
func isMistakenFor(name string, m kube.Manifest, nodeName string) bool {
	if slices.Contains([]string{m.Pod, m.Pod + "-" + nodeName, path.Base(m.Path)}, name) {
		return true
	}
	short := func(name string) string { return strings.TrimPrefix(strings.TrimPrefix(name, "kube"), "-") }
	return schema.Suggest(short(name), []string{short(m.Component)}) != ""
}

// StrayManifest warns of a file in the directory of the manifests that is no static pod of its own. data is nil if
// the file is certainly no manifest. The host is only asked if the path or the content suggests that directory.
func StrayManifest(ctx context.Context, p engine.Probe, file string, data []byte) (warnings []string) {
	file = path.Clean(file)
	dir, name := path.Dir(file), path.Base(file)
	pod, notPod := kube.ParseManifest(file, data)
	kubeletIgnores := strings.HasPrefix(name, ".")
	if kubeletIgnores || notPod != nil && !strings.Contains(path.Base(dir), "manifests") {
		return nil
	}
	layout, err := node.Survey(ctx, p)
	if err != nil || path.Clean(layout.ManifestsDir) != dir { // A host that is no node has no such directory.
		return nil
	}
	if notPod != nil {
		return []string{display.Message("the kubelet reads every file in %s, and %s is no manifest of a pod; write it to another directory", dir, name)}
	}
	for _, other := range layout.Pods.Manifests {
		if other.Path != file && other.Pod == pod.Pod && other.Namespace == pod.Namespace {
			return []string{display.Message("the kubelet reads every file in %s, and may run the pod %s from %s or from %s; keep copies in another directory",
				dir, pod.Pod, name, path.Base(other.Path))}
		}
	}
	return nil
}
