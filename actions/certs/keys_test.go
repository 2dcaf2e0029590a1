package certs

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKeysAreComparedOnlyIfAskedFor(t *testing.T) {
	for name, c := range map[string]struct {
		check  CheckExpiry
		broken int
	}{
		"by default": {CheckExpiry{}, 0},
		"with keys":  {CheckExpiry{Keys: true}, 1},
		"with final": {CheckExpiry{Final: true}, 1},
	} {
		m := newMaster(t)
		m.Put(pkiDir+"apiserver.key", m.issue("another", 100).KeyPEM(t))
		require.Equal(t, c.broken, m.check(&c.check).Outputs.(Expiry).Broken, name)
	}
}

func TestKeysThatCannotBeReadAreAFinding(t *testing.T) {
	m := newMaster(t)
	m.Fail("PublicKeys", 1, errors.New("openssl is missing"))
	findings := m.check(&CheckExpiry{Keys: true}).Findings
	require.Len(t, findings, 1)
	require.Equal(t, "the private keys were not checked: openssl is missing", findings[0].What)
}
