package cli

import (
	"certbook/cmd/internal/channels"
	"certbook/engine/notify"

	"github.com/spf13/pflag"
)

// reporting are the flags for who is told about a run besides the person who starts it.
type reporting struct {
	notifyFile string
	metrics    string
	channels   *notify.Config // of notifyFile; nil for none
	unreadable error          // why notifyFile could not be read
}

func (o *reporting) flags(f *pflag.FlagSet) {
	f.StringVar(&o.notifyFile, "notify", "", "send notifications as configured in this `file`; see docs/unattended.md")
	f.StringVar(&o.metrics, "metrics", "", "write metrics to this `file`, such as certbook.prom, for node_exporter's textfile collector")
}

// check reads the file of --notify.
func (o *reporting) check() error {
	if o.channels, o.unreadable = channels.Read(o.notifyFile); o.unreadable != nil {
		return usageError{o.unreadable}
	}
	return nil
}
