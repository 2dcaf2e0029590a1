package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"certbook/schema/display"
)

// Emulate runs one of the emulated commands for the master at CERTBOOK_ROOT and returns
// its exit status.
func Emulate(name string, args []string, in io.Reader, out, errs io.Writer) int {
	root := os.Getenv("CERTBOOK_ROOT")
	if root == "" {
		fmt.Fprintln(errs, "demo: CERTBOOK_ROOT is not set; this command is for certbook demo")
		return 1
	}
	var err error
	switch name {
	case "component":
		if len(args) != 2 {
			err = errors.New("want a manifest and since when it runs")
			break
		}
		var since time.Time
		if since, err = time.Parse(time.RFC3339, args[1]); err == nil {
			err = component(root, args[0], since, in)
		}
	case "confine":
		code, err := confine(root, args, in, out, errs)
		if err != nil {
			fmt.Fprintln(errs, err)
			return 1
		}
		return code
	case "kubeadm":
		err = kubeadm(root, args, out)
	case "kubectl":
		err = kubectl(root, args, in, out)
	case "crictl":
		err = crictl(root, args, out)
	case "systemctl":
		err = systemctl(root, args, out)
	case "getent":
		err = getent(args, out)
	default:
		err = notEmulated(name)
	}
	if err != nil {
		fmt.Fprintf(errs, "%s (emulated): %v\n", name, err)
		return 1
	}
	return 0
}

// notEmulated returns the error for a command that the sandbox does not know.
func notEmulated(words ...string) error {
	return display.Errorf("%s is not emulated; docs/reference/language.md#commands-in-the-sandbox lists what is", strings.Join(words, " "))
}

// crictl supports ps, as JSON or with -q, and stop -t SECONDS ID.
func crictl(root string, args []string, out io.Writer) error {
	list, err := containers(root)
	if err != nil {
		return err
	}
	words := positional(args)
	switch {
	case slices.Contains(words, "ps"):
		return listContainers(list, args, out)
	case slices.Contains(words, "stop"):
		id := words[len(words)-1]
		i := slices.IndexFunc(list, func(c container) bool { return c.ID == id })
		if i < 0 {
			return fmt.Errorf("no container %q", id)
		}
		if os.Getenv(machineEnv) != "" {
			return askToStop(root, list[i])
		}
		return stop(list[i].Pid, grace(args))
	}
	return notEmulated(args...)
}

// listContainers prints the containers whose names match the regular expression of --name.
func listContainers(list []container, args []string, out io.Writer) error {
	name, err := regexp.Compile(flagValue(args, "--name"))
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(c container) bool { return !name.MatchString(c.Name) })
	if !slices.Contains(args, "-q") && !slices.Contains(args, "--quiet") {
		return json.NewEncoder(out).Encode(map[string]any{"containers": criContainers(list)})
	}
	for _, c := range list {
		fmt.Fprintln(out, c.ID)
	}
	return nil
}

func criContainers(list []container) []map[string]any {
	out := []map[string]any{}
	for _, c := range list {
		out = append(out, map[string]any{
			"id": c.ID, "state": "CONTAINER_RUNNING", "createdAt": strconv.FormatInt(c.CreatedAt.UnixNano(), 10),
			"metadata": map[string]any{"name": c.Name, "attempt": c.Attempt},
			"labels": map[string]string{
				"io.kubernetes.container.name": c.Name, "io.kubernetes.pod.namespace": "kube-system",
				"io.kubernetes.pod.name": c.Name + "-" + filepath.Base(filepath.Dir(c.ID)), "io.kubernetes.pod.uid": c.PodUID,
			},
		})
	}
	return out
}

// positional returns the arguments that are not flags.
func positional(args []string) []string {
	return slices.DeleteFunc(slices.Clone(args), func(a string) bool { return strings.HasPrefix(a, "-") })
}

func grace(args []string) time.Duration {
	if i := slices.Index(args, "-t"); i >= 0 && i+1 < len(args) {
		if n, err := strconv.Atoi(args[i+1]); err == nil {
			return time.Duration(n) * time.Second
		}
	}
	return 0
}

// stop stops a process and waits for it to end.
func stop(pid int, grace time.Duration) error {
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		return err
	}
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(grace); time.Now().Before(deadline); <-ticker.C {
		if errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			return nil
		}
	}
	return syscall.Kill(pid, syscall.SIGKILL)
}

// askToStop has the kubelet stop a container, whose process a confined command cannot see, and waits for that.
func askToStop(root string, c container) error {
	if err := write(root, stopRequest(c.Name), nil, 0o600); err != nil {
		return err
	}
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(requestTimeout); time.Now().Before(deadline); <-ticker.C {
		list, err := containers(root)
		if err != nil || !slices.ContainsFunc(list, func(other container) bool { return other.ID == c.ID }) {
			return err
		}
	}
	return fmt.Errorf("container %s has not stopped", c.ID)
}

// getent knows one user, root: whoever runs the sandbox, as that user owns its files.
func getent(args []string, out io.Writer) error {
	if words := positional(args); !slices.Equal(words, []string{"passwd", "root"}) {
		return notEmulated(args...)
	}
	_, err := fmt.Fprintf(out, "root:x:%d:%d:root:/root:/bin/sh\n", os.Geteuid(), os.Getegid())
	return err
}
