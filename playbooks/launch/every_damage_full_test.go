//go:build full

package launch

import "testing"

// TestEveryDamage tries all cases of which TestSampleOfEveryDamage tries some. CERTBOOK_UPDATE=1 records their outcomes again.
func TestEveryDamage(t *testing.T) { tryDamages(t, 1) }
