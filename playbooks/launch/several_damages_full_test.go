//go:build full

package launch

import (
	"flag"
	"testing"
)

var damageSeeds = flag.Int("damage-seeds", 20, "how many combinations of damages TestMoreRandomDamages tries")

func TestMoreRandomDamages(t *testing.T) { tryRandomDamages(t, *damageSeeds) }
