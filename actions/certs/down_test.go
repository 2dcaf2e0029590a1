package certs

import (
	"testing"

	"certbook/actions/kube"

	"github.com/stretchr/testify/require"
)

func TestComponentIsDownOnlyIfACertificateExplainsIt(t *testing.T) {
	goodKubelet, expiredKubelet := endingIn(100, kubeletConf), endingIn(-1, kubeletConf)
	for name, c := range map[string]struct {
		found     kube.Found
		unhealthy string
		counted   Expiry
		want      Expiry
	}{
		"etcd has expired, and is down":                    {found: endingIn(-1, etcdPeer), unhealthy: kube.Etcd, want: Expiry{EtcdDown: true}},
		"etcd has expired, and only keeps its connections": {found: endingIn(-1, etcdPeer), want: Expiry{EtcdDown: true}},
		"etcd is down for another reason":                  {found: goodKubelet, unhealthy: kube.Etcd},
		"no kubelet starts etcd":                           {found: expiredKubelet, unhealthy: kube.Etcd, want: Expiry{EtcdDown: true}},
		"no kubelet starts the API server":                 {found: expiredKubelet, unhealthy: kube.APIServer, want: Expiry{APIExpired: 1, PlaneExpired: 1}},
		"no kubelet starts with half a pair":               {found: unreadable(kubeletServer), unhealthy: kube.Etcd, want: Expiry{EtcdDown: true}},
		"no kubelet starts without ca.crt":                 {found: unreadable(clusterCA), unhealthy: kube.Etcd, want: Expiry{EtcdDown: true}},
		"the scheduler does not stop etcd":                 {found: unreadable(kube.Cert{Name: "scheduler.conf", Vital: true}), unhealthy: kube.Etcd},
		"the pods run without the kubelet":                 {found: expiredKubelet},
		"the API is down for another reason":               {found: goodKubelet, unhealthy: kube.APIServer},
		"the API's own certificates stay too":              {found: expiredKubelet, unhealthy: kube.APIServer, counted: Expiry{APIExpired: 2}, want: Expiry{APIExpired: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMaster(t)
			m.Unhealthy[c.unhealthy] = true
			c.counted.noteWhatIsDown(t.Context(), m, m.layout(), []kube.Found{c.found}, noon)
			require.Equal(t, c.want, c.counted)
		})
	}
}
