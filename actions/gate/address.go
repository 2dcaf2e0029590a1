package gate

import (
	"net/netip"
	"net/url"
	"slices"

	"certbook/actions/internal/model/codes"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// lostAddress reports an address at which a component must listen, and which the host no longer has, as after a new
// lease from DHCP. If the host's addresses are unknown, it reports nothing.
func lostAddress(layout kube.Layout, present []netip.Addr) []engine.Finding {
	var usable []string
	for _, address := range present {
		if address.IsGlobalUnicast() {
			usable = append(usable, address.String())
		}
	}
	for _, host := range listenHosts(layout) {
		address, _ := netip.ParseAddr(host) // A name is no global unicast address either.
		if len(present) == 0 || !address.IsGlobalUnicast() || slices.Contains(present, address.Unmap()) {
			continue
		}
		return []engine.Finding{{
			Code: codes.AddressLost,
			What: display.Message("the address %s in its manifests is no longer one of this host, which has %s", host, display.Names(usable, 3)),
			Cure: display.Message("give the host the address %s again; or else write its new one into %s/*.yaml and %s/*.conf, "+
				"and tell the other members of etcd with 'etcdctl member update'", host, layout.ManifestsDir, kube.ConfigDir),
		}}
	}
	return nil
}

// listenHosts returns where etcd and the API server listen. The address that they advertise may be that of a router.
func listenHosts(layout kube.Layout) []string {
	etcd, _ := layout.Pods.Component(kube.Etcd)
	api, _ := layout.Pods.Component(kube.APIServer)
	hosts := []string{api.Args.Value("bind-address")}
	for _, text := range slices.Concat(etcd.Args.List("listen-peer-urls"), etcd.Args.List("listen-client-urls")) {
		if u, err := url.Parse(text); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}
