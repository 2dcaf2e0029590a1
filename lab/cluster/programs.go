package cluster

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"debug/elf"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"certbook/lab/binaries"
)

// contents has the programs of each image that the lab's pods use; the first is its entry point.
var contents = map[string][]string{
	"pause": {"pause"}, "life": {"life"}, "etcd": {"etcd", "etcdctl"}, "kube-proxy": {"kube-proxy"},
	"kube-apiserver": {"kube-apiserver"}, "kube-controller-manager": {"kube-controller-manager"}, "kube-scheduler": {"kube-scheduler"},
}

// podImages returns an archive of these images, made from the programs in dirs.
func (l *Lab) podImages(ctx context.Context, dirs []string) (string, error) {
	sum := sha256.Sum256(fmt.Append(nil, dirs, contents))
	cache, err := binaries.Cache()
	if err != nil {
		return "", err
	}
	archive := filepath.Join(cache, fmt.Sprintf("images-%s-%x.tar", l.Version, sum[:6]))
	if _, err := os.Stat(archive); err == nil {
		return archive, nil
	}
	var names []string
	for image, programs := range contents {
		files, err := imageFiles(ctx, dirs, programs)
		if err != nil {
			return "", fmt.Errorf("image %s: %w", image, err)
		}
		names = append(names, l.Image(image))
		pipe, write := io.Pipe()
		go func() { write.CloseWithError(imageTar(write, files)) }()
		if _, err := l.docker.run(ctx, pipe, "import", "-c", "ENV PATH=/usr/local/bin", "-c", fmt.Sprintf("ENTRYPOINT [%q]", "/usr/local/bin/"+programs[0]), "-", l.Image(image)); err != nil {
			return "", err
		}
	}
	draft := archive + ".draft"
	if _, err := l.docker.run(ctx, nil, append([]string{"save", "-o", draft}, names...)...); err != nil {
		return "", err
	}
	if err := os.Rename(draft, archive); err != nil {
		return "", err
	}
	if _, err := l.docker.run(ctx, nil, append([]string{"rmi"}, names...)...); err != nil {
		return "", err
	}
	l.say("images of the pods")
	return archive, nil
}

// imageFiles returns the files of an image, each with its source on this machine: the
// programs and what they need to run.
func imageFiles(ctx context.Context, dirs, programs []string) (map[string]string, error) {
	files := map[string]string{}
	for _, p := range programs {
		file, err := find(dirs, p)
		if err != nil {
			return nil, err
		}
		files["/usr/local/bin/"+p] = file
	}
	if programs[0] == "kube-proxy" {
		for _, p := range []string{"iptables", "iptables-save", "iptables-restore", "ip6tables", "ip6tables-save", "ip6tables-restore"} {
			files["/usr/local/bin/"+p] = "/usr/sbin/xtables-nft-multi" // the same kind as on the nodes
		}
		extensions, _ := filepath.Glob("/usr/lib/*/xtables/*.so") // the pattern is valid
		for _, file := range extensions {
			files[file] = file
		}
	}
	for _, file := range slices.Collect(maps.Values(files)) {
		needed, err := libraries(ctx, file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		for _, library := range needed {
			files[library] = library
		}
	}
	return files, nil
}

// libraries returns the dynamic loader and the libraries of a program. Packaged programs
// may name a loader although they have no libraries.
func libraries(ctx context.Context, program string) ([]string, error) {
	f, err := elf.Open(program)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var list []string
	if s := f.Section(".interp"); s != nil {
		loader, err := s.Data()
		if err != nil {
			return nil, err
		}
		list = append(list, strings.TrimRight(string(loader), "\x00"))
	}
	if f.Section(".dynamic") == nil {
		return list, nil
	}
	out, err := exec.CommandContext(ctx, "ldd", program).Output()
	for _, word := range fields(out) {
		if filepath.IsAbs(word) {
			list = append(list, word)
		}
	}
	return list, err
}

// imageTar writes the root file system of an image.
func imageTar(w io.Writer, files map[string]string) error {
	out := tar.NewWriter(w)
	for dir, mode := range map[string]int64{"etc/": 0o755, "run/": 0o755, "tmp/": 0o1777} {
		if err := out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: dir, Mode: mode}); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		data, err := os.ReadFile(files[name])
		if err != nil {
			return err
		}
		if err := out.WriteHeader(&tar.Header{Name: strings.TrimPrefix(name, "/"), Mode: 0o755, Size: int64(len(data))}); err != nil {
			return err
		}
		if _, err := out.Write(data); err != nil {
			return err
		}
	}
	return out.Close()
}

// find returns the path of a built program.
func find(dirs []string, program string) (string, error) {
	for _, d := range dirs {
		file := filepath.Join(d, program)
		if _, err := os.Stat(file); err == nil {
			return file, nil
		}
	}
	return "", fmt.Errorf("%s is not among the built programs", program)
}
