package engine

import (
	"cmp"
	"context"
	"sync"

	"certbook/schema/display"
)

// Before a step changes a certificate, it may have to know what the other hosts of the cluster trust.
// --limit, a resumed run and a rollback must not weaken that check, so the step can read every host of
// the inventory, whether the run works on it or not. Nothing is changed or locked there.

// hostFilter selects hosts by their groups in the inventory. active says whether the run works on the
// host, and had seen no failure there when the play began.
type hostFilter = func(groups []string, active bool) bool

// hostObserver is implemented by the Probe and the Host that a Runner gives to an action.
type hostObserver interface {
	// OtherHosts returns the selected hosts except the step's own, for reading, by name. It leaves out
	// hosts that cannot be reached, and those that --limit excludes by name. It asks wanted about
	// every other host, one at a time, so a caller can tell how many are left out.
	OtherHosts(ctx context.Context, wanted hostFilter) map[string]Probe

	// OtherHost is the same for one host of the inventory. It returns nil where OtherHosts would leave it out.
	OtherHost(ctx context.Context, name string) Probe

	// InventoryEntry returns the name and the groups of the probe's own host.
	InventoryEntry() (name string, groups []string)

	// Variable returns the value of a variable for the probe's own host. It returns nil if the playbook does not read it.
	Variable(name string) any
}

// IsPlan tells the Check of an action whether the run is a plan.
func (r readOnly) IsPlan() bool {
	_, isPlan := r.Probe.(*planProbe)
	return isPlan
}

// Variable implements hostObserver.
func (r *recorder) Variable(name string) any {
	if !r.s.plan.Reads(name) {
		return nil
	}
	host, _ := r.InventoryEntry()
	return r.s.plan.Hosts[host].Vars[name]
}

// Variable implements hostObserver.
func (r readOnly) Variable(name string) any { return variableOf(r.Probe, name) }

// Variable implements hostObserver.
func (f *planProbe) Variable(name string) any { return variableOf(f.Probe, name) }

func variableOf(p Probe, name string) any {
	if observer, ok := p.(hostObserver); ok {
		return observer.Variable(name)
	}
	return nil
}

// InventoryEntry implements hostObserver.
func (r *recorder) InventoryEntry() (name string, groups []string) {
	name = cmp.Or(r.other, r.s.machine().name)
	return name, r.s.plan.Hosts[name].Groups
}

// InventoryEntry implements hostObserver.
func (r readOnly) InventoryEntry() (name string, groups []string) { return inventoryEntry(r.Probe) }

// InventoryEntry implements hostObserver.
func (f *planProbe) InventoryEntry() (name string, groups []string) { return inventoryEntry(f.Probe) }

func inventoryEntry(p Probe) (name string, groups []string) {
	if observer, ok := p.(hostObserver); ok {
		return observer.InventoryEntry()
	}
	return "", nil
}

// OtherHosts implements hostObserver.
func (r *recorder) OtherHosts(ctx context.Context, wanted hostFilter) map[string]Probe {
	return r.observe(ctx, func(_ string, groups []string, active bool) bool { return wanted(groups, active) })
}

// OtherHost implements hostObserver.
func (r *recorder) OtherHost(ctx context.Context, name string) Probe {
	return r.observe(ctx, func(other string, _ []string, _ bool) bool { return other == name })[name]
}

// observe connects to the wanted hosts for reading.
func (r *recorder) observe(ctx context.Context, wanted func(name string, groups []string, active bool) bool) map[string]Probe {
	s := r.s
	var mu sync.Mutex
	var dialing sync.WaitGroup
	probes := map[string]Probe{}
	for name, host := range s.plan.Hosts {
		if name == s.machine().name {
			continue
		}
		other := s.observed.host(name)
		if !wanted(name, host.Groups, other.working && !host.excluded) || s.play.excludedByName[name] {
			continue
		}
		dialing.Go(func() {
			conn := other.connect(func() (Machine, error) { return s.Dial(ctx, name) })
			if conn == nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			probes[name] = readOnly{&recorder{Host: conn, s: s, other: name}}
		})
	}
	dialing.Wait()
	return probes
}

// OtherHosts implements hostObserver.
func (r readOnly) OtherHosts(ctx context.Context, wanted hostFilter) map[string]Probe {
	return otherHosts(ctx, r.Probe, wanted)
}

// OtherHosts implements hostObserver.
func (f *planProbe) OtherHosts(ctx context.Context, wanted hostFilter) map[string]Probe {
	return otherHosts(ctx, f.Probe, wanted)
}

func otherHosts(ctx context.Context, p Probe, wanted hostFilter) map[string]Probe {
	if observer, ok := p.(hostObserver); ok {
		return observer.OtherHosts(ctx, wanted)
	}
	return nil
}

// OtherHost implements hostObserver.
func (r readOnly) OtherHost(ctx context.Context, name string) Probe {
	return otherHost(ctx, r.Probe, name)
}

// OtherHost implements hostObserver.
func (f *planProbe) OtherHost(ctx context.Context, name string) Probe {
	return otherHost(ctx, f.Probe, name)
}

func otherHost(ctx context.Context, p Probe, name string) Probe {
	if observer, ok := p.(hostObserver); ok {
		return observer.OtherHost(ctx, name)
	}
	return nil
}

// observedHosts has the connections through which steps read other hosts. They cannot use hostState,
// which belongs to the goroutine that works on its host.
type observedHosts struct {
	mu    sync.Mutex
	hosts map[string]*observedHost
}

// observedHost is a host as the steps of other hosts see it.
type observedHost struct {
	working bool    // the run is connected to it, and it has not failed
	shared  Machine // the run's connection, or nil
	down    bool    // the run could not connect

	dial sync.Once
	own  Machine // a connection that was made only for reading, or nil
}

// host returns the entry of a host.
func (o *observedHosts) host(name string) *observedHost {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.hosts == nil {
		o.hosts = map[string]*observedHost{}
	}
	if o.hosts[name] == nil {
		o.hosts[name] = &observedHost{}
	}
	return o.hosts[name]
}

// note records the state of the run's hosts. It is called between plays, when no step is running.
func (o *observedHosts) note(hosts map[string]*hostState) {
	for name, state := range hosts {
		h := o.host(name)
		h.shared = state.conn
		h.down = state.dialErr != nil
		h.working = state.conn != nil && state.err == nil
	}
}

// connect returns a connection to the host, or nil if it cannot be reached. It dials at most once.
func (h *observedHost) connect(dial func() (Machine, error)) Machine {
	if h.down {
		return nil
	}
	if h.shared != nil {
		return h.shared
	}
	h.dial.Do(func() {
		if conn, err := dial(); err == nil {
			h.own = conn
		}
	})
	return h.own
}

// close closes the connections that were made only for reading.
func (o *observedHosts) close() {
	for _, h := range o.hosts {
		if h.own != nil {
			_ = h.own.Close() // nothing is pending on this connection
		}
	}
}

// Peers is implemented by the Host that Apply gets from a Runner. With it, a file passes from one
// host to another through the controller's memory only.
type Peers interface {
	// ReadSecretOf is Host.ReadSecret on another host to which the run is connected.
	ReadSecretOf(ctx context.Context, host, path string) ([]byte, error)

	// Peer returns such a host for reading and for queries, which are logged as this step's.
	Peer(host string) (Probe, error)
}

// ReadSecretOf implements Peers. All connections are made before a step is applied.
func (r *recorder) ReadSecretOf(ctx context.Context, host, path string) ([]byte, error) {
	other, err := r.peer(host)
	if err != nil {
		return nil, err
	}
	return other.ReadSecret(ctx, path)
}

// Peer implements Peers.
func (r *recorder) Peer(host string) (Probe, error) {
	other, err := r.peer(host)
	return readOnly{&recorder{Host: other, s: r.s, other: host}}, err
}

func (r *recorder) peer(host string) (Host, error) {
	other := r.s.hosts[host]
	if other == nil || other.conn == nil || r.s.plan.isController(host) {
		return nil, display.Errorf("this run is not connected to %q; start a new one that includes this host", host)
	}
	return other.conn, nil
}
