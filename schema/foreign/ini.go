package foreign

import (
	"strings"
	"unicode"

	"certbook/schema"

	"certbook/schema/lazy"
)

var (
	section   = lazy.Regexp(`^\[([^:\]\s]+)(?::([\pL\pN_]+))?\]\s*(?:#.*)?$`)
	groupName = lazy.Regexp(`^([^:\]\s]+)\s*(?:#.*)?$`)

	// assignment matches a line that sets a variable, also in the way of YAML, and captures its name.
	assignment = lazy.Regexp(`^([\pL_][\pL\pN_]*)(?:\s*=|:\s+\S)`)
)

// ini reads an inventory in Ansible's INI format.
func (a *ansible) ini(src *schema.Source) {
	if src.Hidden != "" {
		a.Add(schema.Pos{Source: src, Line: 1, Column: 1}, "any text is a valid INI inventory, and its words would be shown as hosts")
		return
	}
	declared := map[string]bool{} // groups that are defined, not only referred to
	for name := range a.groups {
		declared[name] = true
	}
	type use struct {
		name, text string
		at         schema.Pos
	}
	var uses []use
	g, part := a.groups["ungrouped"], "hosts"
	number := 0
	for raw := range strings.Lines(string(src.Data)) {
		if number++; !a.spend(1) {
			return
		}
		raw = plainSpaces(raw)
		line := strings.TrimSpace(raw)
		if line == "" || line[0] == '#' || line[0] == ';' {
			continue
		}
		at := schema.Pos{Source: src, Line: number, Column: 1 + len([]rune(raw[:strings.Index(raw, line)]))}
		if name := strings.Fields(line)[0]; part != "vars" && strings.ContainsAny(name, "\x00\ufffd") {
			a.Add(at, "this line is not text in UTF-8; save the file as UTF-8")
			return
		}
		if m := section().FindStringSubmatch(line); m != nil {
			g, part = a.group(m[1], at), m[2]
			switch part {
			case "", "hosts", "children":
				declared[m[1]] = true
			case "vars":
				uses = append(uses, use{m[1], "section [" + m[1] + ":vars]", at})
			default:
				a.Add(at, "section [%s:%s]: want hosts, children or vars after the colon", m[1], m[2])
			}
			continue
		}
		switch {
		case line[0] == '[' && strings.HasSuffix(line, "]"):
			a.Add(at, "not a section: want [group], [group:children] or [group:vars], without spaces")
		case part == "vars":
			key, value, ok := strings.Cut(line, "=")
			if !ok {
				a.Add(at, "want name=value in [%s:vars]", g.name)
				continue
			}
			trimmed := strings.TrimLeft(value, " \t")
			a.set(g.name, strings.TrimSpace(key), iniValue(strings.TrimSpace(value), at.Move(len([]rune(key))+1+len(value)-len(trimmed))))
		case assignment().MatchString(line):
			a.misplacedVariable(g, part, line, at)
		case part == "children":
			m := groupName().FindStringSubmatch(line)
			if m == nil {
				a.Add(at, "want the name of a group in [%s:children]", g.name)
				continue
			}
			uses = append(uses, use{m[1], "[" + g.name + ":children]", at})
			a.addChild(g, a.group(m[1], at), at)
		default:
			a.hostLine(g, line, at)
		}
	}
	for _, u := range uses {
		if !declared[u.name] {
			a.Add(u.at, "%s: no group %q", u.text, u.name)
		}
	}
}

// misplacedVariable reports a variable in a list of hosts or groups. Ansible takes a single word for a host, and so
// have earlier releases, so that is only a note. The value may be a password, and is not shown.
func (a *ansible) misplacedVariable(g *group, part, line string, at schema.Pos) {
	to := &a.Diagnostics
	if part != "children" && strings.Contains(strings.Fields(line)[0], "=") {
		to = &a.inv.Notes
	}
	section := g.name
	if section == "ungrouped" {
		section = "all"
	}
	name := assignment().FindStringSubmatch(line)[1]
	to.Add(at, "%s looks like a variable, and has no effect here; write %[1]s=VALUE below [%s:vars], or behind the name of a host", name, section)
}

// hostLine reads a line with a host, or a pattern of hosts, and its variables.
func (a *ansible) hostLine(g *group, line string, at schema.Pos) {
	words, err := shlex(line, true)
	if err != nil {
		a.Add(at, "%v", err)
		return
	}
	names := a.pattern(g, words[0].text, at)
	stray := false // the word before this one: several in a row are one mistake
	for _, w := range words[1:] {
		if !a.spend(0) {
			return
		}
		key, value, ok := strings.Cut(w.text, "=")
		if !ok && !stray {
			a.Add(at.Move(w.at), "want name=value after the host")
		}
		if stray = !ok; stray {
			continue
		}
		v := iniValue(value, at.Move(w.at+len([]rune(key))+1))
		for _, name := range names {
			if !a.spend(0) {
				return
			}
			a.set(name, key, v)
		}
	}
}

func iniValue(text string, at schema.Pos) schema.Value {
	n := literal(text)
	n.Line, n.Column = at.Line, at.Column
	return schema.Value{Node: n, Source: at.Source}
}

// plainSpaces replaces no-break spaces and the like, which text from a web page has, with spaces.
func plainSpaces(line string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Zs, r) || r == '\u200b' || r == '\ufeff' {
			return ' '
		}
		return r
	}, line)
}
