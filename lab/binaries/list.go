package binaries

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// Versions that can also be built on a machine without micromamba.
const (
	KubernetesModule = "1.34.3"
	EtcdModule       = "3.6.5"
)

// Nodes returns the programs that the lab's nodes run, for a version of Kubernetes and
// one of etcd.
func Nodes(kubernetes, etcd string) ([]Source, error) {
	dir, err := here()
	if err != nil {
		return nil, err
	}
	k := Source{Name: "kubernetes", Version: kubernetes, Conda: []string{"kubernetes-server", "kubernetes-node", "kubernetes-client"}}
	if kubernetes == KubernetesModule {
		k.Dir, k.Packages, k.LDFlags = filepath.Join(dir, "kubernetes-"+minor(kubernetes)), []string{"tool"}, Kubernetes(kubernetes)
	}
	e := Source{Name: "etcd", Version: etcd, Conda: []string{"etcd"}} // conda-forge ends with 3.4
	if etcd == EtcdModule {
		e.Dir, e.Packages, e.Conda = filepath.Join(dir, "etcd-"+minor(etcd)), []string{"tool", "./etcd"}, nil
	}
	others := []Source{e, {Name: "node", Version: "1", Dir: filepath.Join(dir, "node"), Packages: []string{"./crictl", "./life", "./pause"}}}
	if kubernetes == "1.20.1" { // conda-forge has no kubectl of this version.
		k.Conda = []string{"kubernetes-server", "kubernetes-node"}
		others = append(others, Source{Name: "kubectl", Version: "1.20.3", Conda: []string{"kubernetes-client"}})
	}
	return append([]Source{k}, others...), nil
}

// minor returns "1.34" for "1.34.3".
func minor(version string) string { return strings.TrimSuffix(version, filepath.Ext(version)) }

// BuildNodes builds all of them and returns their directories.
func BuildNodes(ctx context.Context, kubernetes, etcd string, progress io.Writer) ([]string, error) {
	sources, err := Nodes(kubernetes, etcd)
	if err != nil {
		return nil, err
	}
	var dirs []string
	for _, s := range sources { // parallel builds would repeat work
		dir, err := Build(ctx, s, progress)
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, dir)
	}
	return dirs, nil
}

// here returns the directory of this package's source. If the compiler has removed the paths, it looks in
// the checkout that contains the working directory.
func here() (string, error) {
	if _, file, _, ok := runtime.Caller(0); ok && filepath.IsAbs(file) {
		return filepath.Dir(file), nil
	}
	wd, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for dir := wd; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if source := filepath.Join(dir, "lab", "binaries"); isDir(source) {
			return source, nil
		}
	}
	return "", fmt.Errorf("there is no lab/binaries in or above %s", wd)
}
