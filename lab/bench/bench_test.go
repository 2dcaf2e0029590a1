//go:build bench

// Package bench_test compares Certbook with a theoretical minimum and with other common
// tools. It runs them in turns and prints ratios.
package bench_test

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/engine/host/hosttest"
	"certbook/lab/kubeadm"
)

// rounds is how many times each client runs: ROUNDS, or else 5. The medians are compared.
func rounds(t *testing.T) int {
	t.Helper()
	n, err := strconv.Atoi(cmp.Or(os.Getenv("ROUNDS"), "5"))
	require.NoError(t, err, "ROUNDS")
	return n
}

// client is a program that is measured.
type client struct {
	name string
	argv []string
	env  []string
	want string // what it must print, at least once for each host or step

	before func() // prepares each run, and is not measured; may be nil
}

// cost is what one run of a client took.
type cost struct {
	wall, cpu time.Duration
	memory    int64 // the most that its largest process had, in KiB
}

func (c client) run(t *testing.T, times int) cost {
	t.Helper()
	if c.before != nil {
		c.before()
	}
	figures := filepath.Join(t.TempDir(), "figures")
	cmd := exec.Command(measure, append([]string{figures}, c.argv...)...)
	cmd.Env = slices.Concat(os.Environ(), []string{"GOGC=100"}, c.env) // A developer may have raised GOGC for the compiler.
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	err := cmd.Run()
	require.NoError(t, err, "%s: %s%s", c.name, &out, &errOut)
	require.GreaterOrEqual(t, strings.Count(out.String()+errOut.String(), c.want), times, "%s: %s%s", c.name, &out, &errOut)
	text, err := os.ReadFile(figures)
	require.NoError(t, err)
	var took cost
	_, err = fmt.Sscan(string(text), &took.wall, &took.cpu, &took.memory)
	require.NoError(t, err)
	return took
}

// TestMemoryIsThatOfTheClient measures a program that needs 64 MiB, while the test itself holds much more.
func TestMemoryIsThatOfTheClient(t *testing.T) {
	ballast := bytes.Repeat([]byte{1}, 300<<20)
	took := client{name: "dd", argv: []string{"dd", "if=/dev/zero", "of=/dev/null", "bs=64M", "count=1"}}.run(t, 0)
	runtime.KeepAlive(ballast)
	require.InDelta(t, 64, took.memory>>10, 16)
}

// race runs the clients in turns and prints the median of each, and its ratio to
// the first one. It returns the medians.
func race(t *testing.T, title string, times int, clients []client) (medians []cost) {
	t.Helper()
	costs := make([][]cost, len(clients))
	rounds := rounds(t)
	for round := range rounds {
		for i := range clients { // each one is first equally often
			i = (i + round) % len(clients)
			costs[i] = append(costs[i], clients[i].run(t, times))
		}
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%s, medians of %d\n| | wall | CPU of the client | wall, ratio | CPU, ratio | memory |\n|---|---|---|---|---|---|\n", title, rounds)
	var floor cost
	for i, c := range clients {
		m := median(costs[i])
		medians = append(medians, m)
		if i == 0 {
			floor = m
		}
		fmt.Fprintf(&text, "| %s | %.0f ms | %.0f ms | %.2f | %.2f | %d MiB |\n", c.name, ms(m.wall), ms(m.cpu),
			float64(m.wall)/float64(floor.wall), float64(m.cpu)/float64(floor.cpu), m.memory>>10)
	}
	fmt.Println(text.String())
	return medians
}

// assertScales compares what one item costs in a small input and in a large one.
func assertScales(t *testing.T, what string, inSmall, inLarge time.Duration, allowedRatio float64) {
	t.Helper()
	ratio := float64(inLarge) / float64(inSmall)
	fmt.Printf("%s, large input against small: %.2f\n\n", what, ratio)
	assert.LessOrEqual(t, ratio, allowedRatio, "%s grows with the input", what)
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func median(list []cost) cost {
	middle := func(of func(cost) int64) int64 {
		var all []int64
		for _, c := range list {
			all = append(all, of(c))
		}
		slices.Sort(all)
		return all[len(all)/2]
	}
	return cost{
		wall:   time.Duration(middle(func(c cost) int64 { return int64(c.wall) })),
		cpu:    time.Duration(middle(func(c cost) int64 { return int64(c.cpu) })),
		memory: middle(func(c cost) int64 { return c.memory }),
	}
}

// measure is the path of the program through which each client is started.
var measure string

func TestMain(m *testing.M) {
	hosttest.Private()
	dir, err := os.MkdirTemp("", "bench-")
	if err != nil {
		log.Fatal(err)
	}
	measure = filepath.Join(dir, "measure")
	code := 1
	if out, err := exec.Command("go", "build", "-o", measure, "./measure").CombinedOutput(); err != nil {
		log.Printf("%v: %s", err, out)
	} else {
		code = m.Run()
	}
	os.RemoveAll(dir)
	os.Exit(code)
}

// build builds a program of this module with the release options.
func build(t *testing.T, pkg string) string {
	t.Helper()
	return buildIn(t, ".", pkg)
}

// buildIn is build for the module that contains a directory.
func buildIn(t *testing.T, dir, pkg string) string {
	t.Helper()
	bin := filepath.Join(t.TempDir(), filepath.Base(pkg))
	cmd := exec.Command("go", "build", "-trimpath", "-o", bin, pkg)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return bin
}

// containers prints what crictl and kubectl print on a single master, without asking a server.
func containers(t *testing.T) string {
	t.Helper()
	var list []string
	for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		list = append(list, fmt.Sprintf(`{"id": "%064d", "metadata": {"name": %q, "attempt": 0}, "state": "CONTAINER_RUNNING", "createdAt": "%d", "labels": {`+
			`"io.kubernetes.container.name": %[2]q, "io.kubernetes.pod.name": "%[2]s-m1", "io.kubernetes.pod.namespace": "kube-system", "io.kubernetes.pod.uid": "%064[1]d"}}`,
			len(list), name, time.Now().Add(time.Minute).UnixNano()))
	}
	dir := t.TempDir()
	text := "#!/bin/sh\nprintf '%s\\n' '{\"containers\": [" + strings.Join(list, ", ") + "]}'\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "crictl"), []byte(text), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "kubectl"), []byte("#!/bin/sh\necho '"+kubeadm.OnlyMaster+"'\n"), 0o700))
	return dir
}

// fleet is one sshd on loopback that stands for many masters, with the files of one and servers that
// use its certificates.
type fleet struct {
	*hosttest.Server
	tree     kubeadm.Tree
	address  string
	balancer string // host:port of the load balancer in the kubeconfigs; "" if nothing answers there
}

func newFleet(t *testing.T) fleet {
	t.Helper()
	balancer := httptest.NewUnstartedServer(nil)
	balancer.Config.ErrorLog = log.New(io.Discard, "", 0) // The clients hang up as soon as they have its certificate.
	t.Cleanup(balancer.Close)
	endpoint := balancer.Listener.Addr().String()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", Endpoint: endpoint})
	f := fleetOf(t, tree, tree.Serve(t), containers(t))

	pair, err := tls.LoadX509KeyPair(tree.CertFile("apiserver"), tree.KeyFile("apiserver"))
	require.NoError(t, err)
	balancer.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	balancer.StartTLS()
	f.balancer = endpoint
	return f
}

// fleetOf starts the sshd of a tree at its address, with the programs of a directory.
func fleetOf(t *testing.T, tree kubeadm.Tree, address, programs string) fleet {
	t.Helper()
	etcd := tree.Path("/etc/kubernetes/manifests/etcd.yaml")
	manifest, err := os.ReadFile(etcd)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(etcd, bytes.ReplaceAll(manifest, []byte("https://127.0.0.1:2379,"), nil), 0o600)) // it is only served at address
	s := hosttest.SSHD(t, hosttest.SSHDOptions{
		HostKeys: []string{"ed25519"}, Config: []string{"MaxStartups 1000", "LogLevel QUIET", "ListenAddress " + address},
		Binds: map[string]string{
			"/etc/kubernetes": tree.Path("/etc/kubernetes"), "/var/lib/kubelet": tree.Path("/var/lib/kubelet"), "/usr/local/sbin": programs,
		},
	})
	known, err := os.ReadFile(s.KnownHosts)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.KnownHosts, bytes.ReplaceAll(known, []byte("127.0.0.1"), []byte(address)), 0o600))
	return fleet{Server: s, tree: tree, address: address}
}

// inventory writes an inventory of n hosts h0, h1, ... The last ones are at the address dead, with
// the given port.
func (f fleet) inventory(t *testing.T, n, lost int, dead *net.TCPAddr) string {
	t.Helper()
	var hosts strings.Builder
	names := make([]string, n)
	for i := range n {
		names[i] = fmt.Sprintf("h%d", i)
		if i < n-lost {
			fmt.Fprintf(&hosts, "  h%d: {address: %s}\n", i, f.address)
		} else {
			fmt.Fprintf(&hosts, "  h%d: {address: %s, ssh: {port: %d}}\n", i, dead.IP, dead.Port)
		}
	}
	return write(t, t.TempDir(), "inventory.yaml", fmt.Sprintf("version: 1\nssh: {user: root, port: %d, identity: [%s], known_hosts: [%s]}\nhosts:\n%sgroups: {masters: {hosts: [%s]}}\n",
		f.Port, f.Identity, f.KnownHosts, hosts.String(), strings.Join(names, ", ")))
}

// TestCheck checks many hosts.
func TestCheck(t *testing.T) {
	s := newFleet(t)
	tree, address := s.tree, s.address
	target := net.JoinHostPort(address, strconv.Itoa(s.Port))
	var files []string
	for _, pattern := range []string{"*.crt", "etcd/*.crt"} {
		found, err := filepath.Glob(tree.Path("/etc/kubernetes/pki/" + pattern))
		require.NoError(t, err)
		for _, f := range found {
			files = append(files, strings.TrimPrefix(f, tree.Root))
		}
	}
	require.Len(t, files, 10)
	certbook, floor := build(t, "certbook/cmd/certbook"), build(t, "certbook/lab/bench/floor")
	script := "for f in " + strings.Join(files, " ") + "; do openssl x509 -noout -enddate -in $f; done"
	everything := append(slices.Clone(files), "/etc/kubernetes/admin.conf", "/etc/kubernetes/super-admin.conf", "/etc/kubernetes/controller-manager.conf",
		"/etc/kubernetes/scheduler.conf", "/etc/kubernetes/kubelet.conf", "/etc/kubernetes/pki/sa.pub", "/var/lib/kubelet/config.yaml", "/var/lib/kubelet/kubeadm-flags.env")
	for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		everything = append(everything, "/etc/kubernetes/manifests/"+name+".yaml")
	}
	for _, port := range []string{"6443", "6443", "2379", "2380"} { // the first one has another certificate, in memory
		everything = append(everything, net.JoinHostPort(address, port))
	}
	everything = append(everything, s.balancer)
	released := buildRelease(t)
	const atOnce = "50"
	for _, n := range sizes(t) {
		dir := t.TempDir()
		var names, ini strings.Builder
		for i := range n {
			fmt.Fprintf(&names, "h%d\n", i)
			fmt.Fprintf(&ini, "h%d ansible_host=%s ansible_port=%d ansible_user=root ansible_ssh_private_key_file=%s\n", i, address, s.Port, s.Identity)
		}
		inventory := s.inventory(t, n, 0, nil)
		list := write(t, dir, "names", names.String())
		ssh := fmt.Sprintf("-F none -o BatchMode=yes -o UserKnownHostsFile=%s -i %s -p %d", s.KnownHosts, s.Identity, s.Port)
		check := []string{"check", "--all", "-i", inventory, "--ssh-config", "none", "--forks", atOnce}
		clients := []client{
			{name: "floor: one session per host, all files, handshakes", argv: append([]string{floor, target, s.Identity, s.KnownHosts, strconv.Itoa(n), atOnce}, everything...), want: "UTC"},
			{name: "the same, only ten certificates", argv: append([]string{floor, target, s.Identity, s.KnownHosts, strconv.Itoa(n), atOnce}, files...), want: "UTC"},
			{name: "certbook check", argv: append([]string{certbook}, check...), want: "apiserver-etcd-client"},
			{name: "the same with " + released.name, argv: append([]string{released.program}, check...), want: "apiserver-etcd-client"},
		}
		if n <= 50 {
			clients = append(clients, client{name: "xargs -P50 ssh, openssl", argv: []string{"sh", "-c", `xargs -a "$1" -P 50 -I{} ssh ` + ssh + ` root@` + address + ` "$2"`, "sh", list, script}, want: "notAfter"})
		}
		if path, err := exec.LookPath("ansible"); err == nil && n <= 10 { // it takes half a second per host
			clients = append(clients, client{
				name: "ansible, pipelining, openssl", argv: []string{path, "all", "-i", write(t, dir, "hosts.ini", ini.String()), "-f", atOnce, "-m", "ansible.builtin.shell", "-a", script},
				env:  []string{"ANSIBLE_PIPELINING=True", "ANSIBLE_SSH_ARGS=-o ControlMaster=no -o UserKnownHostsFile=" + s.KnownHosts, "ANSIBLE_CONFIG=" + write(t, dir, "ansible.cfg", "")},
				want: "notAfter",
			})
		} else if err != nil {
			fmt.Println("ansible is left out: it is not installed")
		}
		race(t, fmt.Sprintf("A check of %d hosts, 50 at once", n), n, clients)
	}
}

// TestDeadHosts checks many hosts of which none, or every tenth, does not answer at all.
func TestDeadHosts(t *testing.T) {
	s, certbook, dead := newFleet(t), build(t, "certbook/cmd/certbook"), deadPort(t)
	sizes := sizes(t)
	n := sizes[len(sizes)-1]
	check := func(name string, n, lost int) client {
		argv := []string{"sh", "-c", `"$@"; [ $? = ` + strconv.Itoa(min(lost, 1)) + " ]", "sh", certbook, "check", "--all", "--ssh-config", "none", "--forks", "50", "-i", s.inventory(t, n, lost, dead)}
		return client{name: name, argv: argv, want: "apiserver-etcd-client"}
	}
	race(t, fmt.Sprintf("A check of %d hosts, 50 at once", n), n-n/10, []client{
		check("all answer", n, 0), check("every tenth does not answer", n, n/10), check("only the others", n-n/10, 0),
	})
}

// deadPort returns an address that ignores connections, as a host that is off does: the kernel
// drops them while the server does not accept the first one.
func deadPort(t *testing.T) *net.TCPAddr {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	require.NoError(t, err)
	t.Cleanup(func() { syscall.Close(fd) })
	require.NoError(t, syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	require.NoError(t, syscall.Listen(fd, 0))
	name, err := syscall.Getsockname(fd)
	require.NoError(t, err)
	address := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: name.(*syscall.SockaddrInet4).Port}
	for range 10 {
		c, err := net.DialTimeout("tcp", address.String(), time.Second)
		if err != nil {
			return address
		}
		t.Cleanup(func() { c.Close() })
	}
	t.Fatal("it accepts all connections")
	return nil
}

// sizes returns the numbers of hosts to check: those in HOSTS, such as 500,1000, or else some
// that take a few minutes.
func sizes(t *testing.T) []int {
	t.Helper()
	var list []int
	for text := range strings.SplitSeq(cmp.Or(os.Getenv("HOSTS"), "10,50,200"), ",") {
		n, err := strconv.Atoi(text)
		require.NoError(t, err, "HOSTS")
		list = append(list, n)
	}
	return list
}

// TestSteps runs steps that do nothing on this machine. A step must cost about the same in a long playbook as in a short one.
func TestSteps(t *testing.T) {
	certbook, loop := build(t, "certbook/cmd/certbook"), build(t, "certbook/lab/bench/loop")
	released := buildRelease(t)
	const short, long = 100, 1500 // A playbook can have about 2,000 steps.
	costs := map[int]cost{}
	for _, steps := range []int{short, long} {
		dir := t.TempDir()
		var book strings.Builder
		book.WriteString("version: 1\nname: steps\nplays:\n- name: one\n  hosts: all\n  steps:\n")
		for i := range steps {
			fmt.Fprintf(&book, "  - {id: s%d, action: run-command, with: {argv: [echo, done-%d]}}\n", i, i)
		}
		n := strconv.Itoa(steps)
		playbook := write(t, dir, "steps.yaml", book.String())
		run := func(program string) []string {
			return []string{program, "run", playbook, "--yes", "--run-dir", t.TempDir()}
		}
		medians := race(t, n+" steps that do nothing, on this machine", steps, []client{
			{name: "floor: Go, with a log synced before and after each", argv: []string{loop, n, filepath.Join(dir, "log")}, want: "done-"},
			{name: "the same without a log", argv: []string{loop, n}, want: "done-"},
			{name: released.name, argv: run(released.program), want: "changed"},
			{name: "certbook run", argv: run(certbook), want: "changed"},
		})
		costs[steps] = medians[len(medians)-1]
	}
	assertScales(t, "the time of a step", costs[short].wall/short, costs[long].wall/long, 1.3)
	assertScales(t, "the CPU of a step", costs[short].cpu/short, costs[long].cpu/long, 1.3)
}

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}
