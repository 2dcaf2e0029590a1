package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"certbook/engine/host/openssh"
	"certbook/engine/system"
	"certbook/schema"
	"certbook/schema/display"
)

// keyring contains the keys that are offered to a hop, in the order of OpenSSH's
// client: keys of the agent for which there is a file, other keys of the agent, then
// keys from files. Files that were specified explicitly come first.
type keyring struct {
	list  []ssh.Signer
	next  int      // the first key that was not offered yet
	tried []string // for the message if none is accepted
	agent net.Conn
	err   error // why an accepted key could not be used
}

// keyring collects the keys for a hop. For untimed see pausableTimeout.
func (p *hop) keyring(ctx context.Context, opt SSHOptions, untimed func(func())) (*keyring, error) {
	k := &keyring{}
	held := k.askAgent(p.Agent, p.ConnectTimeout)
	var certificates []*ssh.Certificate
	for _, name := range p.CertificateFiles {
		certificates = append(certificates, certificate(name))
	}
	type found struct {
		ssh.Signer
		from string
	}
	var inAgent, inFiles []found
	for _, name := range p.IdentityFiles {
		s, err := k.readKey(ctx, name, opt, untimed, held)
		switch {
		case err == nil && containsKey(held, s.PublicKey()):
			inAgent = append(inAgent, found{s, name + ", by the agent"})
		case err == nil:
			inFiles = append(inFiles, found{s, name})
		case p.identitiesRequired:
			k.close()
			return nil, err
		case !errors.Is(err, fs.ErrNotExist):
			k.tried = append(k.tried, name+" (not usable: "+err.Error()+")")
		}
		if err == nil {
			certificates = append(certificates, certificate(name+"-cert.pub"))
		}
	}
	ordered := append(inAgent, inFiles...)
	if !p.IdentitiesOnly {
		var others []found
		for _, s := range held {
			others = append(others, found{s, "agent"})
		}
		if p.identitiesRequired {
			ordered = append(ordered, others...)
		} else {
			ordered = slices.Concat(inAgent, others, inFiles)
		}
	}
	add := func(s ssh.Signer, from string) {
		if !containsKey(k.list, s.PublicKey()) {
			k.list = append(k.list, s)
			k.tried = append(k.tried, from+" ("+ssh.FingerprintSHA256(s.PublicKey())+")")
		}
	}
	for _, cert := range certificates {
		for _, s := range ordered {
			if cert == nil || !openssh.Same(cert.Key, s.PublicKey()) {
				continue
			}
			if signed, err := ssh.NewCertSigner(cert, s.Signer); err == nil {
				add(signed, s.from+" with its certificate")
			}
		}
	}
	for _, s := range ordered {
		add(s.Signer, s.from)
	}
	return k, nil
}

// nextKeys returns the keys to offer next, or nil if there are none left. It stops
// after a key with a passphrase, so that the remaining keys are offered if that one
// cannot be unlocked.
func (k *keyring) nextKeys() []ssh.Signer {
	var keys []ssh.Signer
	for k.next < len(k.list) {
		s := k.list[k.next]
		k.next++
		if rsa, ok := s.(ssh.AlgorithmSigner); ok && s.PublicKey().Type() == ssh.KeyAlgoRSA {
			if strict, err := ssh.NewSignerWithAlgorithms(rsa, []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}); err == nil {
				s = strict
			}
		}
		keys = append(keys, s)
		if _, locked := k.list[k.next-1].(*lockedKey); locked {
			break
		}
	}
	return keys
}

func containsKey(list []ssh.Signer, key ssh.PublicKey) bool {
	return slices.ContainsFunc(list, func(s ssh.Signer) bool { return openssh.Same(s.PublicKey(), key) })
}

// askAgent returns the agent's keys. If there is an error, it returns none.
func (k *keyring) askAgent(socket string, patience time.Duration) []ssh.Signer {
	if socket == "" {
		return nil
	}
	conn, err := net.Dial("unix", socket)
	if err != nil {
		k.tried = append(k.tried, "agent (not reachable at "+socket+")")
		return nil
	}
	k.agent = conn
	_ = conn.SetDeadline(time.Now().Add(patience)) // this type of connection supports deadlines
	signers, err := agent.NewClient(conn).Signers()
	_ = conn.SetDeadline(time.Time{}) // it may ask the user before it signs
	if err != nil {
		k.tried = append(k.tried, "agent ("+err.Error()+")")
	}
	return signers
}

func (k *keyring) close() {
	if k.agent != nil {
		k.agent.Close()
	}
}

// readKey reads a key file. Keys with a passphrase, keys on a hardware token and files
// that only contain a public key are used through the agent if it has the key.
// Otherwise the passphrase is requested when the key is needed.
func (k *keyring) readKey(ctx context.Context, name string, opt SSHOptions, untimed func(func()), held []ssh.Signer) (ssh.Signer, error) {
	data, err := readSmall(name)
	if errors.Is(err, fs.ErrNotExist) { // the private key may only be in the agent
		if pub, pubErr := publicFile(name + ".pub"); pubErr == nil && containsKey(held, pub) {
			return held[slices.IndexFunc(held, func(s ssh.Signer) bool { return openssh.Same(s.PublicKey(), pub) })], nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("key file: %w", err)
	}
	s, err := ssh.ParsePrivateKey(data)
	if err == nil {
		return s, checkPermissions(name)
	}
	var locked *ssh.PassphraseMissingError
	var pub ssh.PublicKey
	if errors.As(err, &locked) {
		pub = locked.PublicKey
	} else if key, _, _, _, err := ssh.ParseAuthorizedKey(data); err == nil {
		pub = key
	}
	if pub == nil {
		pub, _ = publicFile(name + ".pub") // nil when there is none
	}
	if pub != nil {
		if i := slices.IndexFunc(held, func(s ssh.Signer) bool { return openssh.Same(s.PublicKey(), pub) }); i >= 0 {
			return held[i], nil
		}
	}
	switch {
	case locked != nil && pub == nil:
		return nil, display.Errorf("key file %s is encrypted in an old format, and %s.pub is missing; convert it with ssh-keygen -p -o -f %s", name, name, name)
	case locked != nil:
		return &lockedKey{pub: pub, unlock: sync.OnceValues(func() (ssh.Signer, error) {
			s, err := unlock(ctx, name, data, opt, untimed)
			if err != nil {
				k.err = err
			}
			return s, err
		})}, checkPermissions(name)
	case pub != nil && strings.HasPrefix(pub.Type(), "sk-"):
		return nil, display.Errorf("key file %s: the key is on a hardware token; add it to the agent with ssh-add", name)
	case pub != nil:
		return nil, display.Errorf("key file %s only contains a public key, and the agent does not have the private key; add it with ssh-add", name)
	}
	return nil, fmt.Errorf("key file %s: %w", name, err)
}

// checkPermissions returns an error if other users can read a private key, like
// OpenSSH's client.
func checkPermissions(name string) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	if user, _, ok := system.Owner(info); ok && user == os.Getuid() && info.Mode().Perm()&0o077 != 0 {
		return display.Errorf("key file %s can be read by other users; run chmod 600 %s", name, name)
	}
	return nil
}

func publicFile(name string) (ssh.PublicKey, error) {
	data, err := readSmall(name)
	if err != nil {
		return nil, err
	}
	pub, _, _, _, err := ssh.ParseAuthorizedKey(data)
	return pub, err
}

// certificate reads the certificate of a key, nil if there is none.
func certificate(name string) *ssh.Certificate {
	pub, err := publicFile(name)
	if err != nil {
		return nil
	}
	cert, _ := pub.(*ssh.Certificate)
	return cert
}

// readSmall reads up to 1 MiB of a file without blocking, because an inventory may name
// any file, such as /proc/kmsg.
func readSmall(name string) ([]byte, error) {
	if info, err := os.Stat(name); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	} else if info.Size() == 0 {
		return nil, nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, 1<<20))
	return schema.PlainText(data), err
}

func unlock(ctx context.Context, name string, data []byte, opt SSHOptions, untimed func(func())) (ssh.Signer, error) {
	if opt.Passphrase == nil {
		return nil, authError(display.Message("key file %s has a passphrase; add the key to the agent with ssh-add", name))
	}
	var phrase string
	var err error
	untimed(func() { phrase, err = opt.Passphrase(ctx, name) })
	if err != nil {
		return nil, fmt.Errorf("passphrase of %s: %w", name, err)
	}
	s, err := ssh.ParsePrivateKeyWithPassphrase(data, []byte(phrase))
	if err != nil {
		return nil, authError(fmt.Sprintf("key file %s: wrong passphrase", name))
	}
	return s, nil
}

// lockedKey is a key whose passphrase is requested when the server requires a
// signature.
type lockedKey struct {
	pub    ssh.PublicKey
	unlock func() (ssh.Signer, error)
}

func (l *lockedKey) PublicKey() ssh.PublicKey { return l.pub }

func (l *lockedKey) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	return l.SignWithAlgorithm(rand, data, "")
}

// SignWithAlgorithm implements ssh.AlgorithmSigner, so that RSA keys sign with SHA-2.
func (l *lockedKey) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	s, err := l.unlock()
	if err != nil {
		return nil, err
	}
	if a, ok := s.(ssh.AlgorithmSigner); ok && algorithm != "" {
		return a.SignWithAlgorithm(rand, data, algorithm)
	}
	return s.Sign(rand, data)
}
