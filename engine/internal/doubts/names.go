package doubts

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// A document may serve several inventories, so a name that this one lacks is no mistake by itself. m4 beside m1, or
// prod-m1 beside test-m1, is a host of another cluster. m01 and mastres are slips.

// usualGroups are the groups of the shipped playbooks, which an inventory may lack.
var usualGroups = []string{"masters", "workers", "etcd"}

// hostName returns the doubt about a name that should be a host's, or "". code is the expression that has it.
func (c Checker) hostName(name, code string) string {
	if _, isHost := c.Inventory.Hosts[name]; isHost {
		return ""
	}
	if _, isGroup := c.Inventory.Groups[name]; isGroup {
		return display.Message("%q is a group, not a host; write (%q in host.groups)", name, name)
	}
	if meant := nearMiss(name, slices.Sorted(maps.Keys(c.Inventory.Hosts)), code); meant != "" {
		return display.Message("the inventory has no host %q; did you mean %q?", name, meant)
	}
	return ""
}

// groupName returns the doubt about a name that should be a group's, or "". code is the expression that has it.
func (c Checker) groupName(name, code string) string {
	if _, isGroup := c.Inventory.Groups[name]; isGroup || slices.Contains(usualGroups, name) {
		return ""
	}
	if _, isHost := c.Inventory.Hosts[name]; isHost {
		return display.Message("%q is a host, not a group; write host.name == %q", name, name)
	}
	groups := append(slices.Sorted(maps.Keys(c.Inventory.Groups)), usualGroups...)
	if meant := nearMiss(name, groups, code); meant != "" {
		return display.Message("the inventory has no group %q; did you mean %q?", name, meant)
	}
	return ""
}

// Groups warns of a group in the inventory that is probably meant to be one of the usual ones.
func (c Checker) Groups() {
	for _, usual := range usualGroups {
		if _, exists := c.Inventory.Groups[usual]; exists {
			continue
		}
		for name, group := range c.Inventory.Groups {
			if isTypo(name, usual) && len(group.Hosts) > 0 && !c.Ignores(group.Hosts[0].Pos) {
				c.report(group.Hosts[0].Pos,
					display.Message("the built-in playbooks do not know the group %q; did you mean %q?", name, usual))
			}
		}
	}
}

// components warns of a misspelled component. Any name is valid, because a site may have static pods of its own.
func (c Checker) components(list schema.Value) {
	for _, item := range list.Items() {
		name := item.Node.Value
		if meant := nearMiss(name, controlPlane, ""); meant != "" && meant != name {
			c.report(item.Pos(), display.Message("%q is no component of kubeadm; did you mean %q?", name, meant))
		}
	}
}

// caHosts warns of an entry whose CA is on a host that the inventory lacks. The action only finds that out on a host.
func (c Checker) caHosts(entries schema.Value) {
	for _, entry := range entries.Items() {
		keys, _ := entry.Plain().(map[string]any)
		name := fmt.Sprint(keys["ca_host"])
		isLiteral := keys["ca_host"] != nil && name != "" && !strings.Contains(name, "${")
		if _, isHost := c.Inventory.Hosts[name]; isLiteral && !isHost && c.step.When == nil {
			c.report(entry.Pos(), display.Message("ca_host: the inventory has no host %q; name one of its hosts", name))
		}
	}
}

// scheme warns of a URL such as htps://example.org. A step whose arguments depend on the run would only refuse it then.
func (c Checker) scheme(text string, at schema.Pos) {
	scheme, _, isURL := strings.Cut(text, "://")
	if isURL && !strings.Contains(scheme, "http") && (isTypo(scheme, "https") || isTypo(scheme, "http")) {
		c.report(at, display.Message("this URL begins with %q; write https or http", scheme))
	}
}

// nearMiss returns the known name of which a name is a misspelling, or "". If an expression has both, its author knows
// that inventories spell the name differently.
func nearMiss(name string, known []string, code string) string {
	for _, other := range known {
		lacksDomain := strings.HasPrefix(other, name+".")
		if !lacksDomain && !isMisspelling(name, other) {
			continue
		}
		if strings.Contains(code, `"`+other+`"`) || strings.Contains(code, "'"+other+"'") {
			return ""
		}
		return other
	}
	return ""
}

// namePart matches a word, or a number without its leading zeros.
var namePart = lazy.Regexp(`\pL+|[1-9]\d*|0\b`)

// isMisspelling reports whether two names differ only in case, separators, leading zeros, or by a typo in a word.
func isMisspelling(a, b string) bool {
	partsOf := func(name string) []string { return namePart().FindAllString(strings.ToLower(name), -1) }
	return slices.EqualFunc(partsOf(a), partsOf(b), func(a, b string) bool { return a == b || isTypo(a, b) })
}

// isTypo reports whether one letter of a word is lost, added, wrong, or swapped with the next. Short words and last
// letters tell machines apart, as in lb and db, or nodea and nodeb, so another letter there does not count.
func isTypo(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	if len(b) < 4 || strings.ContainsAny(a+b, "0123456789") {
		return false
	}
	i := 0 // This becomes the index of the first difference.
	for i < len(a) && a[i] == b[i] {
		i++
	}
	if len(a) < len(b) {
		return a[i:] == b[i+1:]
	}
	if i >= len(a)-1 {
		return false
	}
	isSwapped := a[i] == b[i+1] && a[i+1] == b[i] && a[i+2:] == b[i+2:]
	isReplaced := len(a) > 5 && i > 1 && a[i+1:] == b[i+1:]
	return isSwapped || isReplaced
}
