package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"certbook/schema/display"
	"certbook/schema/lazy"
)

// ErrAuth is returned if a server rejects the login.
var ErrAuth = errors.New("not authenticated")

// ErrNobodyToAsk is returned by SSHOptions.Answer if there is nobody to answer a
// question.
var ErrNobodyToAsk = errors.New("there is nobody to ask")

// Question is a question that an SSH server asks during login.
type Question struct {
	Host    string // the machine's name in messages
	Jump    bool   // the question is from a jump host on the way to it
	Address string
	User    string
	Text    string // from the server
	Echo    bool   // the answer may be shown
}

type authError string

func (e authError) Error() string        { return string(e) }
func (e authError) Is(target error) bool { return target == ErrAuth }

// login authenticates with whatever the server accepts: first keys, in the order of
// OpenSSH's client, then answers to its questions, then a password. A server may
// require several of these methods.
type login struct {
	hop    *hop
	conn   *greetingConn
	server ssh.ConnMetadata
	keys   *keyring
	answer func(text string, echo bool) (string, error) // nil if there is nobody to ask

	allowed       []string // methods that the server currently allows
	accepted      []string // methods that the server has accepted, but that were not sufficient
	asked         []string // methods that may have asked something
	answered      bool     // a question was answered
	acceptedCount int      // length of accepted at that time; if it is unchanged, the answer was wrong
	err           error    // why a question was not answered

	round      round // It has what the latest method has asked for.
	wrongCodes int
	refusal    error  // It says why no method is left.
	keptOut    string // With this message, the server has refused the account, and not an answer.
}

// nextMethod returns the next method to try. If there is none, the error says why the login has failed.
func (l *login) nextMethod(state *ssh.ClientAuthContext) (ssh.AuthMethod, error) {
	l.allowed, l.accepted = state.AllowedMethods, state.PartialSuccessMethods
	l.server = state.Metadata
	if slices.Contains(l.allowed, "publickey") {
		if keys := l.keys.nextKeys(); keys != nil {
			return ssh.PublicKeys(keys...), nil
		}
	}
	switch {
	case l.mayAskForCodeAgain():
		l.wrongCodes++
		l.round = round{}
		return ssh.KeyboardInteractive(l.askAll), nil
	case !l.mayAsk():
	case l.tryOnce("keyboard-interactive"):
		return ssh.KeyboardInteractive(l.askAll), nil
	case l.tryOnce("password"):
		return ssh.PasswordCallback(func() (string, error) { return l.ask("Password: ", false) }), nil
	}
	l.refusal = l.refused()
	return nil, l.refusal
}

// mayAsk reports whether the login may go on with questions. A wrong password is not repeated, because that could
// lock the account.
func (l *login) mayAsk() bool {
	somebodyAnswers := l.answer != nil && l.err == nil
	return l.hop.Password && somebodyAnswers && !l.hasFailedAnswer()
}

// tryOnce reports whether the server allows a method that was not tried yet, and counts it as tried.
func (l *login) tryOnce(method string) bool {
	if !slices.Contains(l.allowed, method) || slices.Contains(l.asked, method) {
		return false
	}
	l.asked = append(l.asked, method)
	l.round = round{}
	return true
}

// askAll answers the questions of the method keyboard-interactive.
func (l *login) askAll(_, instruction string, questions []string, echos []bool) ([]string, error) {
	l.noteInstruction(instruction)
	answers := make([]string, len(questions))
	for i, question := range questions {
		var err error
		if answers[i], err = l.ask(question, echos[i]); err != nil {
			return nil, err
		}
	}
	return answers, nil
}

// ask gets the answer to one question of the server, and remembers how that went.
func (l *login) ask(question string, echo bool) (string, error) {
	answer, err := l.answer(question, echo)
	switch {
	case errors.Is(err, ErrNobodyToAsk):
		l.answer = nil
	case err != nil:
		l.err = err
	default:
		l.answered, l.acceptedCount = true, len(l.accepted)
		l.round.add(question, echo)
	}
	return answer, err
}

// refused returns why the server rejects the login, and what to do.
func (l *login) refused() error {
	at, user := l.hop.address(), l.hop.User
	tried := strings.Join(l.keys.tried, ", ")
	outOfDate := l.outOfDateCertificate()
	switch {
	case l.err != nil:
		return rejectedAnswerError{authError(fmt.Sprintf("%s asks user %s for more than a key: %v", at, user, l.err))}
	case l.hasFailedAnswer():
		return l.explainFailedAnswer()
	case l.keys.err != nil && !l.answered:
		return l.keys.err
	case len(l.accepted) > 0:
		return authError(fmt.Sprintf("%s has accepted %s for user %s, but also requires %s, which is not available",
			at, strings.Join(l.accepted, " and "), user, strings.Join(l.allowed, " or ")))
	case !slices.Contains(l.allowed, "publickey"):
		return display.WithFix(authError(display.Message("%s accepts no keys from user %s, only %s", at, user, strings.Join(l.allowed, " or "))),
			display.Message("run on a terminal, or add ssh_password to the secrets of the inventory"))
	case outOfDate != nil:
		return outOfDate
	case len(l.keys.list) == 0:
		fix := display.Message("add one to the agent, or set identity in the inventory or IdentityFile in ~/.ssh/config")
		if tried != "" {
			fix += "; tried: " + tried
		}
		return display.WithFix(authError(display.Message("user %s: no key to log in with", user)), fix)
	}
	fix := display.Message("check the name of the user, or add one of the keys to authorized_keys there")
	isRSA := func(key ssh.Signer) bool { return key.PublicKey().Type() == ssh.KeyAlgoRSA }
	if slices.ContainsFunc(l.keys.list, isRSA) && mayLackSHA2().Match(l.server.ServerVersion()) {
		fix = display.Message("%s; this old OpenSSH may offer RSA only with SHA-1, so try an Ed25519 or ECDSA key", fix)
	}
	return display.WithFix(
		authError(display.Message("%s rejects the login of user %s with these keys: %s", at, user, tried)), fix)
}

// mayLackSHA2 matches the servers that do not announce RSA signatures with SHA-2. OpenSSH has them since 7.2, but 7.4
// leaves them out of its list unless the distribution has patched it.
var mayLackSHA2 = lazy.Regexp(`OpenSSH_([1-6]\.|7\.[014])`)

// outOfDateCertificate returns an error if the user has SSH certificates, and none of them is valid now. A
// server does not say why it rejects a key.
func (l *login) outOfDateCertificate() error {
	var newest *ssh.Certificate
	now := uint64(time.Now().Unix())
	for _, key := range l.keys.list {
		parsed, _ := ssh.ParsePublicKey(key.PublicKey().Marshal()) // The keys of an agent have a type of their own.
		cert, isCertificate := parsed.(*ssh.Certificate)
		switch {
		case !isCertificate:
		case cert.ValidAfter <= now && now < cert.ValidBefore:
			return nil
		case newest == nil || cert.ValidBefore > newest.ValidBefore:
			newest = cert
		}
	}
	if newest == nil {
		return nil
	}
	date := func(seconds uint64) string { return time.Unix(int64(seconds), 0).UTC().Format("2006-01-02 15:04 UTC") }
	if now < newest.ValidAfter {
		return display.WithFix(authError(display.Message("%s rejects the login of user %s, whose SSH certificate %q is not valid before %s",
			l.hop.address(), l.hop.User, newest.KeyId, date(newest.ValidAfter))),
			display.Message("check the clocks of this machine and of your SSH CA"))
	}
	return display.WithFix(authError(display.Message("%s rejects the login of user %s, whose SSH certificate %q expired at %s",
		l.hop.address(), l.hop.User, newest.KeyId, date(newest.ValidBefore))),
		display.Message("get a new one from your SSH CA"))
}

// explainDisconnect explains why the server closed the connection during login.
func (l *login) explainDisconnect(err error) error {
	if l.refusal != nil {
		return l.refusal
	}
	if l.hasFailedAnswer() {
		return l.explainFailedAnswer()
	}
	if strings.Contains(err.Error(), "Too many authentication failures") {
		if outOfDate := l.outOfDateCertificate(); outOfDate != nil {
			return outOfDate
		}
		return display.WithFix(authError(display.Message("%s closes the connection of user %s after too many keys (MaxAuthTries)",
			l.hop.address(), l.hop.User)),
			display.Message("choose one with identity in the inventory, or with IdentityFile and IdentitiesOnly yes in ~/.ssh/config; tried: %s", strings.Join(l.keys.tried, ", ")))
	}
	return err
}

// answerer returns the function that answers the questions of a hop. Time that people
// take to answer does not count towards the timeout, see pausableTimeout.
func (p *hop) answerer(ctx context.Context, opt SSHOptions, untimed func(func())) func(string, bool) (string, error) {
	if opt.Answer == nil {
		return nil
	}
	return func(text string, echo bool) (answer string, err error) {
		q := Question{Host: opt.Name, Jump: p.jump, Address: p.address(), User: p.User, Text: text, Echo: echo}
		untimed(func() { answer, err = opt.Answer(ctx, q) })
		return answer, err
	}
}
