package unprefixed_test

import (
	"testing"

	"certbook/internal/unprefixed"

	"github.com/stretchr/testify/assert"
)

type inventory struct{ unprefixed.Variables }

func TestEachInventoryCollectsItsOwnVariables(t *testing.T) {
	var part, merged inventory
	assert.Empty(t, unprefixed.Of(&part))

	unprefixed.Add(&part, map[string]string{"force": "a.ini:1:1"})
	unprefixed.Add(&merged, unprefixed.Of(&part))
	unprefixed.Add(&merged, map[string]string{"drain": "b.ini:2:1"})
	assert.Equal(t, map[string]string{"force": "a.ini:1:1", "drain": "b.ini:2:1"}, unprefixed.Of(&merged))
	assert.Equal(t, map[string]string{"force": "a.ini:1:1"}, unprefixed.Of(&part))
}
