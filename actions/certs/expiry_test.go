package certs

import (
	"crypto/x509"
	"strconv"
	"testing"

	"certbook/actions/kube"

	"github.com/stretchr/testify/require"
)

func TestCountsOfOneCertificate(t *testing.T) {
	for name, c := range map[string]struct {
		found kube.Found
		want  Expiry
	}{
		"good":                        {endingIn(100, apiserver), Expiry{}},
		"due":                         {endingIn(10, apiserver), Expiry{Due: 1}},
		"not valid yet":               {endingIn(400, apiserver), Expiry{Due: 1, NotYetValid: 1, PlaneExpired: 1, APIExpired: 1}},
		"missing":                     {missing(apiserver), Expiry{Missing: 1}},
		"unreadable":                  {unreadable(apiserver), Expiry{Unreadable: 1}},
		"a good CA":                   {endingIn(100, clusterCA), Expiry{}},
		"a CA that is due":            {endingIn(50, clusterCA), Expiry{CADue: 1}},
		"good, with an external CA":   {external(endingIn(100, apiserver)), Expiry{}},
		"due, with an external CA":    {external(endingIn(10, apiserver)), Expiry{ExternalDue: 1}},
		"a good kubelet.conf":         {endingIn(100, kubeletConf), Expiry{}},
		"a kubelet.conf that is due":  {endingIn(10, kubeletConf), Expiry{KubeletDue: 1}},
		"an unreadable kubelet.conf":  {unreadable(kubeletConf), Expiry{KubeletDue: 1, Unreadable: 1}},
		"an expired admin.conf":       {endingIn(-1, adminConf), Expiry{Due: 1, Expired: 1}},
		"an expired kubelet.conf":     {endingIn(-1, kubeletConf), Expiry{KubeletDue: 1, Expired: 1, PlaneExpired: 1}},
		"an expired apiserver":        {endingIn(-1, apiserver), Expiry{Due: 1, Expired: 1, PlaneExpired: 1, APIExpired: 1}},
		"an expired etcd-peer":        {endingIn(-1, etcdPeer), Expiry{Due: 1, Expired: 1, PlaneExpired: 1, APIExpired: 1, EtcdExpired: 1}},
		"an expired etcd-server":      {endingIn(-1, etcdServer), Expiry{Due: 1, Expired: 1, PlaneExpired: 1, APIExpired: 1, EtcdExpired: 1}},
		"signed by another CA":        {withFault(kube.OtherSigner, endingIn(100, apiserver)), Expiry{Broken: 1, PlaneExpired: 1, APIExpired: 1}},
		"refused by its peer":         {withFault(kube.NotAccepted, endingIn(100, apiserver)), Expiry{Broken: 1, PlaneExpired: 1, APIExpired: 1}},
		"a wrong key, not loaded yet": {withFault(kube.OtherKey, endingIn(100, apiserver)), Expiry{Broken: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			a := &CheckExpiry{Before: month, CABefore: 2 * month}
			var counts Expiry
			verdict, _ := a.judge(kube.Layout{}, c.found, noon)
			counts.count(c.found, a.stateByDates(c.found, noon), verdict)
			require.Equal(t, c.want, counts)
		})
	}
}

func TestWorstStateCounts(t *testing.T) {
	for name, c := range map[string]struct {
		found kube.Found
		want  kube.State
	}{
		"without a fault":                       {endingIn(100, apiserver), kube.OK},
		"a fault is worse than ok":              {withFault(kube.OtherKey, endingIn(100, apiserver)), kube.Broken},
		"a fault is worse than due":             {withFault(kube.OtherKey, endingIn(10, apiserver)), kube.Broken},
		"expired is worse than a fault":         {withFault(kube.OtherKey, endingIn(-1, apiserver)), kube.Expired},
		"a wrong copy of the CA is broken":      {withFault(kube.OtherCA, endingIn(100, copyOfCA)), kube.Broken},
		"the certificate beside that is not so": {withFault(kube.OtherCA, endingIn(100, adminConf)), kube.OK},
	} {
		require.Equal(t, c.want, (&CheckExpiry{Before: month}).state(c.found, noon), name)
	}
}

func TestSummaryLeavesOutWhatMayBeAbsent(t *testing.T) {
	found := []kube.Found{missing(kubeletServer), unused(missing(apiserver)), missing(etcdPeer), endingIn(100, kubeletServer)}
	out := (&CheckExpiry{Before: month}).summarize(kube.Layout{}, found, noon)
	require.Len(t, out.Certificates, 2)
	require.Equal(t, "etcd-peer", out.Certificates[0].Name)
	require.Equal(t, "kubelet-server", out.Certificates[1].Name)
}

func TestDaysLeftAreThoseOfTheFirstCertificateThatMatters(t *testing.T) {
	harmless := endingIn(1, kube.Cert{Harmless: true})
	found := []kube.Found{harmless, unused(endingIn(2, apiserver)), unreadable(adminConf), endingIn(40, etcdPeer), endingIn(50, etcdServer)}
	require.Equal(t, 40, (&CheckExpiry{}).summarize(kube.Layout{}, found, noon).DaysLeft)
	require.Equal(t, 36500, (&CheckExpiry{}).summarize(kube.Layout{}, nil, noon).DaysLeft)
}

func TestRowSaysWhoRenews(t *testing.T) {
	byKubeadm, byKubelet := kube.Cert{Renewable: true, RenewedBy: kube.ByKubeadm}, kube.Cert{RenewedBy: kube.ByKubelet}
	for name, c := range map[string]struct {
		found     kube.Found
		renewable bool
		renewedBy string
	}{
		"kubeadm":                         {endingIn(100, byKubeadm), true, kube.ByKubeadm},
		"the external CA, and no kubeadm": {external(endingIn(100, byKubeadm)), false, kube.ByIssuer},
		"the kubelet":                     {endingIn(100, byKubelet), false, kube.ByKubelet},
		"the kubelet, with any CA":        {external(endingIn(100, byKubelet)), false, kube.ByKubelet},
	} {
		row := describeCertificate(c.found, kube.OK, noon)
		require.Equal(t, c.renewable, row.Renewable, name)
		require.Equal(t, c.renewedBy, row.RenewedBy, name)
	}
}

func TestRowMarksCAsAndWhatIsDue(t *testing.T) {
	ca := describeCertificate(endingIn(100, clusterCA), kube.OK, noon)
	require.True(t, ca.IsCA)
	require.False(t, ca.Due)

	leaf := describeCertificate(endingIn(10, apiserver), kube.Due, noon)
	require.False(t, leaf.IsCA)
	require.True(t, leaf.Due)
}

func TestAllSANsAreListedUpToTheLimit(t *testing.T) {
	leaf := &x509.Certificate{}
	for i := range maxSANs {
		leaf.DNSNames = append(leaf.DNSNames, strconv.Itoa(i))
	}
	require.Len(t, shortSANs(leaf), maxSANs)
}
