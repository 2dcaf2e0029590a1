package documents

import (
	"slices"
	"strings"

	"certbook/playbooks"
	"certbook/schema"
)

// IsShipped reports whether a document is part of the program.
func IsShipped(document *schema.Source) bool { return strings.HasPrefix(document.Name, "<") }

// BasedOn returns the name of the shipped playbook that was loaded, or of which a copy was. It is "" for any other
// playbook.
func (l *Loaded) BasedOn() string { return basedOn(l.Playbook) }

// OriginalOf is [Loaded.BasedOn] for the name or the path of a playbook, which may have mistakes.
func OriginalOf(playbook string) string {
	book, _ := ReadUnsharedPlaybook(playbook) // A playbook with mistakes may still be returned.
	if book == nil {
		return ""
	}
	return basedOn(book)
}

func basedOn(book *schema.Playbook) string {
	if IsShipped(book.Source) { // One that an earlier release has kept has no based_on.
		return playbooks.Listed(book.Name.Value)
	}
	return book.BasedOn.Value
}

// checkBasedOn returns an error if a playbook claims to be the copy of one that is not shipped.
func checkBasedOn(book *schema.Playbook) error {
	var problems schema.Diagnostics
	if name := book.BasedOn.Value; name != "" && !slices.Contains(playbooks.Names(), name) {
		problems.Add(book.BasedOn.Pos, "based_on: no built-in playbook %q%s", name,
			schema.Suggest(name, playbooks.Names()))
	}
	return problems.Err()
}
