//go:build e2e

package light_test

import (
	"flag"
	"testing"
)

var masters = flag.Int("masters", 4, "how many light hosts share the cases")

// TestPeersJudgeAllDamage needs no lab. To try one case: -run 'TestPeersJudgeAllDamage/etcd-peer,signature'
func TestPeersJudgeAllDamage(t *testing.T) { prove(t, *masters, allDamage(t)) }
