package procedure

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopkg.in/yaml.v3"
)

// Variables has values by their names, as YAML reads them. So force=True, and "force: true" in a file, are the same.
type Variables map[string]any

// These are the defaults of renew_before and keep_for, and of the validity of kubeadm's certificates.
const (
	usualThreshold = 30 * 24 * time.Hour
	usualRetention = 90 * 24 * time.Hour
	usualValidity  = 365 * 24 * time.Hour
)

// ofRenewal has the variables of the playbook renew, which most others share, and the permissions.
const ofRenewal = `add_sans approve_requests auto_recover backup_root change_issuer config exchange force ignore_window
	include_workers keep_backups keep_for kubeconfig_users kubelet_before missing names other_certificates remove_sans
	renew_before renew_kubelet_server restart restart_all restart_anyway restart_grace signer validity verify_served`

// ofOtherPlaybooks has their further variables. With any other playbook, such a name is the site's own.
var ofOtherPlaybooks = map[string]string{
	"extend-ca":     "adopt all_at_once ca_validity cas from minority roll_namespaces update_copies",
	"external-etcd": "client_validity",
	"kubelets":      "before",
	"restore-ca":    "adopt ca_validity cas copy_keys from minority revoked",
	"rotate-ca":     "ca_validity cas leave_out roll_namespaces stage update_copies",
	"rotate-sa-key": "leave_out roll_namespaces stage",
	"systemd-etcd":  "ca_validity",
}

// BuiltInVariables returns the names that are Certbook's own in a built-in playbook. The status cannot read the
// playbooks, so a test of those keeps the lists complete.
func BuiltInVariables(playbook string) []string {
	return strings.Fields(ofRenewal + " " + ofOtherPlaybooks[playbook])
}

func isOfAnyPlaybook(variable string) bool {
	declares := func(playbook string) bool { return slices.Contains(BuiltInVariables(playbook), variable) }
	return slices.ContainsFunc(slices.Collect(maps.Keys(ofOtherPlaybooks)), declares)
}

// NameIn returns the name of the variable in NAME=VALUE.
func NameIn(assignment string) string {
	name, _, _ := strings.Cut(assignment, "=")
	return name
}

// Assigned returns the values in some flags of --set. The last one wins.
func Assigned(assignments ...string) Variables {
	return merged(mapped(assignments, func(assignment string) Variables {
		name, text, _ := strings.Cut(assignment, "=")
		var value any = text
		_ = yaml.Unmarshal([]byte(text), &value) // What is not YAML stays a text.
		return Variables{name: value}
	})...)
}

func merged(layers ...Variables) Variables {
	all := Variables{}
	for _, layer := range layers {
		maps.Copy(all, layer)
	}
	return all
}

// variablesWith returns the values that a command with an inventory and some settings gives to variables.
func (d Disk) variablesWith(inventory string, s Settings) Variables {
	overlays, ofInventory := d.inventory(inventory)
	defaults := d.document(s.Copy).Vars
	for name, value := range defaults {
		if declaration, isDeclared := value.(Variables); isDeclared {
			defaults[name] = declaration["default"]
		}
	}
	ofOverlays := variablesOf(d.documents(append(overlays, s.Overlays...)))
	return merged(defaults, ofOverlays, ofInventory, variablesOf(mapped(s.Vars, d.varsFile)), Assigned(s.Set...))
}

// AlwaysRenews reports whether each run with an inventory and some settings would renew, even the day after the last.
func (d Disk) AlwaysRenews(inventory string, s Settings) bool {
	vars := d.variablesWith(inventory, s)
	return vars.Forces() || vars.threshold() >= cmp.Or(vars.duration("validity"), usualValidity)
}

// Forces reports whether the variable force is true.
func (v Variables) Forces() bool { return v["force"] == true }

// keepsBackupsLonger reports whether a run without the variables would delete old backups that they keep.
func (v Variables) keepsBackupsLonger() bool {
	isForEver := v.has("keep_for") && v.duration("keep_for") == 0
	return isForEver || v.duration("keep_for") > usualRetention
}

func (v Variables) has(name string) bool {
	_, isSet := v[name]
	return isSet
}

func (v Variables) hasAny(matches func(name string) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(v)), matches)
}

func (v Variables) except(matches func(name string) bool) Variables {
	rest := merged(v)
	maps.DeleteFunc(rest, func(name string, _ any) bool { return matches(name) })
	return rest
}

// contradicts reports whether the variables would change any value of some others.
func (v Variables) contradicts(others Variables) bool {
	return fmt.Sprint(merged(others, v)) != fmt.Sprint(merged(v, others))
}

func (v Variables) threshold() time.Duration {
	return cmp.Or(v.duration("renew_before"), usualThreshold)
}

// duration returns a value such as 30d, 720h or 1w2d. It is 0 if the variable has none.
func (v Variables) duration(name string) (sum time.Duration) {
	const day = 24 * time.Hour
	units := map[string]time.Duration{"s": time.Second, "m": time.Minute, "h": time.Hour, "d": day, "w": 7 * day, "y": 365 * day}
	parts, _ := regexp.Compile(`([\d.]+)([a-z]+)`) // The pattern is constant.
	for _, part := range parts.FindAllStringSubmatch(fmt.Sprint(v[name]), -1) {
		number, _ := strconv.ParseFloat(part[1], 64) // The run reports a mistake.
		sum += time.Duration(number * float64(units[part[2]]))
	}
	return sum
}

// list returns the items of a list, or a single value as the only item.
func (v Variables) list(name string) []string {
	return without(wordsOf(fmt.Sprint(v[name])), fmt.Sprint(nil))
}

// wordsOf returns the name and the values in an assignment such as add_sans=[a, "b"].
func wordsOf(assignment string) []string {
	return strings.FieldsFunc(assignment, func(c rune) bool { return strings.ContainsRune(`=[], "'`, c) })
}

// asks returns an assignment for each variable that asks for a change which is not due.
func (v Variables) asks() []string {
	asks := []string{
		fmt.Sprint("force=", v.Forces()),
		fmt.Sprint("add_sans=", v.list("add_sans")),
		fmt.Sprint("remove_sans=", v.list("remove_sans")),
	}
	return without(asks, "force=false", "add_sans=[]", "remove_sans=[]")
}
