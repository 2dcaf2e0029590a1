package ca

import (
	"testing"

	"certbook/actions/internal/pki"

	"github.com/stretchr/testify/require"
)

func TestDown(t *testing.T) {
	for _, c := range []struct {
		api, etcd string // x for each host on which it has expired
		down      bool
	}{{"...", "...", false}, {"xx.", "x..", false}, {"xxx", "...", true}, {"...", "xx.", true}, {"..", "x.", true}, {".", "", false}} {
		a := chooseCAs{Found: []pki.HostCA{{Name: pki.EtcdCA, Expired: true}, {Name: "front-proxy-ca", Expired: true}}}
		for name, hosts := range map[string]string{pki.ClusterCA: c.api, pki.EtcdCA: c.etcd} {
			for _, h := range hosts {
				a.Found = append(a.Found, pki.HostCA{Name: name, Serves: true, Expired: h == 'x'})
			}
		}
		require.Equal(t, c.down, a.down(), "%+v", c)
	}
}
