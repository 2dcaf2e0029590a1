package sandbox

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// namespaceEnv tells the second process of confine which mount namespace the first one has.
const namespaceEnv = "CERTBOOK_OUTER_NAMESPACE"

// wordEnv and a number name the variable with a word of the command. In the command line of the second process, the
// command would find its own words, as with pgrep -f.
const wordEnv = "CERTBOOK_CONFINED_WORD_"

// confine runs a command inside a master, and returns its exit status. Without a command it only finds out
// whether the kernel allows that.
//
// It starts this program again in new namespaces. That second process builds the master's view of the files,
// and runs the command. When it ends, the kernel ends everything that the command has left running.
func confine(root string, argv []string, in io.Reader, out, errs io.Writer) (int, error) {
	runtime.LockOSThread() // The parent-death signal and the capabilities belong to a thread.
	namespace, err := os.Readlink("/proc/self/ns/mnt")
	if err != nil {
		return 0, err
	}
	outer := os.Getenv(namespaceEnv)
	if outer == "" {
		cmd, err := inNamespaces(namespace, argv)
		if err != nil {
			return 0, err
		}
		code, err := runWith(cmd, in, out, errs)
		if err != nil {
			return 0, fmt.Errorf("the kernel allows no user namespace: %w", err)
		}
		return code, nil
	}
	if outer == namespace || os.Getpid() != 1 {
		return 0, errors.New("this process has no namespaces of its own, so it mounts nothing")
	}
	argv = takeWords()
	if err := enter(root); err != nil || len(argv) == 0 {
		return 0, err
	}
	return runInside(argv, in, out, errs)
}

// inNamespaces returns the second process of confine. The user is root in its namespaces, but has no more
// rights on this machine than outside them. Whoever is root outside loses the right to administer the machine.
func inNamespaces(outer string, argv []string) (*exec.Cmd, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(program, "demo-emulate", "confine")
	cmd.Env = append(os.Environ(), namespaceEnv+"="+outer)
	for i, word := range argv {
		cmd.Env = append(cmd.Env, wordEnv+strconv.Itoa(i)+"="+word)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getegid(), Size: 1}},
		Pdeathsig:   syscall.SIGKILL,
	}
	return cmd, nil
}

// takeWords removes the command from the environment of the second process, and returns it.
func takeWords() (argv []string) {
	for {
		name := wordEnv + strconv.Itoa(len(argv))
		word, isSet := os.LookupEnv(name)
		if !isSet {
			return argv
		}
		argv = append(argv, word)
		_ = os.Unsetenv(name) // It has no error on Linux.
	}
}

// runWith runs a command and returns its exit status, as a shell would. An error means that it has not started.
func runWith(cmd *exec.Cmd, in io.Reader, out, errs io.Writer) (int, error) {
	cmd.Stdin, cmd.Stdout, cmd.Stderr = in, out, errs
	err := cmd.Run()
	exit, ended := errors.AsType[*exec.ExitError](err)
	if !ended {
		return 0, err
	}
	if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal()), nil
	}
	return exit.ExitCode(), nil
}

// runInside runs the user's command. If it cannot start, the messages are those that package host expects.
func runInside(argv []string, in io.Reader, out, errs io.Writer) (int, error) {
	code, err := runWith(exec.Command(argv[0], argv[1:]...), in, out, errs)
	switch {
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, fs.ErrNotExist):
		fmt.Fprintf(errs, "%s: command not found\n", argv[0])
		return 127, nil
	case errors.Is(err, fs.ErrPermission):
		fmt.Fprintf(errs, "%s: permission denied\n", argv[0])
		return 126, nil
	}
	return code, err
}

// enter makes the master's root directory that of this process and its children.
func enter(root string) error {
	if err := mountMaster(root); err != nil {
		return err
	}
	if err := unix.Sethostname([]byte(filepath.Base(root))); err != nil {
		return fmt.Errorf("host name: %w", err)
	}
	if err := unix.Chroot(root); err != nil {
		return fmt.Errorf("chroot: %w", err)
	}
	// With these, the command could mount this machine's files for writing, or leave its root directory.
	for _, capability := range []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_SYS_CHROOT, unix.CAP_SYS_PTRACE} {
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, capability, 0, 0, 0); err != nil {
			return fmt.Errorf("capabilities: %w", err)
		}
	}
	return errors.Join(
		os.Chdir("/"),
		os.Unsetenv(namespaceEnv),
		os.Setenv(machineEnv, machineDir),
		os.Setenv("HOME", "/root"),
		os.Setenv("PWD", "/"),
		os.Setenv("PATH", pathInside(os.Getenv("PATH"))),
	)
}

// pathInside returns PATH with the directories that the master lacks below machineDir. It is called inside.
func pathInside(path string) string {
	dirs := filepath.SplitList(path)
	for i, dir := range dirs {
		if filepath.IsAbs(dir) && !isDir(dir) {
			dirs[i] = machineDir + dir
		}
	}
	return strings.Join(dirs, ":")
}
