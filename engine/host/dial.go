package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// SSHOptions describe a machine behind SSH. Options that are not set are taken from the
// ssh configuration file, then from the defaults of OpenSSH.
type SSHOptions struct {
	Name    string // name of the host in messages; also its address if Address is ""
	Address string // host name or IP address, without a port; matched by Host in the configuration file
	Port    int    // default 22
	User    string // default is the local user's name

	Identity []string // private key files; each must exist
	NoAgent  bool     // do not use the agent
	Agent    string   // its socket; default is SSH_AUTH_SOCK
	// Passphrase returns the passphrase of a key file, and is only called if the server
	// would accept the key. The function may be called for several hosts at once, and should
	// cache its results. May be nil.
	Passphrase func(ctx context.Context, keyFile string) (string, error)

	Jump       []string               // [user@]host[:port] of jump hosts, in order; "none" overrides the configuration file
	KnownHosts []string               // files of known host keys; default is ~/.ssh/known_hosts and /etc/ssh/ssh_known_hosts
	HostKeys   []string               // public keys as in known_hosts, one of which the machine must have; KnownHosts is then only used for revoked keys
	AcceptNew  bool                   // trust a host without a recorded key, and record it in the first of KnownHosts
	OnRecorded func(key string) error // called with type and fingerprint if AcceptNew has recorded the key; an error closes the connection; may be nil
	ConfigFile string                 // default is ~/.ssh/config; "none" for no file

	Sudo         SudoMode                                               // whether commands and files use sudo
	SudoPassword func(ctx context.Context, host string) (string, error) // called once if sudo requires a password; may be nil

	// Answer answers a server's question other than for a key: a password or a code. The
	// function returns ErrNobodyToAsk if there is nobody to ask. May be nil.
	Answer func(context.Context, Question) (string, error)

	// Warn is called with every setting of the ssh configuration file that is ignored
	// because it would change which host keys are trusted. The calls for several hosts may
	// come at once. May be nil.
	Warn func(text string)

	// Expect makes the requests with which the work on the machine will begin, so that they are
	// sent with the first command. Expect is for connections that only read, and its requests must not
	// change anything either. The Probe returns nothing but errors. ip is the machine's address, or ""
	// behind a jump host. May be nil.
	Expect func(p engine.Probe, ip string)

	// IsRunning reports whether the process of a run is alive on this controller. Its lock is then not abandoned,
	// even if it has lost its connection. The ID comes from the host. May be nil.
	IsRunning func(run string) bool

	// BeginLogin is called before each login of [Host.Reconnect]. The function that it returns gets the outcome. May be nil.
	BeginLogin func(host string) (end func(isAccepted, isRejected bool))

	// Cancelled is closed when the user wants the run to end at once. A silent host then only gets a few seconds. May be nil.
	Cancelled <-chan struct{}

	ConnectTimeout time.Duration // for connecting, the SSH handshake and the first commands, for each hop; 0: schema.DefaultConnectTimeout
	KeepAlive      time.Duration // interval of keepalive probes, 3 of which may fail; 0: schema.DefaultKeepAlive, negative: none
	CommandTimeout time.Duration // time limit of a command; 0: schema.DefaultCommandTimeout, negative: none
}

// secureAlgorithms are the algorithms without known weaknesses. The defaults of package
// ssh also include ssh-dss, SHA-1 in signatures and key exchanges, and hmac-sha1-96.
var secureAlgorithms = ssh.SupportedAlgorithms()

// Dial connects to a machine over SSH, verifies its host key, and determines how to
// become root if opt requires it. Errors begin with the host's name; they may wrap
// ErrHostKeyUnknown, ErrHostKeyChanged, ErrHostKeyRevoked, ErrAuth or ErrSudo, and
// FailedStage returns how far it got.
func Dial(ctx context.Context, opt SSHOptions) (*Host, error) {
	if opt.Name == "" {
		opt.Name = opt.Address
	}
	h, err := dial(ctx, opt)
	if err != nil && !strings.HasPrefix(err.Error(), opt.Name+": ") {
		err = fmt.Errorf("%s: %w", opt.Name, err)
	}
	return h, err
}

func dial(ctx context.Context, opt SSHOptions) (*Host, error) {
	hops, err := route(ctx, opt)
	if err != nil {
		return nil, err
	}
	opt.ConnectTimeout = cmp.Or(max(opt.ConnectTimeout, 0), schema.DefaultConnectTimeout)
	opt.KeepAlive = cmp.Or(opt.KeepAlive, schema.DefaultKeepAlive)
	clients, err := connectAll(hops, nil, func(hop *hop, via *ssh.Client) (*ssh.Client, error) {
		if opt.Warn != nil {
			for _, text := range hop.Ignored {
				opt.Warn(text)
			}
		}
		return hop.connect(ctx, via, opt)
	})
	if err != nil {
		closeAll(clients)
		return nil, err
	}
	machine := hops[len(hops)-1]
	l := &link{hops: hops, opt: opt, jumps: clients[:len(clients)-1]}
	h := &Host{name: opt.Name, user: machine.User, transport: l, timeout: cmp.Or(opt.CommandTimeout, schema.DefaultCommandTimeout)}
	if len(clients) == 1 { // Behind a jump host, the machine's address is unknown.
		h.ip, _, _ = net.SplitHostPort(clients[0].RemoteAddr().String())
	}
	h.isRunning = opt.IsRunning
	l.use(newRemote(clients, opt.KeepAlive), &h.shells)

	errTimeout := display.WithFix(display.Errorf("%s accepts the login of user %s, but runs no command within %v",
		machine.address(), h.user, opt.ConnectTimeout),
		display.Message("check what its processes are waiting for"))
	ctx, untimed, stop := pausableTimeout(ctx, opt.ConnectTimeout, errTimeout)
	defer stop()
	if ask := opt.SudoPassword; ask != nil {
		opt.SudoPassword = func(ctx context.Context, host string) (password string, err error) {
			untimed(func() { password, err = ask(ctx, host) })
			return password, err
		}
	}
	if err := h.becomeRoot(ctx, opt); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

// connectAll logs in to each hop through the one before it. open has the connections to the first hops that exist
// already. After an error, it returns the connections that it has so far.
func connectAll(hops []*hop, open []*ssh.Client, connect func(hop *hop, via *ssh.Client) (*ssh.Client, error)) ([]*ssh.Client, error) {
	clients := slices.Clone(open)
	for _, hop := range hops[len(open):] {
		var via *ssh.Client
		if len(clients) > 0 {
			via = clients[len(clients)-1]
		}
		client, err := connect(hop, via)
		if err != nil {
			if hop.jump {
				err = failedAt(StageConnect, fmt.Errorf("jump host %s: %w", hop.address(), err))
			}
			return clients, err
		}
		clients = append(clients, client)
	}
	return clients, nil
}

// pausableTimeout returns a context that is cancelled with errTimeout after limit.
// Time spent in untimed does not count, so that people can take their time to answer a
// prompt.
func pausableTimeout(ctx context.Context, limit time.Duration, errTimeout error) (_ context.Context, untimed func(func()), stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	clock := time.AfterFunc(limit, func() { cancel(errTimeout) })
	untimed = func(ask func()) {
		clock.Stop()
		ask()
		clock.Reset(limit)
	}
	return ctx, untimed, func() { clock.Stop(); cancel(nil) }
}

// becomeRoot decides whether to use sudo. The first attempt guesses from the name of the user, and saves round
// trips if it is right. Otherwise the host is asked step by step.
func (h *Host) becomeRoot(ctx context.Context, opt SSHOptions) error {
	if !slices.Contains([]SudoMode{SudoNever, SudoAuto, SudoAlways, SudoDoas}, opt.Sudo) {
		return fmt.Errorf("unknown sudo mode %q", opt.Sudo)
	}
	if opt.Sudo.appliesTo(h.user == "root") {
		h.sudo = newSudo(opt.Sudo)
	}
	refusal, ok := h.startFirstShell(ctx, opt.Expect, opt.Sudo != SudoNever)
	if ok {
		return nil
	}

	h.sudo = nil
	hello, err := h.greet(ctx, refusal)
	if err != nil {
		return failedAt(StageLogin, err)
	}
	h.identity, h.isRoot = hello.identity, hello.root
	if opt.Sudo.appliesTo(hello.root) {
		if h.sudo, err = probeSudo(ctx, h, opt.Sudo, refusal, opt.SudoPassword); err != nil {
			return failedAt(StageSudo, err)
		}
	}
	if opt.Expect != nil {
		h.startFirstShell(ctx, opt.Expect, false) // If this shell fails too, each request is made when it is needed.
	}
	return nil
}

// handshake runs the SSH handshake and logs in.
func (p *hop) handshake(ctx context.Context, conn *greetingConn, opt SSHOptions) (*ssh.Client, error) {
	errTimeout := display.WithFix(display.Errorf("%s accepts connections, but the SSH handshake takes longer than %v", p.address(), p.ConnectTimeout),
		display.Message("check whether sshd hangs there, or another program uses its port"))
	ctx, untimed, stop := pausableTimeout(ctx, p.ConnectTimeout, errTimeout)
	defer stop()
	keys, err := p.keyring(ctx, opt, untimed)
	if err != nil {
		conn.Close()
		return nil, failedAt(StageLogin, err)
	}
	defer keys.close()
	trust, err := p.verifier()
	if err != nil {
		conn.Close()
		return nil, failedAt(StageHostKey, err)
	}
	login := &login{hop: p, conn: conn, keys: keys, answer: p.answerer(ctx, opt, untimed)}
	c, err := sshHandshake(ctx, conn, p.address(), &ssh.ClientConfig{
		Config:            ssh.Config{KeyExchanges: secureAlgorithms.KeyExchanges, Ciphers: secureAlgorithms.Ciphers, MACs: secureAlgorithms.MACs},
		User:              p.User,
		AuthCallback:      login.nextMethod,
		BannerCallback:    login.noteBanner,
		HostKeyCallback:   trust.check,
		HostKeyAlgorithms: trust.algorithms(),
		ClientVersion:     "SSH-2.0-certbook",
	})
	switch {
	case err == nil:
		p.firstKey, p.onRecorded = trust.first, nil
		p.hasUnjudgedAnswer = false
		return c, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	}
	return nil, p.explainHandshake(err, trust, login)
}

// explainHandshake says why the SSH handshake has failed: because of the host key, the algorithms or the login.
func (p *hop) explainHandshake(err error, trust *hostKeyVerifier, login *login) error {
	if trust.err != nil {
		return failedAt(StageHostKey, trust.err)
	}
	if mismatch, ok := errors.AsType[*ssh.AlgorithmNegotiationError](err); ok {
		if mismatch.What == "host key" && len(trust.recorded()) > 0 {
			return trust.otherType(mismatch)
		}
		return display.WithFix(&explainedError{display.Message("%s only offers algorithms that are no longer secure", p.address()), err},
			display.Message("allow others in its sshd_config, or update OpenSSH there (%v)", err))
	}
	err = login.explainDisconnect(err)
	if trust.checked {
		return failedAt(StageLogin, err)
	}
	return display.WithFix(err, display.Message("check whether sshd hangs there, or another program uses its port"))
}

// sshHandshake runs the SSH handshake, and returns when ctx ends even if the handshake
// does not. Behind an unresponsive jump host, closing conn does not end it; closing the
// connection to the jump host does.
func sshHandshake(ctx context.Context, conn net.Conn, address string, config *ssh.ClientConfig) (*ssh.Client, error) {
	made := make(chan *ssh.Client, 1)
	failed := make(chan error, 1)
	go func() {
		c, channels, requests, err := ssh.NewClientConn(conn, address, config)
		if err != nil {
			conn.Close()
			failed <- err
			return
		}
		made <- ssh.NewClient(c, channels, requests)
	}()
	select {
	case c := <-made:
		return c, nil
	case err := <-failed:
		return nil, err
	case <-ctx.Done():
		conn.Close()
		return nil, context.Cause(ctx)
	}
}
