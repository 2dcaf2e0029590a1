//go:build full

package launch

import "testing"

// TestEveryDamageUnderOtherSettings is TestEveryDamage for each setting in which a site differs from kubeadm's defaults.
func TestEveryDamageUnderOtherSettings(t *testing.T) {
	tryEveryDamage(t, siteSettings[1:])
}
