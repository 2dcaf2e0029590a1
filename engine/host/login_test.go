package host

import (
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"
)

func newSigner(t *testing.T) ssh.Signer {
	t.Helper()
	_, private, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	signer, err := ssh.NewSignerFromKey(private)
	require.NoError(t, err)
	return signer
}

// certifiedKey returns a key whose SSH certificate is valid for one day, from the given day on. Today is day 0.
func certifiedKey(t *testing.T, id string, day int) ssh.Signer {
	t.Helper()
	key, begin := newSigner(t), time.Now().Add(-time.Hour).AddDate(0, 0, day)
	cert := &ssh.Certificate{Key: key.PublicKey(), KeyId: id, ValidAfter: uint64(begin.Unix()), ValidBefore: uint64(begin.AddDate(0, 0, 1).Unix())}
	require.NoError(t, cert.SignCert(rand.Reader, key))
	certified, err := ssh.NewCertSigner(cert, key)
	require.NoError(t, err)
	return certified
}

func TestReasonForRefusedLogin(t *testing.T) {
	older, expired, valid, early := certifiedKey(t, "older", -9), certifiedKey(t, "expired", -3), certifiedKey(t, "valid", 0), certifiedKey(t, "early", 3)
	keys := func(list ...ssh.Signer) *keyring { return &keyring{list: list} }
	for name, c := range map[string]struct {
		login login
		want  string
	}{
		"no key":                  {login{keys: &keyring{tried: []string{"agent"}}}, "; tried: agent"},
		"a plain key":             {login{keys: keys(newSigner(t))}, "with these keys"},
		"expired certificates":    {login{keys: keys(older, expired, older)}, `"expired" expired at`},
		"a future certificate":    {login{keys: keys(early)}, `"early" is not valid before`},
		"one valid certificate":   {login{keys: keys(expired, valid)}, "with these keys"},
		"a password after a key":  {login{keys: keys(expired), answered: true}, "and before that"},
		"a question that failed":  {login{keys: keys(), err: errors.New("no terminal")}, "more than a key: no terminal"},
		"a password after a lock": {login{keys: &keyring{err: errors.New("wrong passphrase")}, answered: true}, "rejects the password"},
	} {
		t.Run(name, func(t *testing.T) {
			c.login.hop, c.login.allowed = &hop{}, []string{"publickey"}
			c.login.conn = &greetingConn{}
			err := c.login.refused()
			require.ErrorIs(t, err, ErrAuth)
			require.ErrorContains(t, err, c.want)
		})
	}
}

// askingLogin returns a login without keys, which gets the same result for each question.
func askingLogin(answer string, err error) *login {
	l := &login{conn: &greetingConn{}, hop: &hop{}, keys: &keyring{}, answer: func(string, bool) (string, error) { return answer, err }}
	l.hop.Password = true
	return l
}

func TestWrongPasswordIsNotRepeated(t *testing.T) {
	l := askingLogin("secret", nil)
	state := &ssh.ClientAuthContext{AllowedMethods: []string{"password", "keyboard-interactive"}}
	_, err := l.nextMethod(state)
	require.NoError(t, err)
	answers, err := l.askAll("", "", []string{"Password: ", "Code: "}, []bool{false, true})
	require.NoError(t, err)
	require.Equal(t, []string{"secret", "secret"}, answers)

	_, err = l.nextMethod(state)
	require.ErrorIs(t, err, ErrAuth)

	state.PartialSuccessMethods = []string{"keyboard-interactive"}
	_, err = l.nextMethod(state)
	require.NoError(t, err, "the answers were right, and the server also requires a password")
	require.Equal(t, []string{"keyboard-interactive", "password"}, l.asked)
}

func TestNoQuestionAfterOneHasFailed(t *testing.T) {
	for _, failure := range []error{ErrNobodyToAsk, errors.New("interrupted")} {
		l := askingLogin("", failure)
		require.True(t, l.mayAsk())
		_, err := l.askAll("", "", []string{"Password: "}, []bool{false})
		require.ErrorIs(t, err, failure)
		require.False(t, l.mayAsk())
	}
}
