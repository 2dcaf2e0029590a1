package report_test

import (
	"bytes"
	"testing"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

func TestSummaryHasEachWarningOnce(t *testing.T) {
	rep := renewed(3)
	rep.Warnings = []string{"site.yaml is odd"}
	for _, host := range []string{"m1", "m3"} {
		rep.Steps[host][0].Warnings = []string{"a name is missing"}
		rep.Steps[host][2].Warnings = []string{"a name is missing"}
	}
	var out bytes.Buffer
	report.Result(&out, rep, report.Style{})
	require.Contains(t, out.String(), "\nWarnings:\n  m1, m2, m3: site.yaml is odd\n  m1, m3: a name is missing\n")
	require.Equal(t, []string{"m1, m2, m3: site.yaml is odd", "m1, m3: a name is missing"}, report.NewDocument(rep).Warnings)
}

func TestSummaryNamesWhatIsGoneAfterARollback(t *testing.T) {
	rep := renewed(1)
	rep.Steps["m1"][1].Status, rep.Steps["m1"][1].Removed = engine.StatusReverted, []string{"/backups/old"}
	var out bytes.Buffer
	report.Result(&out, rep, report.Style{})
	require.Regexp(t, `(?m)^  removed +/backups/old$`, out.String())
}

func TestPlanNamesAllPlacesOfFiles(t *testing.T) {
	pair := engine.Change{Subject: "site", Path: "/etc/ssl/certs/site.crt", Also: []string{"/etc/ssl/private/site.key"}}
	rep := &engine.Report{
		Order: []string{"m1"}, Hosts: map[string]*engine.HostReport{"m1": {}}, Plays: []engine.PlayReport{{Name: "p"}},
		Steps: map[string][]*engine.StepReport{"m1": {
			{Play: "p", ID: "backup", Verb: "back up", Status: engine.StatusPending, SavesIn: "/backups", Removed: []string{"/backups/old"}},
			{Play: "p", ID: "renew", Verb: "renew", Status: engine.StatusPlanned, SavesIn: engine.ReplacedDir, Changes: []engine.Change{pair}},
		}},
	}
	for _, isVerbose := range []bool{false, true} {
		var out bytes.Buffer
		report.Plan(&out, rep, report.Style{Verbose: isVerbose})
		require.Contains(t, out.String(), "Files change in /backups, /etc/ssl/certs, /etc/ssl/private, /var/lib/certbook.\n")
		require.Regexp(t, `remove +/backups/old|/backups/old: removed`, out.String())
	}
	host := report.NewDocument(rep).Hosts[0]
	require.Equal(t, []string{"/backups", "/etc/ssl/certs", "/etc/ssl/private", "/var/lib/certbook"}, host.Directories)
	require.Equal(t, []string{"/backups/old"}, host.Steps[0].Removed)
}
