package host

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// serveLogins starts a server that only judges logins, and returns the way to it.
func serveLogins(t *testing.T, config *ssh.ServerConfig) (p *hop, connections *atomic.Int32) {
	key := newSigner(t)
	config.AddHostKey(key)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	connections = new(atomic.Int32)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			connections.Add(1)
			if server, _, _, err := ssh.NewServerConn(conn, config); err == nil {
				_ = server.Wait()
			}
		}
	}()
	p = &hop{hostKeys: []string{string(ssh.MarshalAuthorizedKey(key.PublicKey()))}}
	p.HostName, p.Port, p.User = "127.0.0.1", listener.Addr().(*net.TCPAddr).Port, "ops"
	p.Password, p.ConnectTimeout = true, time.Minute
	return p, connections
}

func TestWhichAnswersAreAskedForAgain(t *testing.T) {
	for name, c := range map[string]struct {
		questions           []string
		instruction, banner string
		isReconnect         bool
		rounds              int32
		mayRetry            bool
	}{
		"a password":             {questions: []string{"Password: "}, isReconnect: true, rounds: 1},
		"a code":                 {questions: []string{"Code: "}, rounds: 3},
		"both":                   {questions: []string{"Password: ", "Code: "}, rounds: 1},
		"both, which had worked": {questions: []string{"Password: ", "Code: "}, isReconnect: true, rounds: 2},
		"a message of RADIUS":    {questions: []string{"Password: "}, instruction: "Access denied", rounds: 1},
		"a message of systemd":   {questions: []string{"Code: "}, instruction: "System is booting up.", rounds: 1, mayRetry: true},
		"a banner of PAM":        {questions: []string{"Password: "}, banner: "Maintenance", rounds: 1, mayRetry: true},
	} {
		t.Run(name, func(t *testing.T) {
			var rounds atomic.Int32
			p, _ := serveLogins(t, &ssh.ServerConfig{
				BannerCallback: func(ssh.ConnMetadata) string { return "Authorized users only" },
				KeyboardInteractiveCallback: func(_ ssh.ConnMetadata, ask ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) {
					rounds.Add(1)
					_, _ = ask("", "", c.questions, make([]bool, len(c.questions)))
					_, _ = ask("", c.instruction, nil, nil)
					return nil, &ssh.BannerError{Err: errors.New("no"), Message: c.banner}
				},
			})
			if c.isReconnect {
				p.firstKey = parsePublicKey([]byte(p.hostKeys[0]))
			}
			_, err := p.connectOnce(t.Context(), nil, SSHOptions{Answer: func(context.Context, Question) (string, error) { return "x", nil }})
			require.ErrorIs(t, err, ErrAuth)
			require.Equal(t, c.rounds, rounds.Load())
			require.Equal(t, c.mayRetry, errors.As(err, new(keptOutError)))
			require.Equal(t, !c.mayRetry, errors.As(err, new(rejectedAnswerError)))
		})
	}
}

func TestOneMachineTriesAJumpHostForAll(t *testing.T) {
	first, connections := serveLogins(t, &ssh.ServerConfig{}) // Without a method, it closes each connection.
	second := *first
	for range 2 {
		for _, p := range []*hop{first, &second} {
			_, err := p.reconnectToJumpHost(t.Context(), nil, SSHOptions{})
			require.Error(t, err)
		}
	}
	require.EqualValues(t, 2, connections.Load())
}

// slowAgent signs only after a person has touched the key.
type slowAgent struct {
	agent.Agent
	key   ssh.Signer
	touch time.Duration
}

func (a slowAgent) List() ([]*agent.Key, error) {
	return []*agent.Key{{Format: a.key.PublicKey().Type(), Blob: a.key.PublicKey().Marshal()}}, nil
}

func (a slowAgent) Sign(_ ssh.PublicKey, data []byte) (*ssh.Signature, error) {
	time.Sleep(a.touch)
	return a.key.Sign(rand.Reader, data)
}

func TestTheClockStopsForATouch(t *testing.T) {
	t.Parallel()
	p, _ := serveLogins(t, &ssh.ServerConfig{PublicKeyCallback: func(ssh.ConnMetadata, ssh.PublicKey) (*ssh.Permissions, error) {
		return &ssh.Permissions{}, nil
	}})
	p.Agent, p.ConnectTimeout = t.TempDir()+"/a", 3*time.Second
	listener, err := net.Listen("unix", p.Agent)
	require.NoError(t, err)
	defer listener.Close()
	slow := slowAgent{key: newSigner(t), touch: p.ConnectTimeout + time.Second}
	go func() {
		if conn, err := listener.Accept(); err == nil {
			_ = agent.ServeAgent(slow, conn)
		}
	}()
	client, err := p.connectOnce(t.Context(), nil, SSHOptions{})
	require.NoError(t, err)
	client.Close()
}
