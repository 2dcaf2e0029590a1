package documents

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"sync"

	"certbook/engine/host/openssh"
	"certbook/schema"
)

// isThisMachine reports whether SSH leads to the controller itself for a host. Another port than 22 is often a tunnel
// to another machine, and behind a jump host any address may be that of another one.
func (l *Loaded) isThisMachine(name string) bool {
	const usualPort = 22
	address := cmp.Or(l.Inventory.Hosts[name].Address.Value, name)
	if !isOwnAddress(address) {
		return false
	}
	ssh := l.Inventory.SSHOf(name)
	forbidsJump := len(ssh.Jump) == 1 && ssh.Jump[0].Value == "none"
	if cmp.Or(ssh.Port, usualPort) != usualPort || len(ssh.Jump) > 0 && !forbidsJump {
		return false
	}

	// The configuration of OpenSSH may lead elsewhere too.
	ctx, cancel := context.WithTimeout(context.Background(), schema.DefaultConnectTimeout)
	defer cancel()
	destination := openssh.Destination{Host: address, User: ssh.User.Value, Port: ssh.Port}
	settings, err := openssh.Client{File: l.request.SSHConfig}.Settings(ctx, destination)
	if err != nil {
		return false
	}
	isDirect := forbidsJump || len(settings.ProxyJump) == 0 && settings.ProxyCommand == ""
	return isDirect && settings.Port == usualPort && isOwnAddress(settings.HostName)
}

// isOwnAddress reports whether an address is localhost, a loopback address or one of this machine's interfaces.
func isOwnAddress(address string) bool {
	ip := net.ParseIP(strings.Trim(address, "[]"))
	if ip == nil {
		return strings.EqualFold(strings.TrimSuffix(address, "."), "localhost")
	}
	return ip.IsLoopback() || slices.ContainsFunc(ownAddresses(), ip.Equal)
}

var ownAddresses = sync.OnceValue(func() (ips []net.IP) {
	addresses, _ := net.InterfaceAddrs() // Without them, a host counts as another machine.
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok {
			ips = append(ips, network.IP)
		}
	}
	return ips
})
