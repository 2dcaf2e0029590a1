package playbooks

import (
	"fmt"
	"strings"

	"certbook/schema"
	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

// A shipped playbook is printed, hashed and kept with a run as one text. So the files that it includes are
// written into it, with their comments. This only understands the forms that the shipped files use, and
// TestIncluded compares the result with what the parser makes of the files.

var (
	// stepsInclusion matches the line "- include: FILE", or "- {include: FILE, as: NAME, when: CONDITION}".
	stepsInclusion = lazy.Regexp(`^( *)  - (\{?include: .*)\n$`)

	// varsInclusion matches the line "include_vars: [FILE, ...]", which must be next to vars.
	varsInclusion = lazy.Regexp(`^include_vars: \[(.*)\]\n$`)
)

// expand replaces the lines that include a file by its steps or variables.
func expand(document []byte) ([]byte, error) {
	var out strings.Builder
	varsBegun := false
	for line := range strings.Lines(string(document)) {
		steps, vars := stepsInclusion().FindStringSubmatch(line), varsInclusion().FindStringSubmatch(line)
		if (vars != nil || line == "vars:\n") && !varsBegun {
			out.WriteString("vars:\n")
			varsBegun = true
		}
		var err error
		switch {
		case steps != nil:
			line, err = includedSteps(steps[2], steps[1])
		case vars != nil:
			line, err = includedVars(strings.Split(vars[1], ", "), string(document))
		case line == "vars:\n":
			line = ""
		}
		if err != nil {
			return nil, err
		}
		out.WriteString(line)
	}
	return []byte(out.String()), nil
}

// includedVars returns the declarations in some files, except the paragraphs that a playbook overrides.
func includedVars(names []string, playbook string) (string, error) {
	var paragraphs []string
	for _, name := range names {
		data, err := files.ReadFile(name)
		if err != nil {
			return "", err
		}
		_, vars, _ := strings.Cut(string(data), "\nvars:\n")
		for paragraph := range strings.SplitSeq(strings.TrimSuffix(vars, "\n"), "\n\n") {
			if !strings.Contains(playbook, "\n"+declaration().FindString(paragraph)) {
				paragraphs = append(paragraphs, paragraph)
			}
		}
	}
	return strings.Join(paragraphs, "\n\n") + "\n", nil
}

// declaration matches the beginning of the line that declares a variable.
var declaration = lazy.Regexp(`(?m)^  \w+:`)

// includedSteps returns the steps that an item of a list includes, with more indentation.
func includedSteps(item, indentation string) (string, error) {
	var in struct{ Include, As, When string }
	if err := yaml.Unmarshal([]byte(item), &in); err != nil {
		return "", fmt.Errorf("%s: %w", item, err)
	}
	data, err := files.ReadFile(in.Include)
	if err != nil {
		return "", err
	}
	_, steps, _ := strings.Cut(string(data), "\nsteps:\n")
	steps = prefixed(steps, in.As)
	if in.When != "" {
		if steps, err = conditional(steps, in.When); err != nil {
			return "", fmt.Errorf("%s: %w", in.Include, err)
		}
	}
	var out strings.Builder
	for line := range strings.Lines(steps) {
		if line != "\n" {
			out.WriteString(indentation)
		}
		out.WriteString(line)
	}
	return out.String(), nil
}

// prefixed puts a name, unless it is "", in front of the ids of steps, also where they refer to each other.
func prefixed(steps, name string) string {
	for line := range strings.Lines(steps) {
		if id, ok := strings.CutPrefix(strings.TrimSpace(line), "- id: "); ok && name != "" {
			steps = strings.NewReplacer("- id: "+id+"\n", "- id: "+name+"_"+id+"\n", "steps."+id+".", "steps."+name+"_"+id+".").Replace(steps)
		}
	}
	return steps
}

// conditional adds a condition to each of some steps and places. Their own one must directly follow the key
// action or place.
func conditional(steps, condition string) (string, error) {
	var out strings.Builder
	isNext := false // The condition of the current item belongs before this line.
	for line := range strings.Lines(steps + "\n") {
		if isNext {
			var own struct{ When string }
			both := &schema.Text{Value: condition}
			if strings.HasPrefix(line, "    when: ") {
				if err := yaml.Unmarshal([]byte(line), &own); err != nil {
					return "", err
				}
				both, line = both.And(&schema.Text{Value: own.When}), ""
			}
			when, err := yaml.Marshal(both.Value)
			if err != nil {
				return "", err
			}
			out.WriteString("    when: " + string(when))
		}
		isNext = strings.HasPrefix(line, "    action: ") || strings.HasPrefix(line, "  - place: ")
		out.WriteString(line)
	}
	return strings.TrimSuffix(out.String(), "\n"), nil
}
