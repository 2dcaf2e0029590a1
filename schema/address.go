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

// SplitAddress moves the user and the port out of an address such as ops@10.0.0.1:2222, or out of
// the name of a host without an address. What cannot be an address is added to Refused. at is the
// position of the name.
func (h *Host) SplitAddress(name string, at Pos) {
	if h.Connection == "local" {
		return
	}
	written := cmp.Or(h.Address.Value, name)
	if h.Address.Value != "" {
		at = h.Address.Pos
	}
	i := strings.LastIndexByte(written, '@')
	address := written[i+1:]
	if i > 0 && h.SSH.User.Value == "" { // as for ssh, an option wins
		h.SSH.User = Text{Value: written[:i], Pos: at}
	}
	if host, text, err := net.SplitHostPort(address); err == nil {
		if port, err := strconv.ParseUint(text, 10, 16); err == nil && port > 0 {
			if h.SSH.Port != 0 && h.SSH.Port != int(port) {
				h.Refused.Add(at, "host %q has the port %d in its address and %d in its settings; remove one", name, port, h.SSH.Port)
			}
			address, h.SSH.Port = host, int(port)
		}
	}
	_, notIP := netip.ParseAddr(strings.Trim(address, "[]"))
	if address == "" || strings.ContainsAny(written[:i+1], ":/") || notIP != nil && strings.ContainsFunc(address, func(r rune) bool {
		return !unicode.IsPrint(r) || strings.ContainsRune(" :/,<>{}", r)
	}) {
		h.Refused.Add(at, "the address of host %q is not [user@]host[:port] with a name or an IP address", name)
	} else if address != written {
		h.Address = Text{Value: address, Pos: at}
	}
	h.SSH.checkPaths(&h.Refused)
}

// lostBackslash matches a path of Windows whose backslashes were read as escapes.
var lostBackslash = lazy.Regexp(`^[A-Za-z]:(?:[^\\/]|.*\pC)`)

func (s SSH) checkPaths(d *Diagnostics) {
	for _, path := range slices.Concat(s.Identity, s.KnownHosts) {
		if lostBackslash().MatchString(path.Value) {
			d.Add(path.Pos, "this path was read as %q; %s", path.Value, backslashes)
		}
	}
}
