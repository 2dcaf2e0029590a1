package documents

import (
	"maps"
	"slices"
	"strings"
	"time"

	"certbook/schema"
)

// CleaningUpAfter returns the documents with plays in front that clean up after other runs, whose scratch
// directories hold keys. displaced has the hosts of each run whose locks --break-lock takes over.
func (l *Loaded) CleaningUpAfter(displaced map[string][]string) *Loaded {
	playbook := *l.Playbook
	for _, run := range slices.Sorted(maps.Keys(displaced)) {
		playbook.Plays = append([]schema.Play{cleanUpPlay(run, displaced[run])}, playbook.Plays...)
	}
	extended := *l
	extended.Playbook = &playbook
	return &extended
}

func cleanUpPlay(run string, hosts []string) schema.Play {
	const source = "--break-lock"
	text := func(value string) schema.Text {
		return schema.Text{Value: value, Pos: schema.Pos{Source: &schema.Source{Name: source, Flag: true}}}
	}
	repair := schema.Step{
		ID:      text("repair_" + run[strings.LastIndex(run, "-")+1:]),
		Action:  text("repair-run"),
		With:    map[string]schema.Value{"run": schema.Literal(run, source)},
		Timeout: schema.Duration(10 * time.Minute),
	}
	play := schema.Play{Name: text("clean up after " + run), OnFailure: "stop", Steps: []schema.Step{repair}}
	for _, name := range hosts {
		play.Hosts = append(play.Hosts, text(name))
	}
	return play
}
