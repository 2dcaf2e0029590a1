package procedure

import (
	"path/filepath"
	"slices"
	"strings"
)

// files has the documents of a site by their names.
var files = map[string]string{
	"inventory": "{version: 1}",
	"window":    inserting("{id: window, action: maintenance-window, with: {open: [sun]}}", ""),
	"twin":      inserting(`{action: maintenance-window, id: window, with: {open: ["sun"]}}`, ""),
	"staging":   inserting("{id: window, action: maintenance-window, with: {open: [mon-sun]}}", ""),
	"zoned":     inserting(`{id: window, action: maintenance-window, when: vars.change == "", with: {zone: "${vars.zone}"}}`, ""),
	"freeze":    inserting("{id: freeze, action: postpone, when: vars.frozen}", "vars: {frozen: true}"),
	"ticket":    inserting("{id: ticket, action: assert, with: {that: vars.change, attention: true}}", ""),
	"smoke":     inserting("{id: smoke, action: run-command, with: {argv: [vars.url, vars.stage, vars.validity]}}", ""),
	"mixed":     inserting("{id: chat, action: print}", "steps: [{id: window, off: incident}]"),
	"forcing":   inserting("{id: tell, action: print}", "vars: {force: True}"),
	"incident":  "{version: 1, steps: [{id: gate, off: incident}, {id: window, off: incident}]}",
	"script":    "{version: 1, steps: [{id: restart, action: run-command}]}",
	"archive":   "{version: 1, vars: {keep_for: 0}}",
	"narrow":    "{version: 1, steps: [{id: window, with: {open: [sat]}}]}",
	"patient":   "{version: 1, steps: [{id: gate, timeout: 1h}]}",
	"thaw":      "{version: 1, vars: {frozen: false}}",
	"long":      "{version: 1, vars: {validity: 5y}}",
	"copy":      "{version: 1, vars: {force: {default: false}}}",
	"hasty":     "{version: 1, vars: {force: {default: true}}}",

	"now.vars":    "force: true",
	"url.vars":    "url: x",
	"both.vars":   "{url: x, validity: 5y}",
	"change.vars": "change: CHG1",
}

func inserting(step, more string) string {
	return "{version: 1, insert: [{at: before_run, steps: [" + step + "]}], " + more + "}"
}

// site returns a day on which each directory has all files but some, and the inventory has some more keys.
func site(dir, inventory string, gone ...string) Today {
	disk := func(path string) (string, bool) {
		text, exists := files[filepath.Base(path)]
		if slices.Contains(gone, path) {
			return "", false
		}
		if path == dir+"/inventory" {
			text = "{version: 1, " + inventory + "}"
		}
		return text, exists
	}
	return Today{Disk: disk, Inventory: dir + "/inventory", Fit: func(_ string, p Procedure) Settings { return p.Settings }}
}

// flags returns the settings in a line such as "window now.vars url=x".
func flags(dir, line string) (s Settings) {
	for word := range strings.FieldsSeq(line) {
		switch {
		case strings.Contains(word, "="):
			s.Set = append(s.Set, word)
		case strings.HasSuffix(word, ".vars"):
			s.Vars = append(s.Vars, dir+"/"+word)
		case word == "copy", word == "hasty":
			s.Copy = dir + "/" + word
		default:
			s.Overlays = append(s.Overlays, dir+"/"+word)
		}
	}
	return s
}

// shown is the reverse of flags in the directory /a.
func shown(lists ...[]string) string {
	return strings.ReplaceAll(strings.Join(slices.Concat(lists...), " "), "/a/", "")
}

// renewal returns the procedure of a finished renewal.
func renewal(dir, line string) Procedure {
	p := Procedure{Playbook: "renew", Inventory: dir + "/inventory", Settings: flags(dir, line), IsFinished: true}
	p.ForGates = only(p.Set, among([]string{"change=CHG1", "frozen=false", "zone=UTC"}))
	for _, path := range p.Overlays {
		steps := mapped(site(dir, "").Disk.document(path).addedSteps(), func(s writtenStep) Step { return Step{ID: s.ID, At: "before_run"} })
		p.Files = append(p.Files, File{Path: path, Name: filepath.Base(path), Steps: steps})
	}
	return p
}
