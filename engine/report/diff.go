package report

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"regexp"
	"strings"

	"certbook/engine"
	"certbook/schema/display"

	"github.com/rogpeppe/go-internal/diff"
)

// Files writes how a plan would change the content of files: as text where it is known, otherwise
// by what identifies it. Secrets are replaced, and long values are written as hashes. Hosts on
// which a file changes in the same way share an entry.
func Files(w io.Writer, rep *engine.Report, s Style) {
	var order []string
	hosts := map[string][]string{}
	for _, id := range stepOrder(rep) {
		for _, host := range rep.Order {
			for _, step := range rep.Steps[host] {
				if step.ID != id {
					continue
				}
				for _, c := range step.Changes {
					text := s.file(c)
					if text == "" {
						continue
					}
					if hosts[text] == nil {
						order = append(order, text)
					}
					hosts[text] = append(hosts[text], host)
				}
			}
		}
	}
	if len(order) == 0 {
		fmt.Fprintln(w, "\nNo file would change.")
		return
	}
	fmt.Fprintln(w, "\nFiles:")
	for _, text := range order {
		fmt.Fprintf(w, "  %s: %s", display.Names(hosts[text], mostHosts), text)
	}
}

// file describes how a file changes, or returns "" if the change is not about a file's content.
func (s Style) file(c engine.Change) string {
	path := c.Path
	if path == "" && strings.HasPrefix(c.Subject, "/") {
		path = c.Subject
	}
	before := cmp.Or(identity(c.Before), c.From)
	if path == "" || before == "" { // such as a backup
		return ""
	}
	text := display.Line(fmt.Sprintf("%s: %s -> %s", path, before, cmp.Or(identity(c.After), c.To))) + "\n"
	if c.Content == nil {
		return text
	}
	lines := strings.Split(string(diff.Diff("old", []byte(abridge(c.Content.Old)), "new", []byte(abridge(c.Content.New)))), "\n")
	if len(lines) < 4 {
		return text + "      only secrets differ\n"
	}
	for _, line := range lines[3 : len(lines)-1] { // after the names, of which there are three lines
		line = display.Line(line)
		switch line[:min(1, len(line))] {
		case "-":
			line = s.paint(red, line)
		case "+":
			line = s.paint(green, line)
		case "@":
			line = s.paint(dim, line)
		}
		text += "      " + line + "\n"
	}
	return text
}

// identity returns what identifies the content of a file in the evidence of a change.
func identity(evidence map[string]string) string {
	switch {
	case evidence["serial"] != "":
		return strings.TrimSuffix("serial "+evidence["serial"]+", expires "+evidence["not_after"], ", expires ")
	case evidence["sha256"] == engine.Withheld:
		return "secret"
	case evidence["sha256"] != "":
		return "sha256 " + evidence["sha256"][:min(12, len(evidence["sha256"]))]
	}
	return ""
}

var longValue = regexp.MustCompile(`\S{65,}`)

// abridge replaces values that are too long to read, such as certificates in a kubeconfig, by
// their hash.
func abridge(text string) string {
	return longValue.ReplaceAllStringFunc(text, func(value string) string {
		sum := sha256.Sum256([]byte(value))
		return fmt.Sprintf("(%d characters, sha256 %s)", len(value), hex.EncodeToString(sum[:6]))
	})
}
