package sandbox

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"certbook/actions/kube"
)

// tick is how often the emulated kubelet checks its manifests.
const tick = 200 * time.Millisecond

// containerList is the file below a master's root with the present output of 'crictl ps -o json'.
const containerList = "run/demo/crictl-ps.json"

// stopRequest returns the file below a master's root that asks the kubelet to stop a component's container.
func stopRequest(component string) string { return "run/demo/" + component + ".stop" }

// container is what the emulated container runtime knows about a running process. It is
// stored in a file below run/demo while the process runs.
type container struct {
	ID        string
	Name      string
	PodUID    string
	Pid       int
	Attempt   int
	CreatedAt time.Time
}

// kubelet acts as the kubelet and container runtime of one master.
type kubelet struct {
	root     string
	program  string // certbook, which acts as the components
	ports    ports
	old      bool                 // its API server has not been restarted for years
	running  map[string]*exec.Cmd // by component
	attempts map[string]int
	ended    chan string
	listing  sync.Mutex // held while containerList is written
}

func newKubelet(m *master) *kubelet {
	return &kubelet{
		root: m.root, program: m.program, ports: m.ports, old: m.old(),
		running: map[string]*exec.Cmd{}, attempts: map[string]int{}, ended: make(chan string, 16),
	}
}

func containersDir(root string) string { return filepath.Join(root, "run/demo/containers") }

// run runs until ctx is cancelled, then stops its processes. It sends one value to started
// when the processes of all manifests respond.
func (k *kubelet) run(ctx context.Context, started chan<- struct{}) error {
	if err := os.MkdirAll(containersDir(k.root), 0o755); err != nil {
		return err
	}
	if err := startKubelet(k.root); err != nil {
		return err
	}
	failed := make(chan error, 1)
	go func() { failed <- k.serve() }()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	announced := false
	for {
		if err := k.sync(); err != nil {
			return err
		}
		if !announced && len(k.running) > 0 {
			announced = true
			started <- struct{}{}
		}
		select {
		case name := <-k.ended:
			_ = os.RemoveAll(k.procDir(k.running[name].Process.Pid)) // Without its process, it describes nothing.
			delete(k.running, name)
		case <-ticker.C:
		case err := <-failed:
			k.stopAll()
			return err
		case <-ctx.Done():
			k.stopAll()
			return nil
		}
	}
}

// sync starts and stops processes to match the manifests.
func (k *kubelet) sync() error {
	manifests, err := filepath.Glob(filepath.Join(k.root, "etc/kubernetes/manifests/*.yaml"))
	if err != nil {
		return err
	}
	want := map[string]bool{}
	for _, file := range manifests {
		name := strings.TrimSuffix(filepath.Base(file), ".yaml")
		want[name] = true
		if k.running[name] == nil {
			if err := k.start(name, file); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	for name, cmd := range k.running {
		askedToStop := os.Remove(filepath.Join(k.root, stopRequest(name))) == nil
		if !want[name] || askedToStop {
			_ = cmd.Process.Signal(syscall.SIGTERM) // when it has ended already, ended tells
		}
	}
	return k.showProcesses(manifests)
}

// start runs a component's process and records it as a container.
func (k *kubelet) start(name, manifest string) error {
	since := time.Now()
	if k.old && name == kube.APIServer && k.attempts[name] == 0 {
		since = since.Add(ValidFor).AddDate(0, 0, -loopbackDays)
	}
	cmd := exec.Command(k.program, "demo-emulate", "component", manifest, since.Format(time.RFC3339))
	cmd.Env = append(os.Environ(), "CERTBOOK_ROOT="+k.root, "GOMAXPROCS=1") // More threads would only cost CPU time.
	cmd.Env = append(cmd.Environ(), componentEnv+"=1")
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is for the demo, not for what it runs
	// The process ends when this pipe does: it does not outlive the demo.
	if _, err := cmd.StdinPipe(); err != nil {
		return err
	}
	created := time.Now()
	if err := cmd.Start(); err != nil {
		return err
	}
	c := container{ID: randomID(32), Name: name, PodUID: randomID(16), Pid: cmd.Process.Pid, Attempt: k.attempts[name], CreatedAt: created}
	k.attempts[name]++
	k.running[name] = cmd
	data, err := json.Marshal(c)
	if err != nil {
		return err
	}
	file := filepath.Join(containersDir(k.root), c.ID)
	if err := os.WriteFile(file+".new", data, 0o600); err != nil {
		return err
	}
	if err := os.Rename(file+".new", file+".json"); err != nil {
		return err
	}
	go func() {
		_ = cmd.Wait() // how it ended does not matter: it is started again
		_ = os.Remove(file + ".json")
		_ = k.listContainers() // If the directory is gone, nobody asks for the list.
		k.ended <- name
	}()
	return k.listContainers()
}

// listContainers brings containerList up to date.
func (k *kubelet) listContainers() error {
	k.listing.Lock()
	defer k.listing.Unlock()
	var list bytes.Buffer
	if err := listContainers(call{root: k.root, flags: map[string][]string{"output": {"json"}}, out: &list}); err != nil {
		return err
	}
	file := filepath.Join(k.root, containerList)
	if err := os.WriteFile(file+".new", list.Bytes(), 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

func (k *kubelet) stopAll() {
	for _, cmd := range k.running {
		_ = cmd.Process.Kill() // when it has ended already there is nothing to do
	}
	for range k.running {
		<-k.ended
	}
}

func randomID(bytes int) string {
	b := make([]byte, bytes)
	_, _ = rand.Read(b) // never fails, see crypto/rand
	return hex.EncodeToString(b)
}

// containers returns a master's running containers.
func containers(root string) ([]container, error) {
	files, err := filepath.Glob(filepath.Join(containersDir(root), "*.json"))
	if err != nil {
		return nil, err
	}
	var list []container
	for _, file := range files {
		data, err := os.ReadFile(file)
		if errors.Is(err, os.ErrNotExist) {
			continue // it ended just now
		}
		if err != nil {
			return nil, err
		}
		var c container
		if err := json.Unmarshal(data, &c); err != nil {
			return nil, err
		}
		list = append(list, c)
	}
	return list, nil
}
