package history

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"

	"certbook/engine/system"
)

// The index spares [Dir.Runs] from reading logs that have not changed. It is only a copy: if it is
// missing, damaged, of another version, or open to other users, it is made again from the logs.
const (
	indexName    = ".index"
	indexVersion = "6" // change it with the fields of a Run
)

// indexed is a run in the index.
type indexed struct {
	Stamp     string // of its log when that was read
	Run       *Run
	Changed   map[string]string
	Midway    map[string]bool
	Replaced  bool
	HeldBack  bool
	Left      []string
	LeftSteps []string
	OwnSteps  []string
}

// Runs returns all runs, oldest first. The errors are those of logs that cannot be read, or of
// the directory.
func (d Dir) Runs() (Runs, []error) {
	var list Runs
	var errs []error
	if err := d.readable(); err != nil {
		errs = append(errs, err)
	}
	old, grown := d.readIndex(), false
	var index []indexed
	for _, file := range d.Logs() {
		stamp := system.Stamp(file) // first, so that a change while the log is read is noticed next time
		entry := old[runOf(file)]
		if stamp == "" || entry.Stamp != stamp {
			r, err := readLogged(file)
			if err != nil {
				errs = append(errs, err)
				continue
			}
			entry, grown = indexed{stamp, r, r.changed, r.midway, r.hasReplaced, r.isHeldBack, r.hostsLeft, r.leftSteps, r.ownSteps}, grown || !r.Running
		}
		entry.Run.Log = file
		if list = append(list, entry.Run); !entry.Run.Running {
			index = append(index, entry)
		}
	}
	if grown || len(index) != len(old) {
		_ = d.writeIndex(index) // without it, the next call only takes longer
	}
	for _, r := range list { // This comes last, because the index must have no passwords.
		r.restoreVariables()
	}
	return list, errs
}

// readIndex returns the entries by run, or nil.
func (d Dir) readIndex() map[string]indexed {
	name := filepath.Join(string(d), indexName)
	if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() || checkLog(name) != nil {
		return nil
	}
	packed, err := os.ReadFile(name)
	if err != nil {
		return nil
	}
	text, err := gzip.NewReader(bytes.NewReader(packed)) // its checksum shows damage
	if err != nil || text.Comment != indexVersion {
		return nil
	}
	index := map[string]indexed{}
	for lines := json.NewDecoder(text); ; {
		var e indexed
		switch err := lines.Decode(&e); {
		case errors.Is(err, io.EOF):
			return index
		case err != nil || e.Run == nil:
			return nil
		}
		e.Run.changed, e.Run.midway, e.Run.hasReplaced = e.Changed, e.Midway, e.Replaced
		e.Run.isHeldBack, e.Run.hostsLeft = e.HeldBack, e.Left
		e.Run.leftSteps, e.Run.ownSteps = e.LeftSteps, e.OwnSteps
		index[e.Run.ID] = e
	}
}

func (d Dir) writeIndex(index []indexed) error {
	if err := checkLog(string(d)); err != nil {
		return err
	}
	var packed bytes.Buffer
	text := gzip.NewWriter(&packed)
	text.Comment = indexVersion
	lines := json.NewEncoder(text)
	for _, e := range index {
		if err := lines.Encode(e); err != nil {
			return err
		}
	}
	if err := text.Close(); err != nil {
		return err
	}
	return system.Replace(filepath.Join(string(d), indexName), packed.Bytes(), 0o600)
}
