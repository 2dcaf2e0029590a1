package status

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"certbook/engine"
	"certbook/engine/system"
	"certbook/schema/display"
)

// Store is a directory with one file for each cluster. A new state replaces the old one.
type Store string

// In returns the store in a run directory.
func In(runDir string) Store { return Store(filepath.Join(runDir, ".status")) }

// file is what a store has of a cluster.
type file struct {
	Cluster
	Reported map[string]time.Time            `json:"reported,omitempty"` // when each problem was reported last
	Notified map[string]map[string]time.Time `json:"notified,omitempty"` // the same for each set of channels
	Phrases  []display.Phrase                `json:"phrases,omitempty"`  // to translate its texts

	RenewBefore time.Duration `json:"renew_before,omitempty"` // that of the last run, if a check has followed it

	// MarkedElsewhere has the masters that were healthy until a check without the cluster's inventory found a problem.
	MarkedElsewhere []string `json:"marked_elsewhere,omitempty"`
}

// key tells a cluster from all others. The name alone would not: a copy of an inventory has it, too.
func (c Cluster) key() string {
	key := c.Inventory + "\x00" + c.Root
	if c.Given != "" {
		key += "\x00" + c.Given
	}
	return key
}

func keyOf(in *engine.Invocation) string {
	return Cluster{Given: in.Cluster, Inventory: in.Inventory, Root: in.Root}.key()
}

func (s Store) path(c Cluster) string {
	key := sha256.Sum256([]byte(c.key()))
	return filepath.Join(string(s), hex.EncodeToString(key[:8])+".json")
}

// Save replaces what is known of a cluster, and completes c with what is still known of hosts that
// were not checked. If there are problems that were not reported in the last seven days, it returns
// what a message about them is about, and counts them as reported. A machine that has never been a
// master is not recorded: somebody has only forgotten to name the masters.
func (s Store) Save(c *Cluster) (news []string, err error) { return s.SaveFor(c, "") }

// SaveFor is Save for the channels with this [notify.Config.Key]. What was reported to others, or
// only printed, is still news to them.
func (s Store) SaveFor(c *Cluster, channels string) (news []string, err error) {
	old, err := read(s.path(*c))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		old = file{} // it is replaced
	}
	c.with(old.Cluster)
	topics := c.topics()
	lasting := func(reported map[string]time.Time) map[string]time.Time {
		return recentlyReported(topics, reported, c.Checked)
	}
	now := file{Cluster: *c, Reported: lasting(old.Reported), Notified: map[string]map[string]time.Time{}, Phrases: c.phrases()}
	for key, reported := range old.Notified {
		if kept := lasting(reported); len(kept) > 0 {
			now.Notified[key] = kept
		}
	}
	reported := now.Reported
	if channels != "" {
		reported = lasting(old.Notified[channels])
		now.Notified[channels] = reported
	}
	for _, p := range topics {
		if _, known := reported[p.key]; !known {
			reported[p.key], news = c.Checked, append(news, p.about)
		}
	}
	slices.Sort(news)
	news = slices.Compact(news)
	if c.Inventory == "" && old.Hosts == nil && c.overview().NoMaster() {
		return news, nil
	}
	return news, s.write(now)
}

func (s Store) write(f file) error {
	text, err := json.Marshal(f)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	return system.Replace(s.path(f.Cluster), text, 0o600)
}

// Outbox returns the directory for messages about a cluster that have not arrived yet.
func (s Store) Outbox(c Cluster) string { return strings.TrimSuffix(s.path(c), ".json") + ".outbox" }

// All returns what is known of all clusters. The errors are those of files that cannot be read.
func (s Store) All() (list []Cluster, errs []error) {
	list = []Cluster{}
	files, errs := s.files()
	for _, f := range files {
		list = append(list, f.Cluster)
	}
	return list, errs
}

func (s Store) files() (list []file, errs []error) {
	names, err := filepath.Glob(filepath.Join(string(s), "*.json"))
	if err != nil {
		return list, []error{err}
	}
	for _, name := range names {
		f, err := read(name)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		list = append(list, f)
	}
	return list, errs
}

func read(name string) (f file, err error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return f, err
	}
	if err := json.Unmarshal(text, &f); err != nil {
		return f, fmt.Errorf("%s: %w", name, err)
	}
	display.Learn(f.Phrases)
	return f, nil
}

// phrases returns what a later process needs to show the cluster in another language.
func (c Cluster) phrases() []display.Phrase {
	texts := append(strings.Split(c.Error, "\n"), c.Next...)
	for _, p := range c.attention() {
		texts = append(texts, p.What, p.Cure)
	}
	texts = slices.Concat(texts, c.Faults, c.hostErrors())
	for _, lock := range c.Locks {
		texts = append(texts, lock.What)
	}
	return display.Phrases(texts...)
}
