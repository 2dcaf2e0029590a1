package basic

import (
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"certbook/actions/internal/hostio/lookup"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// This file has the arguments of http-request that cannot be sent as they are written.

// headerName matches a token of RFC 9110.
var headerName = lazy.Regexp("^[-!#$%&'*+.^_`|~0-9A-Za-z]+$")

// checkCanBeSent returns the error that sending the request would have, whatever the server does.
func (c call) checkCanBeSent() error {
	seen := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
		if !headerName().MatchString(name) { // The name is not quoted, because a slip in YAML makes the value a part of it.
			return display.Errorf("headers: a name has a space, a colon or another character that HTTP forbids; write NAME: VALUE")
		}
		if seen[strings.ToLower(name)] {
			return fmt.Errorf("headers: %s is given twice", name)
		}
		seen[strings.ToLower(name)] = true
	}
	if _, err := c.encodeBody(); err != nil {
		return fmt.Errorf("body: %w", err)
	}
	return lookup.CheckURL("url", c.URL)
}

// isToLoopback reports whether the URL names the machine that sends the request.
func (c call) isToLoopback() bool {
	address, err := url.Parse(c.URL)
	if err != nil {
		return false
	}
	name := strings.TrimSuffix(strings.ToLower(address.Hostname()), ".")
	if ip, err := netip.ParseAddr(name); err == nil {
		return ip.IsLoopback() || ip.Unmap().IsUnspecified()
	}
	return slices.Contains(loopbackNames, name) || strings.HasSuffix(name, ".localhost")
}

// loopbackNames are the usual names of loopback addresses in /etc/hosts. A URL such as http://:8080 has no name.
var loopbackNames = []string{"", "localhost", "localhost.localdomain", "localhost4", "localhost6", "ip6-localhost", "ip6-loopback"}

func checkStatus(codes []int) error {
	for _, code := range codes {
		if code < 100 || code > 599 {
			return fmt.Errorf("status: %d is not a status code from 100 to 599", code)
		}
	}
	return nil
}

// warnings names the arguments that do not have the effect that they suggest.
func (a *HTTPRequest) warnings() (warnings []string) {
	calls := []call{a.call}
	if a.Undo != nil {
		calls = append(calls, *a.Undo)
	}
	usesTLS := func(c call) bool { return strings.HasPrefix(strings.ToLower(c.URL), "https:") }
	if a.CA != "" && !slices.ContainsFunc(calls, usesTLS) {
		warnings = append(warnings, display.Message("ca is not used, because the request %s is not encrypted; begin its url with https://", a.String()))
	}
	for _, c := range calls {
		if c.isMislabelled() {
			warnings = append(warnings, display.Message("the body of %s is sent as JSON, although it has another Content-Type; write it as a text", c.String()))
		}
		for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
			if strings.EqualFold(name, "Content-Length") || strings.EqualFold(name, "Transfer-Encoding") {
				warnings = append(warnings, display.Message("headers: %s is not used, because it follows from the body; remove it", name))
			}
		}
	}
	return warnings
}
