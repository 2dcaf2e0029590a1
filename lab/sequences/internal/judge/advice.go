package judge

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Advice is a command that Certbook has printed.
type Advice struct {
	Sudo bool
	Line string // It begins with the verb, and has the quotes for a shell.
}

// printedCommand matches a command about a cluster. It ends with its line, or with the quote that closes it.
var printedCommand = regexp.MustCompile(`(sudo )?certbook ((?:run|check|repair|prune|resume|rollback|status|runs)\b(?: (?:'[^'\s]*'|[^'\s])+)*)`)

// AdviceIn returns the commands in a text, in their order.
func AdviceIn(text string) (all []Advice) {
	for _, match := range printedCommand.FindAllStringSubmatch(text, -1) {
		all = append(all, Advice{Sudo: match[1] != "", Line: strings.TrimRight(match[2], ".,;:)")})
	}
	return all
}

// Verb returns the first word of the command, such as "resume".
func (a Advice) Verb() string { return strings.Fields(a.Line)[0] }

// value returns the value of a flag, or "".
func (a Advice) value(flag string) string {
	words := strings.Fields(strings.ReplaceAll(a.Line, "'", ""))
	if i := slices.Index(words, flag); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return ""
}

// flaw returns why the command cannot work for the user who has typed another one, or "".
func (a Advice) flaw(typed Typed) string {
	needsInventory := slices.Contains([]string{"run", "check", "repair", "prune"}, a.Verb())
	runDir, run := a.value("--run-dir"), runID.FindString(a.value(a.Verb()))
	switch {
	case strings.Contains(a.Line, "--help"):
		return ""
	case typed.Sudo && !a.Sudo:
		return "lacks sudo"
	case needsInventory && a.value("-i") != typed.Inventory:
		return "lacks the inventory"
	case typed.NamesRunDir && runDir == "":
		return "lacks the run directory"
	case runDir == "":
		runDir = typed.RunDir
	}
	if _, err := os.Stat(filepath.Join(runDir, run)); run != "" && err != nil {
		return "names a run that is not in " + runDir
	}
	return ""
}

var runID = regexp.MustCompile(`^\d{8}T\d{6}Z-[0-9a-f]+`)

// forOwnerOfLock matches the commands that are said to be for somebody else. A lock does not record its run directory.
var forOwnerOfLock = regexp.MustCompile(`run '[^;]+' on that controller and with the run directory of that run`)

// unusableAdvice checks the half of rule 13 that can be seen without running the advice.
func unusableAdvice(c Command) (violations []string) {
	texts := map[string]string{"the command": c.Text}
	if !c.hasEmptyStatus() { // Otherwise the status cannot know an inventory.
		texts["the status"] = c.Status
	}
	if c.Plan != nil {
		texts["the plan"] = c.Plan.Text
	}
	for speaker, text := range texts {
		for _, advice := range AdviceIn(forOwnerOfLock.ReplaceAllString(text, "")) {
			if flaw := advice.flaw(c.Typed); flaw != "" {
				violations = append(violations, fmt.Sprintf("rule 13: %s advises %q, which %s", speaker, "certbook "+advice.Line, flaw))
			}
		}
	}
	return violations
}
