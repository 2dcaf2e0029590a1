package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/cri"
	"certbook/engine"
	"certbook/schema/lazy"
)

// kubeadm does not need crictl, and CRI-O has no tool of its own. On such a host, the processes of static
// pods are found in /proc, by the name of their program and by the files in their arguments.

// process is what processes.sh says about one process.
type process struct {
	pid     int
	name    string
	started time.Time // zero if the process has ended
	isOurs  bool      // it belongs to the user as which Certbook works, usually root
	cgroups []string
	files   []string // the paths among its arguments
}

// listWithoutTool returns the processes of static pods in the form of containers.
func (c Containers) listWithoutTool(ctx context.Context, p engine.Probe, components []string) ([]cri.Container, error) {
	args := []string{p.Path("/proc")}
	for _, component := range components {
		if _, isPod := c.pods[component]; !isPod {
			return nil, c.Missing()
		}
		args = append(args, processName(component))
	}
	out, err := p.Query(ctx, engine.Script("list the processes of static pods", processesScript, args...))
	if err != nil {
		return nil, err
	}
	processes, err := parseProcesses(string(out.Stdout))
	if err != nil {
		return nil, fmt.Errorf("list the processes of static pods: %w", err)
	}
	// The oldest process of a pod is its first one. Any others are its children.
	slices.SortStableFunc(processes, func(a, b process) int { return a.started.Compare(b.started) })
	var list []cri.Container
	for _, component := range components {
		m := c.pods[component]
		if i := slices.IndexFunc(processes, func(one process) bool { return one.belongsTo(m) }); i >= 0 {
			found := cri.UnitProcess(component, "process "+strconv.Itoa(processes[i].pid), processes[i].started)
			found.Pid = processes[i].pid
			list = append(list, found)
			continue
		}
		unseen, err := assumeProcess(ctx, p, m)
		if err != nil {
			return nil, err
		}
		list = append(list, unseen...)
	}
	return list, nil
}

// assumeProcess stands in for the process of a static pod that /proc does not show, for example because its
// program has another name than its container. If the pod answers, or has no health URL to ask, it is taken to
// be as old as its manifest's last change or move. That proves nothing, and the missing Pid says so. But it
// makes a renewal restart the pod once, and the next run leave it alone.
func assumeProcess(ctx context.Context, p engine.Probe, m kube.Manifest) ([]cri.Container, error) {
	url := m.HealthURL()
	if url != "" {
		if _, err := p.Get(ctx, url); err != nil {
			return nil, ctx.Err() // Unless the time is up, the pod is not running.
		}
	}
	manifests, err := p.ReadFiles(ctx, m.Path)
	isMovedOut := len(manifests) == 0
	if err != nil || isMovedOut && url == "" {
		return nil, err
	}
	var started time.Time
	if !isMovedOut {
		started = manifests[0].ChangeTime
	}
	return []cri.Container{cri.UnitProcess(m.Component, "pod of "+started.Format(time.RFC3339Nano), started)}, nil
}

// processName returns the name that Linux gives the processes of a program.
func processName(program string) string {
	const longest = 15
	return program[:min(len(program), longest)]
}

// ordinaryPod matches the cgroup of a pod whose UID is a UUID. The UID of a static pod is a hash.
var ordinaryPod = lazy.Regexp(`pod[0-9a-f]{8}[-_][0-9a-f]{4}[-_]`)

// belongsTo reports whether this is a process of the static pod, and not a namesake, such as another etcd, the
// control plane of a hosted cluster, or a user's program.
func (one process) belongsTo(m kube.Manifest) bool {
	if one.name != processName(m.Component) || one.started.IsZero() || slices.ContainsFunc(one.cgroups, ordinaryPod().MatchString) {
		return false
	}
	isOfKubelet := slices.ContainsFunc(one.cgroups, func(cgroup string) bool { return strings.HasPrefix(cgroup, "/kubepods") })
	if !one.isOurs && !isOfKubelet {
		return false
	}
	for _, r := range m.Reads() {
		if file := m.Args.Value(r.Flag); strings.HasPrefix(file, "/") && !slices.Contains(one.files, file) {
			return false
		}
	}
	return true
}

// parseProcesses parses the output of processes.sh.
func parseProcesses(text string) ([]process, error) {
	clock, text, _ := strings.Cut(text, "\n")
	var uptime, now float64 // in seconds
	if _, err := fmt.Sscanf(clock, "clock %f %f", &uptime, &now); err != nil {
		return nil, errors.New("the host has not printed its uptime and its clock")
	}
	boot := time.UnixMicro(int64((now - uptime) * 1e6)).UTC()
	var list []process
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if key == "process" {
			list = append(list, process{})
		}
		if len(list) == 0 {
			continue
		}
		switch one := &list[len(list)-1]; key {
		case "process":
			pid, name, _ := strings.Cut(value, " ")
			one.pid, _ = strconv.Atoi(pid) // The script only reads directories whose names are numbers.
			one.name = name
		case "stat":
			one.started = startOf(strings.Fields(value), boot)
		case "ours":
			one.isOurs = true
		case "cgroup":
			one.cgroups = append(one.cgroups, value)
		case "file":
			one.files = append(one.files, value)
		}
	}
	return list, nil
}

// startOf returns when a process was started, or zero if it has ended. stat has the fields of /proc/PID/stat
// that follow the name; see proc_pid_stat(5).
func startOf(stat []string, boot time.Time) time.Time {
	const (
		state, startTime = 0, 19
		zombie           = "Z"
		tick             = 10 * time.Millisecond // on all architectures of Kubernetes
	)
	if len(stat) <= startTime || stat[state] == zombie {
		return time.Time{}
	}
	ticks, err := strconv.ParseInt(stat[startTime], 10, 64)
	if err != nil {
		return time.Time{}
	}
	return boot.Add(time.Duration(ticks) * tick)
}
