package pki

import (
	"slices"
	"time"

	"certbook/actions/kube"
)

// The functions in this file take the result of kube.Examine.

// LacksKeyForRepair reports whether a master has lost or damaged a certificate, and cannot replace it only because
// the private key of its CA is not there.
func LacksKeyForRepair(layout kube.Layout, found []kube.Found, ca string) bool {
	return slices.ContainsFunc(found, func(f kube.Found) bool { return f.CA == ca && NeedsKeyOfOtherMaster(layout, f) })
}

// NeedsKeyOfOtherMaster reports whether one certificate of a master is lost or damaged, and the key of its CA is not there.
func NeedsKeyOfOtherMaster(layout kube.Layout, f kube.Found) bool {
	return LacksKeyOf(layout, f) && isDamaged(f)
}

// LacksKeyOf reports whether a master would renew one of its certificates itself if it had the key of its CA.
func LacksKeyOf(layout kube.Layout, f kube.Found) bool {
	signsElsewhere := layout.Worker || f.CA == EtcdCA && layout.Etcd.External
	return f.Renewable && !signsElsewhere && slices.Contains(layout.ExternalCAs, f.CA)
}

// StopsEtcd reports whether a certificate with which the host's member of etcd serves is damaged or has expired.
func StopsEtcd(found []kube.Found, now time.Time) bool {
	return anyUnusable(found, now, "etcd-server", "etcd-peer")
}

// StopsAPIServer reports the same for the certificates without which the host's API server does not get ready.
func StopsAPIServer(found []kube.Found, now time.Time) bool {
	return anyUnusable(found, now, "apiserver", "apiserver-etcd-client")
}

// StopsMaster reports whether a file may be the reason why a master's etcd or API server does not run. These two and
// the kubelet exit at their start if any file that they read is damaged, and without the kubelet nothing is started.
func StopsMaster(found []kube.Found, now time.Time) bool {
	isReader := func(name string) bool { return name == kube.Etcd || name == kube.APIServer || name == "kubelet" }
	return slices.ContainsFunc(found, func(f kube.Found) bool {
		if f.Kind == kube.KindCA { // Only kube-controller-manager reads the key of a CA.
			return f.Leaf() == nil && !f.Optional
		}
		hasExpired := (f.Vital || kube.IsKubeletClient(f.Name)) && f.State(now, 0) == kube.Expired
		return slices.ContainsFunc(f.Consumers, isReader) && (isDamaged(f) || hasExpired)
	})
}

func anyUnusable(found []kube.Found, now time.Time, names ...string) bool {
	return slices.ContainsFunc(found, func(f kube.Found) bool {
		isUnusable := isDamaged(f) || f.State(now, 0) == kube.Expired
		return f.Vital && isUnusable && slices.Contains(names, f.Name)
	})
}

// isDamaged reports whether a certificate is missing or does not work, and a new one would.
func isDamaged(f kube.Found) bool {
	if f.Unused || f.Absent && f.Optional {
		return false
	}
	return !f.Sound() && f.Fault != kube.ForbiddenByCA
}
