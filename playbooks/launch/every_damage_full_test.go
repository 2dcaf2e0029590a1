//go:build full

package launch

import "testing"

// TestEveryDamageUnderOtherSettings is TestEveryDamage for each setting in which a site differs from kubeadm's defaults.
func TestEveryDamageUnderOtherSettings(t *testing.T) {
	tryEveryDamage(t, siteSettings[1:])
}

// TestEveryDamage damages each file of a master and of a worker in each way, under kubeadm's defaults, and repairs the
// cluster. The checks, the diagnosis, the repair's loop and the plans of its runs are the real ones. Only the changes
// that a plan names are simulated, so the test fails wherever a check and a run disagree.
//
// testdata/every_damage.txt has the outcome of each case. CERTBOOK_UPDATE=1 records them again.
func TestEveryDamage(t *testing.T) {
	tryEveryDamage(t, siteSettings[:1])
}
