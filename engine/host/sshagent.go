package host

import (
	"context"
	"io"
	"net"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"certbook/schema/display"
)

// signingTime is how long a person gets to touch or confirm a key. By default, sshd waits as long (LoginGraceTime).
const signingTime = 2 * time.Minute

// signing is locked for reading during each signature. While an agent waits for a person, it answers nobody else.
var signing sync.RWMutex

// askAgent returns the agent's keys, or none if there is an error. For untimed see pausableTimeout.
func (k *keyring) askAgent(ctx context.Context, socket string, patience time.Duration, untimed func(func())) (keys []ssh.Signer) {
	if socket == "" {
		return nil
	}
	conn, err := net.Dial("unix", socket)
	if err != nil {
		k.tried = append(k.tried, "agent (not reachable at "+socket+")")
		return nil
	}
	k.agent = conn
	context.AfterFunc(ctx, k.close)
	giveUp := time.AfterFunc(patience, func() {
		signing.Lock()
		defer signing.Unlock()
		_ = conn.SetDeadline(time.Now().Add(time.Second)) // A Unix socket supports deadlines.
	})
	defer giveUp.Stop()
	client := agent.NewClient(struct{ io.ReadWriter }{conn}) // Without Close, it only reads during a request, so an old deadline does no harm.
	untimed(func() { keys, err = client.Signers() })
	if err != nil {
		k.tried = append(k.tried, "agent ("+err.Error()+")")
	}
	for i, key := range keys {
		keys[i] = agentKey{key.(ssh.AlgorithmSigner), k, untimed}
	}
	return keys
}

// agentKey is a key of the agent, which may wait for a person before it signs.
type agentKey struct {
	ssh.AlgorithmSigner
	ring    *keyring
	untimed func(func())
}

func (a agentKey) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	return a.SignWithAlgorithm(rand, data, "")
}

func (a agentKey) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (signature *ssh.Signature, err error) {
	a.untimed(func() {
		signing.RLock()
		defer signing.RUnlock()
		_ = a.ring.agent.SetDeadline(time.Now().Add(signingTime))
		signature, err = a.AlgorithmSigner.SignWithAlgorithm(rand, data, algorithm)
	})
	if err != nil {
		a.ring.err = display.WithFix(authError(display.Message("the SSH agent has not signed with the key %s: %v", ssh.FingerprintSHA256(a.PublicKey()), err)),
			display.Message("if the key needs a touch, a PIN or a confirmation, give that within two minutes"))
	}
	return signature, err
}
