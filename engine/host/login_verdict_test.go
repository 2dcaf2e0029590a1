package host

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

func TestAConnectionThatEndsAfterAnAnswerIsOnlyExcusedOnce(t *testing.T) {
	l := askingLogin("secret", nil)
	l.conn.hasEnded.Store(true)
	first := l.explainFailedAnswer()
	require.ErrorContains(t, first, "was closed before the login")
	require.NotErrorAs(t, first, new(rejectedAnswerError))
	require.ErrorAs(t, l.explainFailedAnswer(), new(rejectedAnswerError))
}

func TestASuccessfulLoginExcusesTheNextUnjudgedAnswer(t *testing.T) {
	server := startCannedServer(t, nil)
	server.hop.hasUnjudgedAnswer = true
	connectedThrough(t, server.hop)
	require.False(t, server.hop.hasUnjudgedAnswer)
}

func TestARejectionNamesWhatWasAskedFor(t *testing.T) {
	for question, want := range map[string]string{
		"Password: ": "rejects the password of user",
		"Code: ":     "rejects the password or the code of user",
	} {
		l := askingLogin("secret", nil)
		_, err := l.ask(question, false)
		require.NoError(t, err)
		require.ErrorContains(t, l.explainFailedAnswer(), want)
	}
}

func TestWhenACodeIsNotAskedForAgain(t *testing.T) {
	for name, change := range map[string]func(*login){
		"the code was right":            func(l *login) { l.accepted = []string{"keyboard-interactive"} },
		"the server keeps the user out": func(l *login) { l.noteInstruction("System is going down.") },
		"the server asks no more":       func(l *login) { l.allowed = []string{"password"} },
		"there is nobody to ask":        func(l *login) { l.answer = nil },
		"the question was interrupted":  func(l *login) { l.err = context.Canceled },
	} {
		l := askingLogin("123456", nil)
		l.allowed = []string{"keyboard-interactive"}
		_, err := l.ask("Code: ", false)
		require.NoError(t, err)
		require.True(t, l.mayAskForCodeAgain())
		change(l)
		require.False(t, l.mayAskForCodeAgain(), name)
	}
}

// untouchedAgent has a key that nobody touches.
type untouchedAgent struct{ slowAgent }

func (untouchedAgent) Sign(ssh.PublicKey, []byte) (*ssh.Signature, error) {
	return nil, errors.New("the key was not touched")
}

func TestAnAgentThatDoesNotSignIsNamedAsTheCause(t *testing.T) {
	server, _ := serveLogins(t, &ssh.ServerConfig{
		PublicKeyCallback: func(ssh.ConnMetadata, ssh.PublicKey) (*ssh.Permissions, error) { return &ssh.Permissions{}, nil },
	})
	server.Agent = filepath.Join(t.TempDir(), "a")
	listener, err := net.Listen("unix", server.Agent)
	require.NoError(t, err)
	defer listener.Close()
	key := newSigner(t)
	go func() {
		if conn, err := listener.Accept(); err == nil {
			defer conn.Close()
			_ = agent.ServeAgent(untouchedAgent{slowAgent{key: key}}, conn)
		}
	}()
	_, err = server.connectOnce(t.Context(), nil, SSHOptions{})
	require.ErrorIs(t, err, ErrAuth)
	require.ErrorContains(t, err, "the SSH agent has not signed with the key "+ssh.FingerprintSHA256(key.PublicKey()))
}
