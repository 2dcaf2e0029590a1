package view

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/cmd/internal/fleet"
	"certbook/engine/metrics"
	"certbook/engine/notify"
	"certbook/engine/report"
	"certbook/engine/system"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// Metrics writes the result in the text format of Prometheus.
func (d *FleetDocument) Metrics(w io.Writer) error {
	checked := metrics.Family{Name: "certbook_fleet_timestamp_seconds", Help: "When these metrics were written, in Unix time."}
	checked.Set(float64(d.Time.Unix()), "fleet", d.Fleet)
	counts := metrics.Family{Name: "certbook_fleet_clusters", Help: "Clusters in each state."}
	n := make([]int, len(states))
	expiry := metrics.Family{Name: "certbook_fleet_cluster_expiry_timestamp_seconds", Help: "When the first certificate of a cluster expires, as last seen, in Unix time."}
	state := metrics.Family{Name: "certbook_fleet_cluster_state", Help: "1 for the state that a cluster has."}
	attention := metrics.Family{Name: "certbook_fleet_cluster_attention", Help: "1 if a cluster has a problem that a renewal does not fix, such as a CA that ends."}
	for _, c := range d.Clusters {
		n[c.rank()]++
		labels := []string{"fleet", d.Fleet, "cluster_name", c.Name, "wave", c.Wave}
		state.Set(1, append(labels, "state", c.State)...)
		if c.Attention || states[c.rank()].level == minor {
			attention.Set(1, labels...)
		} else {
			attention.Set(0, labels...)
		}
		if !c.Expires.IsZero() {
			expiry.Set(float64(c.Expires.Unix()), labels...)
		}
	}
	for i, s := range states {
		counts.Set(float64(n[i]), "fleet", d.Fleet, "state", s.name)
	}
	phase := metrics.Family{Name: "certbook_fleet_rollout_phase", Help: "1 for the phase of the last rollout."}
	if d.Rollout != nil {
		phase.Set(1, "fleet", d.Fleet, "phase", d.Rollout.Phase)
	}
	return metrics.Write(w, checked, counts, phase, state, attention, expiry, success(d.Fleet, d.Fault == ""))
}

// success returns the metric that says whether the last rollout of a fleet had no fault.
func success(fleet string, hasSucceeded bool) metrics.Family {
	family := metrics.Family{Name: "certbook_fleet_start_success", Help: "Whether the last rollout could begin, and could report its result."}
	family.Set(map[bool]float64{true: 1}[hasSucceeded], "fleet", fleet)
	return family
}

var (
	successLines = lazy.Regexp(`(?m)^(# \w+ )?certbook_fleet_start_success\b.*\n`)
	fleetLabel   = lazy.Regexp(`\{fleet="(.*?)"`)
)

// MarkFailed records a fault in the file of --metrics, and keeps what that says about the clusters. The name of the
// fleet is only used if the file has none yet.
func MarkFailed(file, fleet string) error {
	earlier := earlierMetrics(file)
	if match := fleetLabel().FindStringSubmatch(earlier); match != nil {
		fleet = match[1]
	}
	text := bytes.NewBufferString(successLines().ReplaceAllString(earlier, ""))
	return cmp.Or(metrics.Write(text, success(fleet, false)), replaceMetrics(file, text.Bytes()))
}

// earlierMetrics returns the text of a file of metrics, or "" if it cannot be read.
func earlierMetrics(file string) string {
	if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	text, _ := os.ReadFile(file)
	return string(text)
}

// WriteMetrics replaces the file of --metrics, unless its name is "".
func (d *FleetDocument) WriteMetrics(name string) error {
	var text bytes.Buffer
	return cmp.Or(d.Metrics(&text), replaceMetrics(name, text.Bytes()))
}

// replaceMetrics replaces a file, unless its name is "". It must be a regular file: /dev/stdout would become one.
func replaceMetrics(name string, text []byte) error {
	if name == "" {
		return nil
	}
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return display.Errorf("--metrics: %s is not a regular file; to print the metrics, use -o prometheus", name)
	}
	if err := system.Replace(name, text, 0o644); err != nil { // node_exporter has a user of its own
		return fmt.Errorf("--metrics: %w", err)
	}
	return nil
}

// clusterSeries matches a line of the metrics about one cluster: its metric, fleet, cluster, wave, state and value.
var clusterSeries = lazy.Regexp(`(?m)^certbook_fleet_cluster_(\w+)\{fleet="(.*?)",cluster_name="(.*?)",wave="(.*?)"(?:,state="(.*?)")?\} (-?\d+)$`)

// WithEarlierMetrics returns a copy that also has what a file of metrics says about the other clusters of the fleet.
func (d *FleetDocument) WithEarlierMetrics(file string, all []fleet.Cluster) *FleetDocument {
	earlier := map[string]FleetCluster{}
	for _, match := range clusterSeries().FindAllStringSubmatch(earlierMetrics(file), -1) {
		metric, fleetName, name, wave, state, value := match[1], match[2], match[3], match[4], match[5], match[6]
		c := earlier[name]
		switch {
		case fleetName != d.Fleet:
			continue
		case metric == "state":
			c.Wave, c.State = wave, state
		case metric == "attention":
			c.Attention = value == "1"
		default:
			seconds, _ := strconv.ParseInt(value, 10, 64) // The pattern has matched a number.
			c.Expires = time.Unix(seconds, 0)
		}
		earlier[name] = c
	}
	for _, c := range d.Clusters {
		delete(earlier, c.Name)
	}

	both := *d
	both.Clusters = slices.Clone(d.Clusters)
	for _, cluster := range all {
		if c := earlier[cluster.Name]; c.State != "" {
			c.Name = cluster.Name
			both.Clusters = append(both.Clusters, c)
		}
	}
	return &both
}

// FailInLastDays makes the clusters urgent that a timer leaves in their last days, whatever has kept it from renewing them.
func (d *FleetDocument) FailInLastDays() {
	for i := range d.Clusters {
		c := &d.Clusters[i]
		if !c.LastDays || c.level() >= failed {
			continue
		}
		isDue := c.State == string(fleet.Due) || c.State == Unapproved
		expiresFirstInHalt := isDue && d.phase() == fleet.Halted && d.Rollout.FirstLeft == c.Name
		c.State, c.Urgent = string(fleet.Urgent), true
		c.Reason = strings.TrimSpace(display.Message("certificates in use have less than %s left", display.Duration(kube.LastDays)) + "\n" + c.Reason)
		if c.Next == nil && (c.Alone == nil || expiresFirstInHalt) {
			c.Next = []string{c.separateRenewal()}
		}
	}
}

// Message returns the one message about a rollout, or nil if there is nothing to say. changed counts the
// clusters that were changed since the last one.
func (d *FleetDocument) Message(id string, changed int) *notify.Message {
	m := notify.Message{APIVersion: d.APIVersion, ID: id, Time: d.Time, Severity: "info", Name: d.Fleet, Title: d.title(display.English)}
	has := func(l level) bool {
		return slices.ContainsFunc(d.Clusters, func(c FleetCluster) bool { return c.level() == l })
	}
	isInLastDays := func(c FleetCluster) bool { return c.LastDays && c.level() == urgent }
	if has(failed) || has(broken) || slices.ContainsFunc(d.Clusters, isInLastDays) || d.phase() == fleet.Halted {
		m.About, m.Severity = append(m.About, notify.Failed), "critical"
	}
	if changed > 0 {
		m.About = append(m.About, notify.Renewed)
	}
	if has(pending) || has(urgent) {
		m.About = append(m.About, notify.Due)
	}
	if has(minor) || d.Fault != "" {
		m.About = append(m.About, notify.Findings)
	}
	switch {
	case m.About == nil:
		return nil
	case has(urgent):
		m.Severity = "critical"
	case m.Severity == "info" && (d.worst() > good || d.Fault != ""):
		m.Severity = "warning"
	}
	var text strings.Builder
	_ = d.Text(&text, report.Style{}, false) // it writes to memory
	_, rest, _ := strings.Cut(text.String(), "\n")
	first := strings.Join(d.conclusion(display.English), "\n") // a chat may cut the end off
	m.Text = strings.TrimSpace(m.Title + "\n" + first + "\n" + strings.Replace(rest, first+"\n", "", 1))
	worst := *d
	worst.Clusters = d.worstFirst()[:min(len(d.Clusters), 50)]
	m.Cluster = worst
	return &m
}

// Problems identifies the clusters that are not well, and their states.
func (d *FleetDocument) Problems() string {
	sum := sha256.New()
	for _, c := range d.Clusters {
		if c.level() > good {
			fmt.Fprintln(sum, c.Name, c.State, c.Attention, c.Urgent)
		}
	}
	fmt.Fprint(sum, d.Fault != "")
	return fmt.Sprintf("%x", sum.Sum(nil))
}
