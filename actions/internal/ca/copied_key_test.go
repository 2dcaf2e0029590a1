package ca

import (
	"testing"

	"certbook/actions/internal/credentials/clustertest"
	"certbook/actions/internal/pki"
	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestAKeyIsNotCopiedWithoutAWarning(t *testing.T) {
	t.Parallel()
	const key = pkiDir + "front-proxy-ca.key"
	for name, c := range map[string]struct {
		damaged      string // a file of m2
		sourceHasKey bool
		copied       bool
	}{
		"nothing is damaged":           {"", true, false},
		"a certificate of another CA":  {"apiserver.crt", true, false},
		"no master has the key":        {"front-proxy-client.crt", false, false},
		"a certificate of that CA":     {"front-proxy-client.crt", true, true},
		"the certificate of the CA":    {"front-proxy-ca.crt", true, true},
		"the same, and no key is left": {"front-proxy-ca.crt", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := clustertest.New(t)
			m1, m2 := cluster.Master("m1"), cluster.Master("m2")
			m2.Delete(key)
			if !c.sourceHasKey {
				m1.Delete(key)
			}
			if c.damaged != "" {
				m2.Put(pkiDir+c.damaged, []byte("damaged"))
			}
			a, _ := InstallCAsSpec().New(engine.Workspace{Run: "20260101T000000Z-000000", Step: "files"}).(*installCAs)
			a.CAs = choose(t, chooseCAs{Names: []string{pki.FrontProxyCA}}, m1, m2)
			a.Host = "m2"
			a.Master = true
			plan, err := a.Check(t.Context(), m2)
			require.NoError(t, err)
			require.NoFileExists(t, m2.At(key))
			if len(plan.Changes) == 0 {
				require.False(t, c.copied)
				require.Empty(t, plan.Warnings)
				return
			}
			run := nodetest.RunStep(t, a, m2)
			if !c.copied {
				require.Empty(t, plan.Warnings)
				require.NoFileExists(t, m2.At(key))
				return
			}
			require.Equal(t, m1.Text(key), m2.Text(key))
			require.Equal(t, []string{"this master has no private key of CA front-proxy-ca, and gets " + key + " from m1; " +
				"if you keep that key off this master on purpose, leave front-proxy-ca out of cas"}, plan.Warnings)
			require.Len(t, run.Warnings, 1)
			require.Contains(t, run.Warnings[0], "and got "+key+" from m1")
		})
	}
}
