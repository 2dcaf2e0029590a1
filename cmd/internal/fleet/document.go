package fleet

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/schema"
)

// DefaultSite is the site of clusters that name none.
const DefaultSite = "default"

// Fleet is a document with its patterns expanded, and each cluster in its wave.
type Fleet struct {
	Name     string
	File     string // absolute
	Clusters []Cluster
	Policy
	Resume bool // runs that were cut off are resumed

	Storage Storage // is empty until a controller has located the fleet
}

// Storage says where a controller keeps what it knows about a fleet. That need not be under the names which
// the fleet and its clusters have now.
type Storage struct {
	ID       string                    // the name of the fleet's directory
	Clusters map[string]ClusterStorage // by their names
}

// ClusterStorage says where the runs of a cluster are.
type ClusterStorage struct {
	Dir               string
	FormerInventories []string // the other paths that its inventory has in the logs there
}

// Cluster is a cluster of a fleet. Its paths are absolute.
type Cluster struct {
	Name, Site string
	Inventory  string
	Overlays   []string
	Set        []string          // NAME=VALUE: variables that a rollout through Temporal gives its tasks
	Labels     map[string]string // including name and site
	Wave       int               // index
	Pos        schema.Pos        // where the document lists it
}

// Policy is what the document says about the course of a rollout.
type Policy struct {
	Waves      []Wave        `json:"waves"`
	Retries    int           `json:"retries"`
	RetryAfter time.Duration `json:"retry_after"`
}

// Wave is a wave of the document.
type Wave struct {
	Name        string        `json:"name"`
	Parallel    int           `json:"parallel"`
	MaxFailures int           `json:"max_failures"`
	Soak        time.Duration `json:"soak,omitempty"`
	Approval    bool          `json:"approval,omitempty"`
}

// Load reads a fleet. It expands patterns, but opens no inventory: that may exist only at its site.
func Load(file string) (*Fleet, error) {
	src, err := schema.ReadSource(file)
	if err != nil {
		return nil, err
	}
	doc, err := schema.ParseFleet(src)
	if err != nil {
		return nil, err
	}
	f := &Fleet{Name: cmp.Or(doc.Name.Value, stem(file)), Resume: doc.Resume, Policy: Policy{Retries: doc.Retries, RetryAfter: doc.RetryAfter.Std()}}
	if f.File, err = filepath.Abs(file); err != nil {
		return nil, err
	}
	var errs schema.Diagnostics
	checkName(&errs, "fleet", f.Name, cmp.Or(doc.Name.Pos, schema.Pos{Source: src, Line: 1, Column: 1}))
	for _, entry := range doc.Clusters {
		f.add(entry, &errs)
	}
	f.checkTwice(&errs)
	if errs.Len() == 0 {
		f.divide(doc.Waves, &errs)
	}
	if err := errs.Err(); err != nil {
		return nil, err
	}
	return f, nil
}

// checkName reports names that cannot be those of a directory, or look like a flag.
func checkName(errs *schema.Diagnostics, kind, name string, at schema.Pos) {
	before := errs.Len()
	schema.CheckName(errs, kind, name, at)
	if errs.Len() != before {
		return
	}
	beginsBadly := strings.ContainsAny(name[:1], ".-")
	if beginsBadly || strings.ContainsAny(name, `\:`) || len(name) > 100 {
		errs.Add(at, "%s name %q: it must not begin with . or -, contain \\ or :, or be longer than 100 bytes; set another with the key name", kind, name)
	}
}

// stem returns the name of a file without its directory and extension.
func stem(file string) string {
	return strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
}

func isPattern(path string) bool { return strings.ContainsAny(path, "*?[") }

// path returns the absolute path of a file that the document names.
func (f *Fleet) path(name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(filepath.Dir(f.File), name)
}

// add adds the clusters of an entry.
func (f *Fleet) add(entry schema.FleetCluster, errs *schema.Diagnostics) {
	c := Cluster{Site: cmp.Or(entry.Site.Value, DefaultSite), Pos: entry.Inventory.Pos}
	checkName(errs, "site", c.Site, entry.Site.Pos)
	for _, overlay := range entry.Overlays {
		c.Overlays = append(c.Overlays, f.path(overlay.Value))
	}
	for _, key := range []string{"name", "site"} {
		if label, ok := entry.Labels[key]; ok {
			errs.Add(label.Pos, "every cluster has the label %q already; write it beside inventory, not in labels", key)
		}
	}
	for _, c.Inventory = range f.inventories(entry, errs) {
		c.Name = cmp.Or(entry.Name.Value, nameOf(entry.Inventory.Value, c.Inventory))
		checkName(errs, "cluster", c.Name, cmp.Or(entry.Name.Pos, c.Pos))
		c.Labels = map[string]string{"name": c.Name, "site": c.Site}
		for key, label := range entry.Labels {
			c.Labels[key] = label.Value
		}
		f.Clusters = append(f.Clusters, c)
	}
}

// inventories returns the files of an entry. As in a shell, a pattern matches no hidden file.
func (f *Fleet) inventories(entry schema.FleetCluster, errs *schema.Diagnostics) []string {
	written, at := entry.Inventory.Value, entry.Inventory.Pos
	switch {
	case written == "":
		errs.Add(at, "inventory is empty; give the path of a file")
		return nil
	case !isPattern(written):
		return []string{f.path(written)}
	case entry.Name.Value != "":
		errs.Add(entry.Name.Pos, "the clusters of a pattern are named after their files; remove name, or use a label")
		return nil
	}
	pattern := written
	if !filepath.IsAbs(written) {
		pattern = filepath.Join(strings.NewReplacer("*", "[*]", "?", "[?]", "[", "[[]").Replace(filepath.Dir(f.File)), written)
	}
	files, err := filepath.Glob(pattern)
	files = slices.DeleteFunc(files, func(file string) bool { return file == f.File || strings.HasPrefix(nameOf(written, file), ".") })
	if err != nil {
		errs.Add(at, "%q: %v", written, err)
	} else if len(files) == 0 {
		errs.Add(at, "no file matches %q; the pattern is relative to %s", written, filepath.Dir(f.File))
	}
	return files
}

// nameOf returns the name of a cluster that has none in the document: the parts of its path that are
// patterns, or the name of its file, or of its directory if the file has a name that all could have.
func nameOf(written, file string) string {
	var parts []string
	for pattern, path := filepath.Clean(written), file; isPattern(pattern); pattern, path = filepath.Dir(pattern), filepath.Dir(path) {
		switch {
		case !isPattern(filepath.Base(pattern)):
		case path == file:
			parts = append(parts, cmp.Or(stem(path), filepath.Base(path)))
		default:
			parts = append(parts, filepath.Base(path))
		}
	}
	if slices.Reverse(parts); parts != nil {
		return strings.Join(parts, "-")
	}
	if name := stem(file); name != "inventory" && name != "hosts" {
		return name
	}
	return filepath.Base(filepath.Dir(file))
}

// checkTwice reports clusters with the same inventory or name. Some file systems ignore the case of names.
func (f *Fleet) checkTwice(errs *schema.Diagnostics) {
	files, names := map[[2]string]Cluster{}, map[string]Cluster{}
	for _, c := range f.Clusters {
		file, name := [2]string{c.Site, c.Inventory}, strings.ToLower(c.Name)
		if first, ok := files[file]; ok {
			errs.Add(c.Pos, "cluster %q is listed twice: line %d has %s, too; remove one", c.Name, first.Pos.Line, c.Inventory)
		} else if first, ok := names[name]; ok {
			errs.Add(c.Pos, "two clusters are called %q: this one, and that of line %d; give one another name", c.Name, first.Pos.Line)
		} else {
			files[file], names[name] = c, c
		}
	}
}

// divide puts each cluster into the first wave that selects it.
func (f *Fleet) divide(waves []schema.Wave, errs *schema.Diagnostics) {
	if len(waves) == 0 {
		waves = []schema.Wave{{Name: schema.Text{Value: "all"}, Parallel: 1}}
	}
	sizes, left := make([]int, len(waves)), []Cluster(nil)
	for i, c := range f.Clusters {
		if f.Clusters[i].Wave = slices.IndexFunc(waves, c.selectedBy); f.Clusters[i].Wave < 0 {
			left = append(left, c)
			continue
		}
		sizes[f.Clusters[i].Wave]++
	}
	for i, w := range waves {
		name := cmp.Or(w.Name.Value, strconv.Itoa(i+1))
		checkName(errs, "wave", name, w.Name.Pos)
		if slices.ContainsFunc(f.Waves, func(w Wave) bool { return w.Name == name }) {
			errs.Add(w.Pos, "two waves are called %q; give one another name", name)
		}
		if f.checkSelector(w, errs) && sizes[i] == 0 {
			errs.Add(w.Pos, "wave %q has no cluster; a cluster is in the first wave whose selector matches all of its labels", name)
		}
		f.Waves = append(f.Waves, Wave{Name: name, Parallel: w.Parallel, MaxFailures: w.MaxFailures.Of(sizes[i]), Soak: w.Soak.Std(), Approval: w.Approval})
	}
	if left != nil && errs.Len() == 0 {
		errs.Add(left[0].Pos, "cluster %q is in no wave (%d in all); give it a label that a wave selects, or add a last wave without a selector", left[0].Name, len(left))
	}
}

func (c Cluster) selectedBy(w schema.Wave) bool {
	for key, values := range w.Selector {
		if label, ok := c.Labels[key]; !ok || !slices.ContainsFunc(values, func(v schema.Text) bool { return v.Value == label }) {
			return false
		}
	}
	return true
}

// checkSelector reports labels that no cluster has: a misspelt one would put clusters into another wave.
func (f *Fleet) checkSelector(w schema.Wave, errs *schema.Diagnostics) (ok bool) {
	before := errs.Len()
	for _, key := range slices.Sorted(maps.Keys(w.Selector)) {
		known := map[string]bool{}
		for _, c := range f.Clusters {
			if label, ok := c.Labels[key]; ok {
				known[label] = true
			}
		}
		for _, v := range w.Selector[key] {
			if !known[v.Value] {
				errs.Add(v.Pos, "no cluster has the label %s: %q%s", key, v.Value, schema.Suggest(v.Value, slices.Sorted(maps.Keys(known))))
			}
		}
	}
	return errs.Len() == before
}

// Digest identifies the clusters, their sites and waves, and the policy. It is the same on every
// machine that has the same document, wherever its files are.
func (f *Fleet) Digest() string {
	sum := sha256.New()
	fmt.Fprintln(sum, f.Name, f.Policy)
	for _, c := range f.Clusters {
		fmt.Fprintln(sum, c.Name, c.Site, c.Wave)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:16])
}
