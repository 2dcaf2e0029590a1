package cluster

import (
	"context"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"certbook/lab/binaries"
	"certbook/lab/kubeadm"
)

// rootfs contains the files of the nodes beyond Debian's packages.
//
//go:embed all:rootfs
var rootfs embed.FS

// debian lists the packages of a node beyond a minimal Debian.
var debian = []string{
	"attr", "ca-certificates", "conntrack", "containerd", "containernetworking-plugins", "curl", "dbus", "ebtables",
	"ethtool", "haproxy", "iproute2", "iptables", "kmod", "openssh-client", "openssh-server", "openssl", "procps",
	"runc", "socat", "sudo", "systemd", "systemd-sysv", "util-linux-extra",
}

const suite = "bookworm"

// made is everything that is built once.
type made struct {
	programs []string // directories
	reissue  string   // the kubeadm that issues certificates with any validity
	node     string   // image of a node
	archive  string   // of the pods' images
}

// prepare builds what is missing in the cache and the engine.
func (l *Lab) prepare(ctx context.Context) (made, error) {
	var m made
	sources, err := l.release().sources()
	if err != nil {
		return m, err
	}
	if m.programs, err = binaries.BuildAll(ctx, sources, l.Out); err != nil {
		return m, err
	}
	if m.reissue, err = kubeadm.Build(ctx, kubeadm.Usual, l.Out); err != nil {
		return m, err
	}
	if m.node, err = l.nodeImage(ctx); err != nil {
		return m, err
	}
	m.archive, err = l.podImages(ctx, m.programs)
	return m, err
}

// nodeImage returns the image of a node.
func (l *Lab) nodeImage(ctx context.Context) (string, error) {
	packages := slices.Clone(debian)
	if l.release().docker() {
		packages = append(packages, "docker.io")
	}
	sum := sha256.New()
	fmt.Fprint(sum, packages, suite, nodeScript)
	err := fs.WalkDir(rootfs, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := rootfs.ReadFile(name)
		fmt.Fprintln(sum, name, len(data))
		sum.Write(data)
		return err
	})
	if err != nil {
		return "", err
	}
	image := fmt.Sprintf("certbook-lab-node:%x", sum.Sum(nil)[:6])
	if _, err := l.docker.run(ctx, nil, "image", "inspect", image); err == nil {
		return image, nil
	}
	cache, err := binaries.Cache()
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	root, err := os.MkdirTemp(cache, "rootfs-*")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(root)
	if err := os.Chmod(root, 0o755); err != nil {
		return "", err
	}
	if err := command(ctx, "debootstrap", "--variant=minbase", "--include="+strings.Join(packages, ","), suite, root); err != nil {
		return "", err
	}
	if err := writeRootfs(root); err != nil {
		return "", err
	}
	if err := command(ctx, "chroot", root, "sh", "-c", nodeScript); err != nil {
		return "", err
	}
	archive := exec.CommandContext(ctx, "tar", "-C", root, "-c", ".")
	if err := l.load(ctx, archive, image, `CMD ["/usr/local/sbin/labinit"]`); err != nil {
		return "", err
	}
	l.say("image of the nodes")
	return image, nil
}

// load imports the output of a command as an image.
func (l *Lab) load(ctx context.Context, archive *exec.Cmd, image string, changes ...string) error {
	pipe, err := archive.StdoutPipe()
	if err != nil {
		return err
	}
	if err := archive.Start(); err != nil {
		return err
	}
	args := []string{"import"}
	for _, c := range changes {
		args = append(args, "-c", c)
	}
	if _, err := l.docker.run(ctx, pipe, append(args, "-", image)...); err != nil {
		_ = archive.Process.Kill() // its output is not needed
		_ = archive.Wait()
		return err
	}
	return archive.Wait()
}

func command(ctx context.Context, argv ...string) error {
	if out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", argv[0], err, tail(string(out)))
	}
	return nil
}

// writeRootfs writes the embedded files to root.
func writeRootfs(root string) error {
	return fs.WalkDir(rootfs, "rootfs", func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		to := filepath.Join(root, strings.TrimPrefix(name, "rootfs"))
		if e.IsDir() {
			return os.MkdirAll(to, 0o755)
		}
		data, err := rootfs.ReadFile(name)
		if err != nil {
			return err
		}
		mode := fs.FileMode(0o644)
		if path.Dir(name) == "rootfs/usr/local/sbin" {
			mode = 0o755
		}
		return os.WriteFile(to, data, mode)
	})
}
