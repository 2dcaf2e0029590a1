package host

import (
	"context"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
)

// Each machine has its own connection to its jump host. If that is away, only one of them keeps trying, because a
// firewall counts the attempts of all.

// attemptCounts is how long the result of an attempt serves other machines. It exceeds the engine's pause between two.
const attemptCounts = 20 * time.Second

// jumpAttempt is the latest attempt to reconnect to a jump host.
type jumpAttempt struct {
	turn chan struct{} // It has a value while somebody uses the other fields.
	by   *hop
	at   time.Time
	err  error
}

// jumpAttempts has a *jumpAttempt for each USER@ADDRESS.
var jumpAttempts sync.Map

// reconnectToJumpHost makes one attempt, unless that of another machine has just failed.
func (p *hop) reconnectToJumpHost(ctx context.Context, via *ssh.Client, opt SSHOptions) (*ssh.Client, error) {
	stored, _ := jumpAttempts.LoadOrStore(p.User+"@"+p.address(), &jumpAttempt{turn: make(chan struct{}, 1)})
	latest := stored.(*jumpAttempt)
	select {
	case latest.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if isKnown := latest.by != p && time.Since(latest.at) < attemptCounts; isKnown {
		err := latest.err
		<-latest.turn
		if err != nil {
			return nil, err
		}
		return p.connect(ctx, via, opt) // The jump host is back, so the others log in side by side, as at the start.
	}
	client, err := p.connectOnce(ctx, via, opt)
	latest.by, latest.at, latest.err = p, time.Now(), err
	<-latest.turn
	return client, err
}

// keepAnswering returns the first jump hosts of a route that still answer, and closes the connections to the others.
func keepAnswering(jumps []*ssh.Client) []*ssh.Client {
	for i, jump := range jumps {
		if !answersSoon(jump) {
			closeAll(jumps[i:])
			return jumps[:i]
		}
	}
	return jumps
}

func answersSoon(client *ssh.Client) bool {
	answer := make(chan error, 1)
	go func() {
		_, _, err := client.SendRequest("keepalive@openssh.com", true, nil)
		answer <- err
	}()
	select {
	case err := <-answer:
		return err == nil
	case <-time.After(lateAnswer):
		return false
	}
}
