package sealed

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"
	"github.com/stretchr/testify/require"
)

func encrypt(t *testing.T, text string, to age.Recipient, armored bool) []byte {
	t.Helper()
	var file bytes.Buffer
	w, err := age.Encrypt(&file, to)
	require.NoError(t, err)
	_, err = w.Write([]byte(text))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	if !armored {
		return file.Bytes()
	}
	var text64 bytes.Buffer
	a := armor.NewWriter(&text64)
	_, err = a.Write(file.Bytes())
	require.NoError(t, err)
	require.NoError(t, a.Close())
	return text64.Bytes()
}

func identity(t *testing.T) (recipient age.Recipient, file string) {
	t.Helper()
	id, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	file = filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(file, []byte(id.String()+"\n"), 0o600))
	return id.Recipient(), file
}

func never(t *testing.T) Ask {
	return func(what string, _ error) (string, error) {
		t.Errorf("asks for the %s", what)
		return "", nil
	}
}

func TestOpenWithAKey(t *testing.T) {
	to, key := identity(t)
	_, other := identity(t)
	for _, armored := range []bool{false, true} {
		data := encrypt(t, "password: x", to, armored)
		require.True(t, Is(data))
		text, err := Open("s.age", data, []string{other, key}, never(t))
		require.NoError(t, err)
		require.Equal(t, "password: x", string(text))

		_, err = Open("s.age", data, []string{other}, never(t))
		require.EqualError(t, err, "s.age: cannot be decrypted with "+other+"; use another --age-identity, or encrypt the file again with that key as an additional recipient")
		_, err = Open("s.age", data, nil, never(t))
		require.EqualError(t, err, "s.age: is encrypted to a key (X25519); give the file with that key: --age-identity FILE, or CERTBOOK_AGE_IDENTITY")
		_, err = Open("s.age", data[:len(data)-9], []string{key}, never(t))
		require.ErrorContains(t, err, "s.age: is corrupt: ")
	}
	require.False(t, Is([]byte("password: x")))
}

func TestOpenWithAPassphrase(t *testing.T) {
	to, err := age.NewScryptRecipient("right")
	require.NoError(t, err)
	to.SetWorkFactor(10)
	data := encrypt(t, "password: x", to, false)
	answer := func(phrase string) Ask {
		return func(what string, _ error) (string, error) {
			require.Equal(t, "passphrase for s.age", what)
			return phrase, nil
		}
	}
	text, err := Open("s.age", data, nil, answer("right"))
	require.NoError(t, err)
	require.Equal(t, "password: x", string(text))
	for _, wrong := range []string{"wrong", ""} {
		_, err = Open("s.age", data, nil, answer(wrong))
		require.EqualError(t, err, "s.age: the passphrase is wrong")
	}
	_, err = Open("s.age", data, nil, func(_ string, noTerminal error) (string, error) { return "", noTerminal })
	require.ErrorContains(t, err, "there is no terminal to ask for it")
}

// TestWorkFactor tries no passphrase that would need more than 1 GiB of memory.
func TestWorkFactor(t *testing.T) {
	to, err := age.NewScryptRecipient("right")
	require.NoError(t, err)
	to.SetWorkFactor(10)
	header := regexp.MustCompile(`(?m)^(-> scrypt \S+) 10$`)
	data := header.ReplaceAll(encrypt(t, "password: x", to, false), []byte("$1 21"))
	_, err = Open("s.age", data, nil, func(string, error) (string, error) { return "right", nil })
	require.ErrorContains(t, err, "work factor too large")
}

// TestSavedByPowerShell: its > writes UTF-16 with Windows line ends.
func TestSavedByPowerShell(t *testing.T) {
	saved := func(data []byte) []byte {
		out := []byte("\xff\xfe")
		for _, b := range bytes.ReplaceAll(data, []byte("\n"), []byte(" \r\n")) { // and a space from the terminal
			out = append(out, b, 0)
		}
		return out
	}
	to, key := identity(t)
	data, err := os.ReadFile(key)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(key, saved(data), 0o600))
	text, err := Open("s.age", saved(encrypt(t, "x", to, true)), []string{key}, never(t))
	require.NoError(t, err)
	require.Equal(t, "x", string(text))
	_, err = Open("s.age", saved(encrypt(t, "x", to, false)), []string{key}, never(t))
	require.ErrorContains(t, err, "converted as if it were text")
}
