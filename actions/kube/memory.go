package kube

import (
	"cmp"
	"crypto/x509"
	"net"
	"strings"
	"time"

	"certbook/actions/kube/certificate"
)

// Memory is where a process serves a certificate that it generates at startup and keeps only
// in memory. No file shows when it expires, and only a restart renews it.
type Memory struct {
	Component  string
	Address    string // host:port, reachable from the host itself
	ServerName string // server name to request it; "" if the port serves no other certificate
}

// loopbackName is the server name for which kube-apiserver serves the certificate for its
// own internal clients. Once that has expired they fail: no pods can be created, although the
// health endpoints of most versions still report success.
const loopbackName = "apiserver-loopback-client"

// Memory returns where a component serves its in-memory certificate. kube-apiserver always
// has one. The controller manager and the scheduler have one unless a flag sets another, and
// its expiry only matters to clients that verify it, such as a metrics scraper.
func (m Manifest) Memory() (Memory, bool) {
	if !m.servesHTTPS() {
		return Memory{}, false
	}
	at := Memory{Component: m.Component, Address: m.secureAddress()}
	switch m.Component {
	case APIServer:
		at.ServerName = loopbackName
		return at, true
	case ControllerManager, Scheduler:
		return at, m.Args.Value("tls-cert-file") == "" && m.Args.Value("cert-dir") == ""
	}
	return Memory{}, false
}

// UsualServers returns where a master that kubeadm has made serves certificates. ip is its address,
// or "".
func UsualServers(ip string) []Memory {
	list := []Memory{{Address: "127.0.0.1:2379"}, {Address: "127.0.0.1:10257"}, {Address: "127.0.0.1:10259"}}
	if ip != "" {
		api := net.JoinHostPort(ip, "6443")
		list = append(list, Memory{Address: api}, Memory{Address: api, ServerName: loopbackName},
			Memory{Address: net.JoinHostPort(ip, "2379")}, Memory{Address: net.JoinHostPort(ip, "2380")})
	}
	return list
}

// Found returns the in-memory certificate from a served chain. The second result is false if the chain has another
// certificate: a server that does not know the name serves its regular one.
func (m Memory) Found(served [][]byte) (Found, bool) {
	f := Found{Cert: Cert{
		Name:      m.Component + " (in memory)",
		Kind:      KindMemory,
		RenewedBy: ByRestart,
		Harmless:  m.Component != APIServer,
		Consumers: []string{m.Component},
	}}
	for _, der := range served[:min(len(served), certificate.MaxChain)] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return Found{}, false
		}
		f.Chain = append(f.Chain, c)
	}
	if len(f.Chain) == 0 {
		return Found{}, false
	}
	if m.ServerName != "" && !strings.HasPrefix(f.Leaf().Subject.CommonName, m.ServerName+"@") {
		return Found{}, false
	}
	return f, true
}

// backdated is how long before the start of its process an in-memory certificate becomes
// valid.
const backdated = time.Hour

// year is kubeadm's default validity of a certificate.
const year = 365 * 24 * time.Hour

// RenewedFor returns how long new certificates are valid: a year, or as long as those on disk if
// that is longer.
func RenewedFor(found []Found) time.Duration { return max(medianValidity(found), year) }

// NeedsRestart reports whether a process must be restarted now because its in-memory
// certificate expires within before, or before the next renewal. The next renewal is expected
// when the first certificate on disk is due, which is before its expiry. If not even a new
// in-memory certificate would last until then, only the first condition counts.
func (f Found) NeedsRestart(disk []Found, now time.Time, before time.Duration) bool {
	notBefore, notAfter := f.Validity()
	if notAfter.Sub(now) <= before {
		return true
	}
	nextRenewal := nextExpiry(disk, now).Add(-before)
	endAfterRestart := now.Add(notAfter.Sub(notBefore) - backdated)
	restartHelps := !nextRenewal.After(endAfterRestart)
	return notAfter.Before(nextRenewal) && restartHelps
}

// nextExpiry returns the earliest expiry among the certificates that runs renew, with kubeadm or an external CA. In a
// plan, a certificate that an earlier step would renew gets the same validity as before, from now.
func nextExpiry(found []Found, now time.Time) time.Time {
	first := time.Time{}
	for _, f := range found {
		if f.Leaf() == nil || !f.Renewable || f.Unused {
			continue
		}
		_, end := f.Validity()
		if f.Pending {
			end = now.Add(cmp.Or(medianValidity(found), year))
		}
		if first.IsZero() || end.Before(first) {
			first = end
		}
	}
	return first
}
