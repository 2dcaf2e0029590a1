package hosttest

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

// ofTests is a file that only exists in directories mounted by Private.
const ofTests = "/run/certbook/of-tests"

// outside is the variable that contains the original mount namespace of a test process.
const outside = "CERTBOOK_TESTS_OUTSIDE"

// Private gives the tests of a package, and all programs that they start, their own
// /var/lib/certbook and /run/certbook. Tests that change this machine then do not
// conflict with the locks of other packages and checkouts, and leave no files behind: only
// the two empty directories, if there were none. Call it first in TestMain. It does nothing
// if the user is not root.
//
// The process restarts itself in a new mount namespace. It mounts nothing unless that
// namespace really is a different one.
func Private() { private(syscall.CLONE_NEWNS) }

// Offline is Private with a network of its own, which leads nowhere. The addresses for documentation
// that files of tests have, 192.0.2.0/24, are on its loopback interface, so that a connection to them
// is refused at once. Nothing can be downloaded afterwards.
func Offline() { private(syscall.CLONE_NEWNS | syscall.CLONE_NEWNET) }

func private(namespaces uintptr) {
	if os.Geteuid() != 0 {
		return
	}
	if _, err := os.Stat(ofTests); err == nil {
		return // started by a test
	}
	here, err := os.Readlink("/proc/self/ns/mnt")
	if err != nil {
		return // not Linux
	}
	if from, inside := os.LookupEnv(outside); inside {
		err := mountOwn(from, here)
		if err == nil && namespaces&syscall.CLONE_NEWNET != 0 {
			err = raiseLoopback()
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	again := exec.Command("/proc/self/exe", os.Args[1:]...)
	again.Args[0] = os.Args[0]
	again.Env = append(os.Environ(), outside+"="+here)
	again.Stdin, again.Stdout, again.Stderr = os.Stdin, os.Stdout, os.Stderr
	again.SysProcAttr = &syscall.SysProcAttr{Unshareflags: namespaces, Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // the signal is sent when the thread ends
	err = again.Run()
	var exit *exec.ExitError
	switch {
	case err == nil:
		os.Exit(0)
	case errors.As(err, &exit):
		os.Exit(max(exit.ExitCode(), 1))
	}
	fmt.Fprintf(os.Stderr, "no mount namespace for the tests (%v), so they would change this machine's /var/lib/certbook; run them without root\n", err)
	os.Exit(1)
}

// Together lets n tests that are parallel run at once, unless a flag says otherwise. Go runs one
// for each CPU, which is too few for tests that mostly wait. Call it first in TestMain.
func Together(n int) {
	_ = flag.Set("test.parallel", strconv.Itoa(n)) // there is such a flag in every test
}

// raiseLoopback sets up a network that has no address yet, and no other.
func raiseLoopback() error {
	if addresses, err := net.InterfaceAddrs(); err != nil || len(addresses) > 0 {
		return errors.Join(err, errors.New("hosttest: in no network namespace of its own, so that no address is added"))
	}
	ip := exec.Command("ip", "-batch", "-")
	ip.Stdin = strings.NewReader("link set lo up\naddress add 192.0.2.2/24 dev lo\n" +
		"link add own type veth peer name other\naddress add 198.51.100.2/32 dev own\nlink set own up\n") // kubeadm needs an interface with an address
	if out, err := ip.CombinedOutput(); err != nil {
		return fmt.Errorf("the network of the tests needs the package iproute2: %w: %s", err, out)
	}
	return nil
}

func mountOwn(from, here string) error {
	if from == here {
		return errors.New("hosttest: in no mount namespace of its own, so that nothing is mounted")
	}
	if err := os.Unsetenv(outside); err != nil {
		return err
	}
	for _, dir := range []string{"/var/lib/certbook", "/run/certbook"} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		if err := syscall.Mount("tests", dir, "tmpfs", 0, "mode=0755"); err != nil {
			return fmt.Errorf("mount %s for the tests: %w", dir, err)
		}
	}
	return os.WriteFile(ofTests, nil, 0o600)
}
