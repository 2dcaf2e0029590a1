package clitest

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/engine/host/hosttest"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"github.com/stretchr/testify/require"
)

// Encrypt returns a text encrypted as by age -e, armored or not.
func Encrypt(text string, armored bool, to age.Recipient) ([]byte, error) {
	var file bytes.Buffer
	var out io.WriteCloser = nopCloser{&file}
	if armored {
		out = armor.NewWriter(&file)
	}
	w, err := age.Encrypt(out, to)
	if err != nil {
		return nil, err
	}
	if _, err := io.WriteString(w, text); err != nil {
		return nil, err
	}
	err = errors.Join(w.Close(), out.Close())
	return file.Bytes(), err
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }

// ParseRecipient returns the recipient for a public key of age or SSH; any other text is a
// passphrase.
func ParseRecipient(word string) (age.Recipient, error) {
	switch {
	case strings.HasPrefix(word, "age1"):
		return age.ParseX25519Recipient(word)
	case strings.HasPrefix(word, "ssh-"):
		return agessh.ParseRecipient(word)
	}
	r, err := age.NewScryptRecipient(word)
	if err == nil {
		r.SetWorkFactor(10) // quick
	}
	return r, err
}

// TestKey is an age key that is only used in tests, and TestRecipient is its public key.
const (
	testKey       = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX"
	TestRecipient = "age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj"
)

// SealFile encrypts a text to a file.
func SealFile(t *testing.T, file, text, to string) {
	t.Helper()
	r, err := ParseRecipient(to)
	require.NoError(t, err)
	data, err := Encrypt(text, strings.HasSuffix(file, "s.age"), r)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, data, 0o644))
}

// KeyFile writes TestKey to a file and returns its path.
func KeyFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "key.txt")
	require.NoError(t, os.WriteFile(file, []byte("# created: today\n"+testKey+"\n"), 0o600))
	return file
}

// SignKey creates a key and an allowed_signers file for it.
func SignKey(t *testing.T, passphrase string) (key, signers string) {
	t.Helper()
	hosttest.Needs(t, "ssh-keygen")
	dir := t.TempDir()
	key, signers = filepath.Join(dir, "key"), filepath.Join(dir, "signers")
	hosttest.Keygen(t, key, "ed25519", passphrase)
	public, err := os.ReadFile(key + ".pub")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(signers, append([]byte("ops@site "), public...), 0o600))
	return key, signers
}
