package procedure

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file puts a comparison into words. It never shows the value of a variable in a file, which may be a secret.

// OldLabel says which command the old one is, as in "as on 3 Jan 2027".
func (c Comparison) OldLabel() string {
	label := display.Message("as remembered")
	if !c.date.IsZero() {
		label = display.Message("as on %s", c.date.UTC().Format("2 Jan 2006"))
	}
	if len(c.missing) > 0 {
		label = display.Message("%s, but without %s", label, display.Names(c.missing, 0))
	}
	if len(c.Old.Redacted()) > 0 {
		label = display.Message("%s, with today's value in place of REDACTED", label)
	}
	return Overruling(label, c.Overruled)
}

// Overruling adds to the label of a command the variables of the inventory that it overrules.
func Overruling(label string, names []string) string {
	if len(names) == 0 || label == "" {
		return label
	}
	return display.Message("%s, overruling the inventory's %s", label, joined(names))
}

// WithOldSteps introduces the old command to a run that lacks its steps. It names the steps that it lacks itself.
func (c Comparison) WithOldSteps() string {
	text := display.Message("to run with those steps")
	var lacked []string
	if len(c.Recent) > 0 {
		text, lacked = display.Message("to run with the steps of the last run"), []string{Describe(c.Recent)}
	}
	if slices.ContainsFunc(c.ofToday, func(d difference) bool { return d.kind == addsStep }) {
		lacked = append(lacked, c.describe(c.Today, c.Old, c.ofToday)...)
	}
	if len(lacked) > 0 {
		text = display.Message("%s, but without %s", text, joined(lacked))
	}
	return Overruling(text, c.Overruled)
}

// TodaysLabel names every difference from the old command, as in "without site.yaml (your steps window)".
func (c Comparison) TodaysLabel() string {
	lacked, added := c.describe(c.Old, c.Today, c.ofOld), c.describe(c.Today, c.Old, c.ofToday)
	label := display.Message("without %s", joined(lacked))
	switch {
	case len(lacked)+len(added) == 0:
		label = display.Message("with the files in today's order")
	case len(lacked) == 0:
		label = display.Message("with %s", joined(added))
	case len(added) > 0:
		label = display.Message("without %s, but with %s", joined(lacked), joined(added))
	}
	if c.cannotBeCompared {
		return display.Message("%s (the two commands cannot be compared)", label)
	}
	return label
}

// describe returns a text for each file and assignment with which only one command makes a difference. It ends with
// the differences that none of them explains.
func (c Comparison) describe(own, other Settings, differences []difference) (texts []string) {
	for _, part := range without(own.Parts(), other.Parts()...) {
		caused := slices.DeleteFunc(slices.Clone(differences), func(d difference) bool { return d.source != part })
		switch {
		case len(caused) == 0 && !c.cannotBeCompared:
		case slices.Contains(own.Set, part) && assignmentOf(NameIn(part), other.Set) != "":
			texts = append(texts, advice.Redacted([]string{part})...)
		case slices.Contains(own.Set, part):
			texts = append(texts, display.Message("the variable %s", NameIn(part)))
		default:
			texts = append(texts, withDetails(c.shortName(part), caused))
		}
	}
	var unexplained []difference
	for _, d := range differences {
		explains := func(other difference) bool { return other.name == d.name && other.source != "" }
		if d.kind != turnsOffStep && !slices.ContainsFunc(slices.Concat(c.ofOld, c.ofToday), explains) {
			unexplained = append(unexplained, d)
		}
	}
	if len(unexplained) > 0 {
		texts = append(texts, withDetails(display.Message("a combination of settings"), unexplained))
	}
	return texts
}

// shortName returns the name of a file without its directory, unless another file of the commands has that name too.
func (c Comparison) shortName(path string) string {
	for _, other := range slices.Concat(c.Old.Paths(), c.Today.Paths()) {
		if filepath.Base(other) == filepath.Base(path) && Absolute(other) != path {
			return path
		}
	}
	return filepath.Base(path)
}

// withDetails returns a cause, such as the name of a file, followed by what it does.
func withDetails(cause string, caused []difference) string {
	names := map[differenceKind][]string{}
	for _, d := range caused {
		names[d.kind] = append(names[d.kind], d.name)
	}
	var details []string
	for _, kind := range slices.Sorted(maps.Keys(names)) {
		details = append(details, kind.describe(strings.Join(names[kind], ", ")))
	}
	if len(details) == 0 {
		return cause
	}
	return display.Message("%s (%s)", cause, strings.Join(details, "; "))
}

func (kind differenceKind) describe(names string) string {
	switch kind {
	case addsStep:
		return display.Message("your steps %s", names)
	case turnsOffStep:
		return display.Message("turns off %s", names)
	case changesStep:
		return display.Message("changes %s", names)
	case setsVariable:
		return display.Message("sets %s", names)
	default:
		return display.Message("has other steps than the built-in playbook")
	}
}

// joined returns some texts as in "a, b and c".
func joined(texts []string) string {
	if last := len(texts) - 1; last > 0 {
		return display.Message("%s and %s", strings.Join(texts[:last], ", "), texts[last])
	}
	return strings.Join(texts, "")
}

// NoteOnMissing names the files of the old command that no longer exist, if something is lost with them. It may be "".
func (c Comparison) NoteOnMissing() string {
	if len(c.missing) == 0 {
		return ""
	}
	return display.Message("not found, and so left out of the last run's command: %s", display.Names(c.missing, 0))
}

// note names what neither command has.
func (c Comparison) note() string {
	if len(c.Recent) == 0 {
		return c.NoteOnMissing()
	}
	recent := display.Message("recent runs also had these gates or hooks: %s; to always run them, list the file under %s in the inventory", Describe(c.Recent), c.OverlaysKey)
	return strings.TrimPrefix(c.NoteOnMissing()+"; "+recent, "; ")
}
