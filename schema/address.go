package schema

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"certbook/schema/lazy"
)

// SplitAddress moves the user and the port out of an address such as ops@10.0.0.1:2222, or out of the name of
// a host without an address. If the rest cannot be an address, an error is added to Refused. at is the
// position of the name.
func (h *Host) SplitAddress(name string, at Pos) {
	if h.Connection == "local" {
		return
	}
	written := cmp.Or(h.Address.Value, name)
	if h.Address.Value != "" {
		at = h.Address.Pos
	}
	user, address := "", written
	if i := strings.LastIndexByte(written, '@'); i >= 0 {
		user, address = written[:i], written[i+1:]
	}
	if user != "" && h.SSH.User.Value == "" { // As with ssh, the setting wins over the address.
		h.SSH.User = Text{Value: user, Pos: at}
	}
	if host, port, found := cutPort(address); found {
		if h.SSH.Port != 0 && h.SSH.Port != port {
			h.Refused.Add(at, "host %q has the port %d in its address and %d in its settings; remove one", name, port, h.SSH.Port)
		}
		address, h.SSH.Port = host, port
	}
	hasSchemeOrPassword := strings.ContainsAny(user, ":/")
	if hasSchemeOrPassword || !isNameOrIP(address) {
		h.Refused.Add(at, "the address of host %q is not [user@]host[:port] with a name or an IP address", name)
	} else if address != written {
		h.Address = Text{Value: address, Pos: at}
	}
	h.SSH.checkPaths(&h.Refused)
}

// cutPort splits host:port. found is false unless the address ends with a valid port.
func cutPort(address string) (host string, port int, found bool) {
	host, digits, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, false
	}
	number, err := strconv.ParseUint(digits, 10, 16)
	if err != nil || number == 0 {
		return "", 0, false
	}
	return host, int(number), true
}

// isNameOrIP reports whether an address without user and port can be the name or the IP address of a host.
func isNameOrIP(address string) bool {
	if _, err := netip.ParseAddr(strings.Trim(address, "[]")); err == nil {
		return true
	}
	isForbidden := func(r rune) bool { return !unicode.IsPrint(r) || strings.ContainsRune(" :/,<>{}", r) }
	return address != "" && !strings.ContainsFunc(address, isForbidden)
}

// lostBackslash matches a path of Windows whose backslashes were read as escapes.
var lostBackslash = lazy.Regexp(`^[A-Za-z]:(?:[^\\/]|.*\pC)`)

// checkPaths reports paths of Windows that were written in double quotes, and so have lost their backslashes.
func (s SSH) checkPaths(d *Diagnostics) {
	for _, path := range slices.Concat(s.Identity, s.KnownHosts) {
		if lostBackslash().MatchString(path.Value) {
			d.Add(path.Pos, "this path was read as %q; %s", path.Value, backslashes)
		}
	}
}
