// Package parsed keeps the shipped playbooks that this process has parsed. They are part of the program, so they never
// change, and a repair or a fleet loads the same ones many times.
package parsed

import (
	"sync"

	"certbook/schema"
)

// byName maps the name of a playbook to the function that returns it, and that parses it when it is first called.
var byName sync.Map

// Playbook returns a shipped playbook. It calls read only the first time that it is asked for this name.
//
// The result is a copy whose variables, plays and steps the caller may replace. The values in them are shared.
func Playbook(name string, read func(name string) (*schema.Source, error)) (*schema.Playbook, error) {
	parse := func() (*schema.Playbook, error) {
		source, err := read(name)
		if err != nil {
			return nil, err
		}
		return schema.ParsePlaybook(source)
	}
	stored, _ := byName.LoadOrStore(name, sync.OnceValues(parse))
	shared, err := stored.(func() (*schema.Playbook, error))()
	if err != nil {
		return nil, err
	}
	return shared.With(&schema.Overlay{}) // An empty overlay only copies.
}
