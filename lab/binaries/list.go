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

// The versions that the tests usually run with.
const (
	UsualKubernetes = "1.34.3"
	UsualEtcd       = "3.6.5"
)

// crictl is the version of cri-tools. It serves each containerd of the lab, but not docker.
const crictl = "1.37.0"

// Nodes returns the programs that the lab's nodes run, for a version of Kubernetes and
// one of etcd.
func Nodes(kubernetes, etcd string) ([]Source, error) {
	dir, err := here()
	if err != nil {
		return nil, err
	}
	k := fromModule(dir, "kubernetes", kubernetes, "tool")
	k.Conda = []string{"kubernetes-server", "kubernetes-node", "kubernetes-client"}
	if k.Dir != "" {
		k.LDFlags = Kubernetes(kubernetes)
	}
	e := fromModule(dir, "etcd", etcd, "tool", "./etcd")
	if e.Dir == "" { // conda-forge ends with 3.4.
		e.Conda = []string{"etcd"}
	}
	others := []Source{e, {Name: "node", Version: "1", Dir: filepath.Join(dir, "node"), Packages: []string{"./life", "./pause"}}}
	if kubernetes == "1.20.1" { // conda-forge has no kubectl of this version.
		k.Conda = []string{"kubernetes-server", "kubernetes-node"}
		others = append(others, Source{Name: "kubectl", Version: "1.20.3", Conda: []string{"kubernetes-client"}})
	}
	return append([]Source{k}, others...), nil
}

// Containerd returns crictl, and that version of containerd with its shim and ctr. Without a version it returns only
// crictl, because the nodes then keep Debian's containerd.
func Containerd(version string) ([]Source, error) {
	dir, err := here()
	if err != nil {
		return nil, err
	}
	sources := []Source{fromModule(dir, "crictl", crictl, "tool")}
	if version != "" {
		sources = append(sources, fromModule(dir, "containerd", version, "tool"))
	}
	return sources, nil
}

// fromModule returns a source that is built from the module of its minor version in dir, if there is one.
// Among packages, "tool" is Go's pattern for the programs that the module's go.mod lists as tools.
func fromModule(dir, name, version string, packages ...string) Source {
	source := Source{Name: name, Version: version}
	if module := filepath.Join(dir, name+"-"+minor(version)); isDir(module) {
		source.Dir, source.Packages = module, packages
	}
	return source
}

// minor returns "1.34" for "1.34.3".
func minor(version string) string { return strings.TrimSuffix(version, filepath.Ext(version)) }

// BuildAll builds some sources and returns their directories.
func BuildAll(ctx context.Context, sources []Source, progress io.Writer) ([]string, error) {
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
