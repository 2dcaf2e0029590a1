// Package playbooks holds the playbooks that Certbook ships, and examples of overlays and
// inventories for common sites. They are meant to be read by users.
package playbooks

import (
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"certbook/playbooks/internal/parsed"
	"certbook/schema"
)

//go:embed *.yaml steps vars optional examples/*/*.yaml
var files embed.FS

// Names returns the names of the shipped playbooks, sorted.
func Names() []string {
	entries, err := fs.Glob(files, "*.yaml")
	if err != nil {
		return nil // the pattern is constant
	}
	for i, e := range entries {
		entries[i] = strings.TrimSuffix(e, ".yaml")
	}
	slices.Sort(entries)
	return entries
}

// Listed returns the name under which Names lists a playbook. Any other name is returned as it is.
func Listed(name string) string {
	if name == "seed" {
		return "classic"
	}
	return name
}

// Source returns the shipped playbook called name. The steps that it includes are written in
// their place, so that the text is complete wherever it is printed, hashed or kept.
func Source(name string) (*schema.Source, error) {
	data, err := files.ReadFile(Listed(name) + ".yaml")
	if err != nil {
		return nil, fmt.Errorf("no built-in playbook %q%s", name, schema.Suggest(name, Names()))
	}
	if data, err = expand(data); err != nil {
		return nil, fmt.Errorf("built-in playbook %q: %w", name, err)
	}
	// Logs and status keep the name by which a run was started. With based_on, a copy of this text does what the
	// shipped playbook does, even under another name.
	data = bytes.Replace(data, []byte("\nname: "+Listed(name)+"\n"), []byte("\nname: "+name+"\nbased_on: "+Listed(name)+"\n"), 1)
	return &schema.Source{Name: "<" + name + ".yaml>", Data: data}, nil
}

// Optional returns the variables of the playbook renew that add plays to it, in the order in which
// their overlays apply.
func Optional() []string { return []string{"approve_requests", "include_workers", "remove_sans"} }

// OptionalSource returns the overlay of one of these variables, with its steps in place.
func OptionalSource(variable string) (*schema.Source, error) {
	data, err := files.ReadFile("optional/" + variable + ".yaml")
	if err == nil {
		data, err = expand(data)
	}
	return &schema.Source{Name: "<" + variable + ".yaml>", Data: data}, err
}

// Declares reports whether a shipped playbook declares a variable.
func Declares(variable string) bool { return declared()[variable] }

var declared = sync.OnceValue(func() map[string]bool {
	all := map[string]bool{}
	for _, name := range Names() {
		if book, err := parsed.Playbook(name, Source); err == nil {
			for variable := range book.Vars {
				all[variable] = true
			}
		}
	}
	return all
})

// Examples returns the paths of the example overlays and inventories, sorted.
func Examples() []string {
	list, err := fs.Glob(files, "examples/*/*.yaml")
	if err != nil {
		return nil
	}
	slices.Sort(list)
	return list
}

// Example returns the example document at one of the paths of Examples.
func Example(name string) (*schema.Source, error) {
	data, err := files.ReadFile(path.Clean(name))
	if err != nil {
		return nil, fmt.Errorf("no example %q", name)
	}
	return &schema.Source{Name: name, Data: data}, nil
}
