package view

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/engine/report"
	"certbook/schema/display"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var now = time.Date(2026, 11, 27, 9, 0, 0, 0, time.UTC)

// scene returns a halted rollout on n clusters, which have these states in turn, each for a reason of its own.
func scene(n int, states ...string) *FleetDocument {
	d := &FleetDocument{APIVersion: "certbook/v1", Fleet: "stores", Command: Run, Time: now, Waves: []FleetWave{{Name: "canary"}, {Name: "rest"}}, Rollout: &FleetRollout{
		Playbook: "renew", Phase: "halted", Wave: "rest", FirstLeft: "store-0", Expires: now.Add(72 * time.Hour), Command: "certbook fleet run /etc/certbook/stores.yaml --yes",
	}}
	for i := range n {
		c := FleetCluster{Name: fmt.Sprint("store-", i), State: states[i%len(states)], Wave: "rest", Expires: now.AddDate(0, 0, 3+i*37%420), Inventory: fmt.Sprintf("/etc/certbook/%d.yaml", i)}
		if i == 1 {
			c.Wave = "canary"
		}
		if c.level() >= minor {
			c.Reason = fmt.Sprintf("m1: cannot connect to 10.0.%d.1: %s", i, strings.Repeat("no route to host\n", 1+i%40))
		}
		d.Clusters = append(d.Clusters, c)
	}
	return d
}

func scenes() map[string]*FleetDocument {
	hostile := scene(3, "urgent", "failed", "unknown")
	hostile.Clusters[0].Name, hostile.Clusters[0].Expires = "<script>alert(1)</script>", now.AddDate(0, -2, 0)
	hostile.Clusters[1].Reason, hostile.Clusters[2].Expires = "\x1b[2J<img src=x onerror=alert(1)>"+strings.Repeat("w", 400), time.Time{}
	return map[string]*FleetDocument{
		"fleet-3": scene(3, "failed", "changed", "due"), "fleet-10": scene(10, "offline"), "fleet-hostile": hostile,
		"fleet-3000": scene(3000, "due", "changed", "not-due", "not-due", "offline", "failed", "manual", "postponed"),
	}
}

func TestResultFitsAScreen(t *testing.T) {
	for name, d := range scenes() {
		for _, language := range []display.Language{display.English, display.Korean} {
			var text, all strings.Builder
			style := report.Style{Width: 80, Language: language}
			require.NoError(t, d.Text(&text, style, false))
			assert.LessOrEqual(t, rows(text.String(), style), 24, "%s:\n%s", name, &text)
			assert.Contains(t, text.String(), "certbook fleet run /etc/certbook/stores.yaml --yes\n")
			assert.NotContains(t, text.String(), "\x1b")
			require.NoError(t, d.Text(&all, style, true))
			assert.Contains(t, all.String(), "\n"+d.Clusters[len(d.Clusters)-1].Name+" ")
		}
	}
}

func TestMessageBeginsWithWhatIsAtStake(t *testing.T) {
	m := scenes()["fleet-3000"].Message("id", 1)
	assert.Equal(t, []string{"failed", "renewed", "due"}, m.About)
	assert.Regexp(t, `^stores: 3000 clusters: 375 manual, .*\nThe rollout of renew has halted.*\nOf the clusters that are left, store-0 expires first: in 3 days`, m.Text)
	assert.Less(t, len(m.Text), 4000)
	fine := scene(3, "not-due")
	fine.Rollout.Phase = "complete"
	assert.Nil(t, fine.Message("id", 0))
}

func TestCheckAfterAHalt(t *testing.T) {
	check := func(canary string) (text string, code int) {
		status, d := scene(2, "due"), scene(2, "fine", canary)
		status.Rollout.Unproven = []string{"store-1"}
		d.Command = Check
		d.ShowRollout(status)
		var out strings.Builder
		require.NoError(t, d.Text(&out, report.Style{}, false))
		assert.NotContains(t, out.String(), "expires first")
		return out.String(), d.ExitCode()
	}
	text, code := check("fine")
	assert.Contains(t, text, "healthy again: store-1.")
	assert.NotContains(t, text, "certbook fleet run")
	assert.Zero(t, code)

	text, code = check("attention")
	assert.Contains(t, text, "has halted")
	assert.Equal(t, 3, code)
}

func TestChartHasEveryClusterOnce(t *testing.T) {
	for name, d := range scenes() {
		chart := d.expiryChart()
		n := len(chart.Unknown)
		for _, column := range chart.Columns {
			for _, cluster := range column.Clusters {
				want := cluster.Expires.Format("Jan")
				if cluster.Expires.Before(now) {
					want = "Past"
				} else if !cluster.Expires.Before(time.Date(2027, 12, 1, 0, 0, 0, 0, time.UTC)) {
					want = "Later"
				}
				require.Equal(t, want, column.Title)
				n++
			}
		}
		assert.Len(t, d.Clusters, n, name)
	}
}

// TestPages saves the pages in $PAGES, for 'make report-test'.
func TestPages(t *testing.T) {
	for name, d := range scenes() {
		var page strings.Builder
		require.NoError(t, d.HTML(&page))
		assert.Contains(t, page.String(), "Jan<small>2027</small>")
		for _, wrong := range []string{"<script>alert", "<img", "ZgotmplZ", "href=", "style="} {
			assert.NotContains(t, page.String(), wrong, name)
		}
		if dir := os.Getenv("PAGES"); dir != "" {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name+".html"), []byte(page.String()), 0o600))
		}
	}
}
