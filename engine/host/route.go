package host

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"

	"certbook/engine/host/openssh"
	"certbook/schema"
	"certbook/schema/display"
)

// maxHops is the maximum number of jump hosts. The limit also detects cycles.
const maxHops = 8

// hop is an SSH server on the way to a machine, or the machine itself.
type hop struct {
	openssh.Settings
	identitiesRequired bool     // the key files were specified explicitly and must exist
	hostKeys           []string // pinned host keys
	acceptNew          bool
	onRecorded         func(key string) error // called if its key was recorded now; may be nil
	jump               bool                   // the hop is a jump host
	firstKey           ssh.PublicKey          // It has presented this key to the first connection.
	hasUnjudgedAnswer  bool                   // A connection has ended between an answer and the server's verdict, and no login has succeeded since.
}

func (p *hop) address() string { return p.Address() }

// route returns the hops to the machine, which is the last one.
func route(ctx context.Context, opt SSHOptions) ([]*hop, error) {
	name := cmp.Or(opt.Address, opt.Name)
	target, err := resolve(ctx, opt, openssh.Destination{Host: name, User: opt.User, Port: opt.Port})
	if err != nil {
		return nil, err
	}
	target.hostKeys, target.onRecorded = opt.HostKeys, opt.OnRecorded
	if len(opt.Jump) > 0 {
		target.ProxyJump, target.ProxyCommand = opt.Jump, ""
		if slices.Equal(opt.Jump, []string{"none"}) {
			target.ProxyJump = nil
		}
	}
	return hopsTo(ctx, opt, target, 0)
}

// hopsTo returns the hops before p, and p.
func hopsTo(ctx context.Context, opt SSHOptions, p *hop, depth int) ([]*hop, error) {
	if depth > maxHops {
		return nil, display.WithFix(display.Errorf("more than %d jump hosts to %s", maxHops, p.HostName),
			display.Message("check ProxyJump for a cycle"))
	}
	var hops []*hop
	for i, spec := range p.ProxyJump {
		j, err := jumpHost(ctx, opt, spec)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			j.ProxyJump, j.ProxyCommand = nil, "" // The previous jump host leads to this one.
		}
		previous, err := hopsTo(ctx, opt, j, depth+1)
		if err != nil {
			return nil, err
		}
		hops = append(hops, previous...)
	}
	hops = append(hops, p)
	if len(hops) > maxHops+1 {
		return nil, display.Errorf("more than %d jump hosts to %s", maxHops, p.HostName)
	}
	return hops, nil
}

// jumpHost parses [ssh://][user@]host[:port].
func jumpHost(ctx context.Context, opt SSHOptions, spec string) (*hop, error) {
	s := strings.TrimSuffix(strings.TrimPrefix(spec, "ssh://"), "/")
	login, rest := "", s
	if i := strings.LastIndexByte(s, '@'); i >= 0 {
		login, rest = s[:i], s[i+1:]
	}
	d := openssh.Destination{Host: strings.Trim(rest, "[]"), User: login}
	if host, port, err := net.SplitHostPort(rest); err == nil {
		d.Host = host
		d.Port, err = strconv.Atoi(port)
		if err != nil || d.Port < 1 || d.Port > 65535 {
			return nil, fmt.Errorf("jump host %q: %q is not a port", spec, port)
		}
	}
	if d.Host == "" || strings.ContainsAny(d.Host, " \t/") {
		return nil, fmt.Errorf("jump host %q is not [user@]host[:port]", spec)
	}
	d.AddIdentities = true // The inventory names the keys for the machine, but not always those for its jump hosts.
	p, err := resolve(ctx, opt, d)
	if err != nil {
		return nil, err
	}
	p.jump, p.identitiesRequired = true, false
	return p, nil
}

// resolve returns the settings of one hop. Jump hosts use the same known hosts and keys
// as the target.
func resolve(ctx context.Context, opt SSHOptions, d openssh.Destination) (*hop, error) {
	ctx, cancel := context.WithTimeout(ctx, schema.DefaultConnectTimeout)
	defer cancel()
	d.IdentityFiles, d.KnownHosts = opt.Identity, opt.KnownHosts
	settings, err := openssh.Client{File: opt.ConfigFile}.Settings(ctx, d)
	if err != nil {
		return nil, err
	}
	p := &hop{Settings: *settings, acceptNew: opt.AcceptNew, identitiesRequired: len(opt.Identity) > 0}
	switch {
	case opt.NoAgent:
		p.Agent = ""
	case opt.Agent != "":
		p.Agent = opt.Agent
	}
	p.ConnectTimeout = cmp.Or(max(opt.ConnectTimeout, 0), p.ConnectTimeout, schema.DefaultConnectTimeout)
	return p, nil
}
