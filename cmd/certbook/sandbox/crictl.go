package sandbox

import (
	"crypto/sha256"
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
	"text/tabwriter"
	"time"
)

// runtimeEndpoint is the socket of the container runtime in the kubelet's configuration.
const runtimeEndpoint = "unix:///run/containerd/containerd.sock"

// withoutEndpoint removes the flags that name the master's runtime. crictl only takes them before the command.
func withoutEndpoint(args []string) []string {
	for count := range min(len(args), 3) {
		if matchesAll(`(-r|--runtime-endpoint|-i|--image-endpoint)[= ]unix://(/var)?/run/containerd/containerd\.sock`, strings.Join(args[:count], " ")) {
			return withoutEndpoint(args[count:])
		}
	}
	return args
}

// listContainers is 'crictl ps'. It lists the newest container first, and --name is a regular expression.
func listContainers(c call) error {
	name, nameErr := regexp.Compile(c.flag("name"))
	list, err := containers(c.root)
	if err := errors.Join(nameErr, err); err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(one container) bool { return !name.MatchString(one.Name) })
	slices.SortFunc(list, func(a, b container) int { return b.CreatedAt.Compare(a.CreatedAt) })
	node := filepath.Base(c.root)
	switch {
	case c.flag("output") == "json":
		return printJSON(c.out, map[string]any{"containers": criContainers(list, node)})
	case c.flag("quiet") == "":
		return printContainers(c.out, list, node)
	}
	for _, one := range list {
		fmt.Fprintln(c.out, one.ID)
	}
	return nil
}

func printJSON(out io.Writer, value any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	return encoder.Encode(value)
}

// madeUpID returns an ID that is always the same for the same thing, such as an image.
func madeUpID(thing string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(thing))) }

func criContainers(list []container, node string) []map[string]any {
	out := []map[string]any{}
	for _, c := range list {
		image := "sha256:" + madeUpID(c.Name)
		out = append(out, map[string]any{
			"id": c.ID, "state": "CONTAINER_RUNNING", "createdAt": strconv.FormatInt(c.CreatedAt.UnixNano(), 10),
			"podSandboxId": madeUpID(c.Name + node), "image": map[string]string{"image": image}, "imageRef": image,
			"metadata": map[string]any{"name": c.Name, "attempt": c.Attempt},
			"labels": map[string]string{
				"io.kubernetes.container.name": c.Name, "io.kubernetes.pod.namespace": "kube-system",
				"io.kubernetes.pod.name": c.Name + "-" + node, "io.kubernetes.pod.uid": c.PodUID,
			},
		})
	}
	return out
}

// printContainers prints the table of crictl, which has 13 digits of each ID.
func printContainers(out io.Writer, list []container, node string) error {
	table := tabwriter.NewWriter(out, 20, 1, 3, ' ', 0)
	fmt.Fprintln(table, "CONTAINER\tIMAGE\tCREATED\tSTATE\tNAME\tATTEMPT\tPOD ID\tPOD\tNAMESPACE")
	for _, c := range list {
		fmt.Fprintf(table, "%.13s\t%.13s\t%s ago\tRunning\t%s\t%d\t%.13s\t%s-%s\tkube-system\n",
			c.ID, madeUpID(c.Name), inWords(time.Since(c.CreatedAt)), c.Name, c.Attempt, madeUpID(c.Name+node), c.Name, node)
	}
	return table.Flush()
}

// inWords writes an age as a number and a unit.
func inWords(age time.Duration) string {
	if age < 2*time.Minute {
		return fmt.Sprintf("%d seconds", age/time.Second)
	}
	return fmt.Sprintf("%d minutes", age/time.Minute)
}

// stopContainers is 'crictl stop'. The beginning of an ID is enough.
func stopContainers(c call) error {
	seconds, _ := strconv.Atoi(c.flag("timeout")) // Without the flag, a container gets no time.
	for _, id := range c.operands[1:] {
		list, err := containers(c.root)
		if err != nil {
			return err
		}
		list = slices.DeleteFunc(list, func(one container) bool { return !strings.HasPrefix(one.ID, id) })
		switch {
		case len(list) != 1:
			err = fmt.Errorf("no container %q", id)
		case os.Getenv(machineEnv) != "":
			err = askToStop(c.root, list[0])
		default:
			err = stop(list[0].Pid, time.Duration(seconds)*time.Second)
		}
		if err != nil {
			return err
		}
		fmt.Fprintln(c.out, id)
	}
	return nil
}

// stop stops a process and waits for it to end.
func stop(pid int, grace time.Duration) error {
	if err := signalIfRunning(pid, syscall.SIGTERM); err != nil {
		return err
	}
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(grace); time.Now().Before(deadline); <-ticker.C {
		if errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			return nil
		}
	}
	return signalIfRunning(pid, syscall.SIGKILL)
}

// signalIfRunning sends a signal to a process. As for the real crictl, it is no error if the process has just ended.
func signalIfRunning(pid int, signal syscall.Signal) error {
	if err := syscall.Kill(pid, signal); !errors.Is(err, syscall.ESRCH) {
		return err
	}
	return nil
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
