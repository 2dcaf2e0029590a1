//go:build e2e

package light_test

import "testing"

// TestPeersJudgeAllDamage needs no lab. To try one case: -run 'TestPeersJudgeAllDamage/etcd-peer,signature'
func TestPeersJudgeAllDamage(t *testing.T) { prove(t, allDamage(t)) }
