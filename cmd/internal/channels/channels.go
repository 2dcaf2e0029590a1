// Package channels reads the file of --notify, for certbook and certbook-fleet.
package channels

import (
	"fmt"

	"certbook/engine/audit"
	"certbook/engine/history"
	"certbook/engine/notify"
	"certbook/schema/display"
)

// Read returns the channels in a file, or nil if the name is "". The file has secrets and names programs, so only
// the user may have access to it. Nobody else may be able to write to the programs either.
func Read(file string) (*notify.Config, error) {
	if file == "" {
		return nil, nil
	}
	text, err := audit.ReadPrivate(file)
	if err == nil {
		err = history.CheckWriters(file)
	}
	if err != nil {
		return nil, fmt.Errorf("--notify: %w", err)
	}
	config, err := notify.Parse(file, text)
	if err != nil {
		return nil, err
	}
	for _, program := range config.Programs() {
		if err := history.CheckWriters(program); err != nil {
			return nil, display.Errorf("--notify: command %s: %w", program, err)
		}
	}
	return config, nil
}
