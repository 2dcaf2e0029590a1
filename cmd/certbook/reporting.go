package main

import (
	"fmt"

	"certbook/engine/audit"
	"certbook/engine/history"
	"certbook/engine/notify"
	"certbook/schema/display"

	"github.com/spf13/pflag"
)

// reporting are the flags for who is told about a run besides the person who starts it.
type reporting struct {
	notifyFile string
	metrics    string
	channels   *notify.Config // of notifyFile; nil for none
}

func (o *reporting) flags(f *pflag.FlagSet) {
	f.StringVar(&o.notifyFile, "notify", "", "send messages as configured in this `file`; see docs/unattended.md")
	f.StringVar(&o.metrics, "metrics", "", "write metrics for the textfile collector of node_exporter to this `file`, such as certbook.prom")
}

// check reads the file of --notify. It has secrets and names programs, so that only the user may
// have access to it. Nobody else may be able to write to the programs either.
func (o *reporting) check() error {
	if o.notifyFile == "" {
		return nil
	}
	text, err := audit.ReadPrivate(o.notifyFile)
	if err == nil {
		err = history.CheckWriters(o.notifyFile)
	}
	if err != nil {
		return usageError{fmt.Errorf("--notify: %w", err)}
	}
	if o.channels, err = notify.Parse(o.notifyFile, text); err != nil {
		return usageError{err}
	}
	for _, program := range o.channels.Programs() {
		if err := history.CheckWriters(program); err != nil {
			return usageError{display.Errorf("--notify: command %s: %w", program, err)}
		}
	}
	return nil
}
