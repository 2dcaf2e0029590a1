package launch

import (
	"testing"

	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

func TestAdviceKeepsToTheWayBack(t *testing.T) {
	drop := func(cas ...string) advice.Advice {
		return advice.Run(advice.RotateCA, "stage=drop", advice.List("cas", cas...))
	}
	etcd := wayBack{"etcd-ca"}
	require.Equal(t, "certbook run rotate-ca --set stage=back --set 'cas=[etcd-ca]'", etcd.turn(drop("ca", "etcd-ca")).String())
	signTokens := advice.Run(advice.RotateSAKey, "stage=sign")
	require.Equal(t, "certbook run rotate-sa-key --set stage=back", wayBack{"sa"}.turn(signTokens).String())
	for _, unrelated := range []advice.Advice{drop("ca"), signTokens, advice.Check()} {
		require.Equal(t, unrelated, etcd.turn(unrelated))
	}
}
