//go:build full

package light_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestASiteMayBindItsOwnSubject: a subject that is not kubeadm's is only damage if the API server denies it its rights.
func TestASiteMayBindItsOwnSubject(t *testing.T) {
	m := startMaster(t)
	m.reissue(t, "scheduler.conf", "ca", leafFields()["commonName=other"])
	require.NotZero(t, m.check(t).code)
	m.Must(t, kubectlPublic+"create clusterrolebinding site --clusterrole system:kube-scheduler --user somebody")
	require.Zero(t, m.check(t).code)
	m.Must(t, "certbook run --yes --set force=true --set 'names=[scheduler.conf]' --set restart=none --set verify_served=false")
	require.Equal(t, "somebody", m.Certificate(t, "scheduler.conf").Subject.CommonName)
}
