package documents

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"certbook/actions"
	"certbook/schema"
	"certbook/schema/display"
)

// The variable other_certificates lists certificates of a site's own services. The shipped playbooks only get
// the steps for them if it is set, so that other sites neither wait for these steps nor read about them.

const (
	otherCertificates = "other_certificates"

	// otherCertificateHosts is a group that is added to the inventory, for the plays of these steps.
	otherCertificateHosts = "other_certificate_hosts"
)

// otherCertificateOverlays names the files below optional/other_certificates that each playbook gets.
var otherCertificateOverlays = map[string][]string{
	"check":     {"check"},
	"renew":     {"renew"},
	"extend-ca": {"renew", "extend-ca"},
	"rotate-ca": {"rotate-ca"},
	"recover":   {"recover"},
	"rollback":  {"rollback"},
}

// takesOthers reports whether the action of a step has the argument others.
func takesOthers(step schema.Step) bool { return actions.TakesOtherCertificates(step.Action.Value) }

// usesOtherCertificates reports whether a playbook is a shipped one, or its copy, that looks at these certificates.
func usesOtherCertificates(book *schema.Playbook) bool {
	return basedOn(book) != "" && slices.ContainsFunc(book.Steps(), takesOthers)
}

// addOtherCertificates checks the variable, and adds the group and the overlays for it. optional is the number
// of shipped overlays that the site's begin with. Their steps also get the list.
func (l *Loaded) addOtherCertificates(optional int) error {
	lists := l.listsByHost()
	if len(lists) == 0 || !usesOtherCertificates(l.Playbook) {
		return nil
	}
	values := map[string]schema.Value{}
	for host, all := range lists {
		values[host] = all[len(all)-1]
	}
	name := l.BasedOn()
	isEmergency := name == "recover" || name == "rollback" // A mistake in the list must not hold it up.
	if err := l.checkReplacedLists(lists); err != nil {
		if !isEmergency {
			return err
		}
		l.warnings = append(l.warnings, display.Message("one list of other_certificates replaces another; 'certbook check' shows where"))
	}
	hosts, err := actions.OtherCertificateHosts(l.Inventory, values)
	if err != nil && isEmergency {
		l.set = maps.Clone(l.set)
		delete(l.set, otherCertificates)
		l.warnings = append(l.warnings, display.Message("other_certificates is ignored, because it has a mistake; 'certbook check' shows it"))
		return nil
	}
	if err != nil {
		return err
	}
	overlays := slices.Clone(l.site[:optional])
	if len(hosts) > 0 {
		l.Inventory = withGroup(l.Inventory, otherCertificateHosts, hosts)
		for _, file := range otherCertificateOverlays[name] {
			overlay, err := l.optionalOverlay(otherCertificates + "/" + file)
			if err != nil {
				return err
			}
			overlays = append(overlays, overlay)
		}
	}
	book := l.Playbook
	for _, overlay := range overlays {
		if book, err = book.With(overlay); err != nil {
			return err
		}
	}
	hasPlays := len(hosts) > 0 && (name == "renew" || name == "rotate-ca") // The others begin before they read these hosts.
	arguments, err := l.cache.parseOverlay(othersArguments(book, hasPlays))
	l.site = slices.Concat(overlays, []*schema.Overlay{arguments}, l.site[optional:])
	return err
}

// withGroup returns a copy of an inventory with one more group.
func withGroup(inventory *schema.Inventory, name string, hosts []string) *schema.Inventory {
	var group schema.Group
	for _, host := range hosts {
		group.Hosts = append(group.Hosts, schema.Text{Value: host})
	}
	out := *inventory
	out.Groups = map[string]schema.Group{}
	maps.Copy(out.Groups, inventory.Groups)
	out.Groups[name] = group
	out.Index()
	return &out
}

// othersArguments returns an overlay that gives the list to every step of a playbook that takes it. Hosts
// without the variable get an empty list. With hasPlays, the steps before and after a run also count the
// changes of the hosts that have an entry.
func othersArguments(book *schema.Playbook, hasPlays bool) *schema.Source {
	text := []byte("version: 1\nname: other_certificates_arguments\n")
	if !hasDefaultList(book) {
		text = append(text, "vars: {other_certificates: []}\n"...)
	}
	text = append(text, "steps:\n"...)
	for _, step := range book.Steps() {
		if takesOthers(step) {
			const others = `{certificates: "${vars.other_certificates}", host: "${host.name}", groups: "${host.groups}"}`
			text = fmt.Appendf(text, "  - {id: %s, with: {others: %s}}\n", step.ID.Value, others)
		}
	}
	var plays []string
	for _, play := range book.Plays {
		if hasPlays && slices.ContainsFunc(play.Places, schema.Place.IsForWholeRun) {
			hosts := []string{otherCertificateHosts}
			for _, name := range play.Hosts {
				hosts = append(hosts, strconv.Quote(name.Value))
			}
			plays = append(plays, fmt.Sprintf("{name: %q, hosts: [%s]}", play.Name.Value, strings.Join(hosts, ", ")))
		}
	}
	text = fmt.Appendf(text, "plays: [%s]\n", strings.Join(plays, ", "))
	return &schema.Source{Name: "<other_certificates.yaml>", Data: text}
}
