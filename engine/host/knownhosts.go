package host

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"certbook/engine/host/openssh"
	"certbook/engine/system"
	"certbook/schema/display"
)

// Errors of host key verification, for errors.Is.
var (
	ErrHostKeyUnknown = errors.New("unknown host key")
	ErrHostKeyChanged = errors.New("changed host key")
	ErrHostKeyRevoked = errors.New("revoked host key")
)

type hostKeyError struct {
	kind error
	text string
}

func (e *hostKeyError) Error() string { return e.text }
func (e *hostKeyError) Unwrap() error { return e.kind }

// hostKeyVerifier verifies the key of one host.
type hostKeyVerifier struct {
	name       openssh.HostName
	files      []string
	known      openssh.KnownHosts
	pinned     []openssh.Recorded // one of these must match; nil to use the files
	accept     bool
	onRecorded func(key string) error // called if a new key was recorded; may be nil
	checked    bool                   // check was called
	err        error                  // its result
}

func (p *hop) verifier() (*hostKeyVerifier, error) {
	t := &hostKeyVerifier{name: openssh.HostName{Host: p.HostName, Port: p.Port}, files: p.KnownHosts, accept: p.acceptNew, onRecorded: p.onRecorded}
	if p.HostKeyAlias != "" {
		t.name = openssh.HostName{Host: p.HostKeyAlias}
	}
	for _, text := range p.hostKeys {
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(text))
		if err != nil {
			return nil, fmt.Errorf("invalid host key in the secrets: %w", err)
		}
		t.pinned = append(t.pinned, openssh.Recorded{Key: key, File: "the inventory's secrets"})
	}
	var err error
	t.known, err = openssh.ReadKnownHosts(t.files...)
	return t, err
}

// recorded returns the pinned keys, or those in the files for this host.
func (t *hostKeyVerifier) recorded() []openssh.Recorded {
	if t.pinned != nil {
		return t.pinned
	}
	return t.known.Keys(t.name)
}

// algorithms returns the host key algorithms in order of preference. Those of the
// recorded keys come first, because a server with several keys might otherwise present
// one that is not recorded.
func (t *hostKeyVerifier) algorithms() []string {
	var first []string
	recorded := t.recorded()
	if len(recorded) == 0 {
		recorded = t.known.Elsewhere(t.name)
	}
	for _, k := range recorded {
		switch {
		case k.Authority:
			first = append(first, ssh.CertAlgoED25519v01, ssh.CertAlgoECDSA256v01, ssh.CertAlgoECDSA384v01,
				ssh.CertAlgoECDSA521v01, ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01)
		case k.Key.Type() == ssh.KeyAlgoRSA:
			first = append(first, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256)
		default:
			first = append(first, k.Key.Type())
		}
	}
	var preferred, rest []string
	for _, a := range hostKeyOrder {
		switch {
		case !slices.Contains(secureAlgorithms.HostKeys, a):
		case slices.Contains(first, a):
			preferred = append(preferred, a)
		default:
			rest = append(rest, a)
		}
	}
	return append(preferred, rest...)
}

// hostKeyOrder is the order of preference of OpenSSH's client.
var hostKeyOrder = []string{
	ssh.CertAlgoED25519v01, ssh.CertAlgoECDSA256v01, ssh.CertAlgoECDSA384v01, ssh.CertAlgoECDSA521v01, ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01,
	ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256,
}

// newlyRecorded contains the host keys that this process has recorded. Hosts with these
// keys count as new, whatever name and address they are reached by.
var newlyRecorded sync.Map

// check is the HostKeyCallback.
func (t *hostKeyVerifier) check(_ string, _ net.Addr, key ssh.PublicKey) error {
	t.checked, t.err = true, t.verify(key)
	return t.err
}

func (t *hostKeyVerifier) verify(key ssh.PublicKey) error {
	if r := t.known.Revoked(t.name, key); r != nil {
		return &hostKeyError{ErrHostKeyRevoked, display.Message(
			"the host key %s is revoked in %s:%d; do not connect until the host has a new key",
			ssh.FingerprintSHA256(key), r.File, r.Line)}
	}
	recorded := t.recorded()
	if cert, signed := key.(*ssh.Certificate); signed {
		if t.pinned == nil && slices.ContainsFunc(append(t.known.Elsewhere(t.name), recorded...), func(r openssh.Recorded) bool {
			return r.Authority && openssh.Same(r.Key, cert.SignatureKey)
		}) {
			return t.certificate(cert)
		}
		key = cert.Key // treat it as a plain key if the authority is unknown
	}
	matches := func(r openssh.Recorded) bool { return !r.Authority && openssh.Same(r.Key, key) }
	switch {
	case t.pinned != nil && slices.ContainsFunc(recorded, matches):
		return nil
	case slices.ContainsFunc(recorded, matches), t.pinned == nil && slices.ContainsFunc(t.known.Elsewhere(t.name), matches):
		if _, new := newlyRecorded.Load(string(key.Marshal())); new {
			return t.reportRecorded(key)
		}
		return nil
	case len(recorded) > 0:
		return t.keyChanged(key, recorded)
	case t.accept:
		if err := t.record(key); err != nil {
			return err
		}
		newlyRecorded.Store(string(key.Marshal()), true)
		return t.reportRecorded(key)
	}
	return &hostKeyError{ErrHostKeyUnknown, display.Message(
		"unknown host key: %s presents %s %s, and there is no key for it in %s; compare the fingerprint on the host with 'ssh-keygen -lf /etc/ssh/ssh_host_*_key.pub', then record it with ssh or use --accept-new",
		t.name, key.Type(), ssh.FingerprintSHA256(key), strings.Join(t.files, ", "))}
}

// reportRecorded reports a key that was unknown before this run.
func (t *hostKeyVerifier) reportRecorded(key ssh.PublicKey) error {
	if t.onRecorded == nil {
		return nil
	}
	return t.onRecorded(key.Type() + " " + ssh.FingerprintSHA256(key))
}

// certificate verifies a host certificate that was signed by a recorded authority.
func (t *hostKeyVerifier) certificate(cert *ssh.Certificate) error {
	checker := ssh.CertChecker{IsHostAuthority: func(ssh.PublicKey, string) bool { return true }}
	if err := checker.CheckHostKey(net.JoinHostPort(t.name.Host, "22"), nil, cert); err != nil {
		return &hostKeyError{ErrHostKeyChanged, display.Message("the host certificate %q of %s is invalid: %s; sign a new one",
			cert.KeyId, t.name, strings.TrimPrefix(err.Error(), "ssh: "))}
	}
	return nil
}

func (t *hostKeyVerifier) keyChanged(key ssh.PublicKey, want []openssh.Recorded) error {
	fix := fmt.Sprintf("remove the old key with 'ssh-keygen -R \"%s\" -f %s'", t.name, want[0].File)
	if t.pinned != nil {
		fix = "pin the new key there"
	}
	return &hostKeyError{ErrHostKeyChanged, display.Message(
		"THE HOST KEY HAS CHANGED: %s presents %s %s, but the recorded key is%s; this may be a man-in-the-middle attack, or the host was reinstalled: find out which, and only then %s",
		t.name, key.Type(), ssh.FingerprintSHA256(key), describeKeys(want), fix)}
}

// otherType explains that the server has no key of a recorded type, or only supports an
// insecure algorithm for it.
func (t *hostKeyVerifier) otherType(none *ssh.AlgorithmNegotiationError) error {
	if slices.Contains(none.RequestedAlgorithms, ssh.KeyAlgoRSA) &&
		slices.ContainsFunc(t.recorded(), func(r openssh.Recorded) bool { return r.Key.Type() == ssh.KeyAlgoRSA }) {
		return display.Errorf("%s only supports ssh-rsa (SHA-1) for its host key, which is no longer secure; allow rsa-sha2-512 in HostKeyAlgorithms of its sshd_config, or update OpenSSH there", t.name)
	}
	return &hostKeyError{ErrHostKeyChanged, display.Message(
		"THE HOST KEY HAS CHANGED: %s has no key of a recorded type; the recorded key is%s; check its current keys with ssh-keyscan, and compare them on the host (%v)",
		t.name, describeKeys(t.recorded()), none)}
}

// describeKeys lists recorded keys and where they are recorded.
func describeKeys(keys []openssh.Recorded) string {
	var b strings.Builder
	for _, k := range keys {
		where := fmt.Sprintf("%s:%d", k.File, k.Line)
		if k.Line == 0 {
			where = k.File
		}
		fmt.Fprintf(&b, " %s %s (%s)", k.Key.Type(), ssh.FingerprintSHA256(k.Key), where)
	}
	return b.String()
}

// record appends a key to the first file, unless it was recorded in the meantime. A
// lock on the file makes this safe for several hosts and programs at once.
func (t *hostKeyVerifier) record(key ssh.PublicKey) error {
	if len(t.files) == 0 {
		return errors.New("known hosts: no file for new keys")
	}
	name := t.files[0]
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return fmt.Errorf("known hosts: %w", err)
	}
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("known hosts: %w", err)
	}
	defer f.Close() // releases the lock
	if err := system.Lock(f); err != nil {
		return fmt.Errorf("known hosts: lock %s: %w", name, err)
	}
	recheck := *t
	recheck.accept = false
	if recheck.known, err = openssh.ReadKnownHosts(t.files...); err != nil {
		return err
	}
	if err := recheck.verify(key); !errors.Is(err, ErrHostKeyUnknown) {
		return err
	}
	line := knownhosts.Line([]string{t.name.String()}, key) + "\n"
	if !endsLine(f) {
		line = "\n" + line
	}
	if _, err := io.WriteString(f, line); err != nil {
		return fmt.Errorf("known hosts: %w", err)
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("known hosts: %w", err)
	}
	return nil
}

// endsLine reports whether a file is empty or ends with a newline.
func endsLine(f *os.File) bool {
	fi, err := f.Stat()
	if err != nil || fi.Size() == 0 {
		return true
	}
	b := make([]byte, 1)
	_, err = f.ReadAt(b, fi.Size()-1)
	return err != nil || b[0] == '\n'
}
