package sandbox

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// mountMaster mounts what a confined command needs below a master's root. The caller must have a mount
// namespace of its own.
func mountMaster(root string) error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("the kernel allows no mounts: %w", err)
	}
	// The sandbox keeps its path, by which the emulated programs find their files.
	sandboxDir := filepath.Dir(root)
	if err := bind(sandboxDir, root+sandboxDir, 0); err != nil {
		return err
	}
	if err := bind("/", root+machineDir, unix.MOUNT_ATTR_RDONLY|unix.MOUNT_ATTR_NODEV); err != nil {
		return err
	}
	for _, dir := range presentDirs() {
		if err := borrow(root, dir); err != nil {
			return err
		}
	}
	if err := mountDevices(root + "/dev"); err != nil {
		return err
	}
	const procFlags = unix.MS_RDONLY | unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC
	if unix.Mount("proc", root+"/proc", "proc", procFlags, "") == nil {
		return nil
	}
	return bind("/proc", root+"/proc", unix.MOUNT_ATTR_RDONLY) // A container that hides parts of /proc allows no new one.
}

// bind mounts a file or a tree in a second place, with attributes such as MOUNT_ATTR_RDONLY.
func bind(source, target string, attributes uint64) error {
	if err := unix.Mount(source, target, "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
		return fmt.Errorf("mount %s: %w", target, err)
	}
	return setAttributes(target, attributes)
}

func setAttributes(target string, attributes uint64) error {
	if err := unix.MountSetattr(unix.AT_FDCWD, target, unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: attributes}); err != nil {
		return fmt.Errorf("mount_setattr %s, which needs Linux 5.12: %w", target, err)
	}
	return nil
}

// borrow shows a directory of this machine inside a master, read-only. If the master has files there, the
// directory consists of links to both. Unlike an overlay file system, that works wherever the files are.
func borrow(root, dir string) error {
	own, err := os.ReadDir(root + dir)
	if err != nil {
		return err
	}
	if len(own) == 0 {
		return bind(dir, root+dir, unix.MOUNT_ATTR_RDONLY)
	}
	links := map[string]string{}
	if err := findLinks(root, dir, links); err != nil {
		return err
	}
	if err := unix.Mount("tmpfs", root+dir, "tmpfs", 0, "mode=755"); err != nil {
		return fmt.Errorf("mount %s: %w", root+dir, err)
	}
	made := map[string]bool{}
	for name, target := range links {
		if parent := filepath.Dir(root + name); !made[parent] {
			if err := os.MkdirAll(parent, 0o755); err != nil {
				return err
			}
			made[parent] = true
		}
		if err := os.Symlink(target, root+name); err != nil {
			return err
		}
	}
	return setAttributes(root+dir, unix.MOUNT_ATTR_RDONLY) // A new file would be lost when the command ends.
}

// findLinks adds the target of a link for each entry that a directory has on this machine or on the master. The
// master's files hide those of the machine. A directory that both have is searched in the same way.
func findLinks(root, dir string, links map[string]string) error {
	borrowed, _ := os.ReadDir(dir) // What the user cannot list is not borrowed.
	for _, entry := range borrowed {
		name := filepath.Join(dir, entry.Name())
		links[name] = machineDir + name
	}
	own, err := os.ReadDir(root + dir)
	if err != nil {
		return err
	}
	for _, entry := range own {
		name := filepath.Join(dir, entry.Name())
		if !entry.IsDir() || !isDir(name) {
			links[name] = root + name
			continue
		}
		delete(links, name)
		if err := findLinks(root, name, links); err != nil {
			return err
		}
	}
	return nil
}

// mountDevices gives a master the harmless devices, and no disks.
func mountDevices(dev string) error {
	if err := unix.Mount("tmpfs", dev, "tmpfs", 0, "mode=755"); err != nil {
		return fmt.Errorf("mount %s: %w", dev, err)
	}
	for _, name := range []string{"null", "zero", "full", "random", "urandom"} {
		if err := os.WriteFile(filepath.Join(dev, name), nil, 0o600); err != nil {
			return err
		}
		if err := bind("/dev/"+name, filepath.Join(dev, name), unix.MOUNT_ATTR_RDONLY); err != nil {
			return err
		}
	}
	for name, target := range map[string]string{"fd": "", "stdin": "/0", "stdout": "/1", "stderr": "/2"} {
		if err := os.Symlink("/proc/self/fd"+target, filepath.Join(dev, name)); err != nil {
			return err
		}
	}
	return os.Mkdir(filepath.Join(dev, "shm"), 0o700)
}
