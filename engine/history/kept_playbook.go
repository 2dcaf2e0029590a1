package history

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"certbook/engine/system"
	"certbook/schema"
	"certbook/schema/display"
)

// keptName is the file beside a run's log with the shipped playbook that the run began with, including
// the steps that it shares with others.
const keptName = "playbook.yaml"

// KeepPlaybook stores the shipped playbook of a run whose log exists: the next version has another one.
func (d Dir) KeepPlaybook(run string, shipped *schema.Source) error {
	return system.Replace(filepath.Join(filepath.Dir(d.Log(run)), keptName), shipped.Data, 0o600)
}

// KeptPlaybook returns the shipped playbook with this name as the run began with it, or nil if the run
// has not kept it. The hash in the log vouches for the file.
func (r *Run) KeptPlaybook(name string) (*schema.Source, error) {
	file := filepath.Join(filepath.Dir(r.Log), keptName)
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	kept, err := schema.ReadSource(file)
	if err != nil {
		return nil, err
	}
	if kept.SHA256() != r.Origin.Documents[name] {
		return nil, display.Errorf("%s is not the playbook that run %s began with; restore it, or remove it to resume with that of this version", file, r.ID)
	}
	return &schema.Source{Name: name, Data: kept.Data}, nil
}
