package evidence

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"certbook/schema/display"
)

// markdown writes a page for a ticket. It has a line for each host, and not for each certificate.
func markdown(w io.Writer, v view) error {
	var out bytes.Buffer
	line := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	line("# %s\n\n**%s**", display.Markdown(v.Title), v.Verdict)
	if v.Lead != "" {
		line("\n%s", display.Markdown(v.Lead))
	}
	line("")
	for _, f := range v.Facts {
		line("- %s: %s", f.Label, display.Markdown(f.Text))
	}
	if v.Log != nil {
		line("- Last hash of the log, which has %d lines: `%s`", v.Log.Lines, v.Log.Head)
	}
	if v.Failures != "" || len(v.Problems)+len(v.LeftOut)+len(v.Warnings) > 0 {
		line("\n## Needs attention\n")
	}
	for failure := range strings.Lines(v.Failures) {
		line("- %s", display.Markdown(failure))
	}
	for _, n := range slices.Concat(v.Problems, v.LeftOut, v.Warnings) {
		line("- %s: %s", display.Markdown(display.Names(n.Hosts, 8)), display.Markdown(n.What))
		if n.Cure != "" {
			line("  - %s", display.Markdown(n.Cure))
		}
	}
	if len(v.Deeds) > 0 {
		line("\n## %s\n", v.Done)
	}
	for _, d := range v.Deeds {
		line("- %s %s", d.Label, display.Markdown(d.Text))
	}
	if len(v.Replaced) > 0 {
		line("\n## Old certificates of administrators\n\nWhoever still uses a copy appears like this in the logs of the API server.\n")
	}
	for _, old := range v.Replaced {
		line("- %s of %s, until %s: %s, %s", old.Name, display.Markdown(old.Host), old.NotAfter.UTC().Format(date+", 15:04 UTC"), old.Serial, display.Markdown(old.CredentialID))
	}
	if len(v.Printed) > 0 {
		line("\n## Printed by steps")
	}
	for _, p := range v.Printed { // No text can end a block that is indented.
		line("\n%s:\n\n    %s", display.Markdown(p.Label), strings.ReplaceAll(p.Text, "\n", "\n    "))
	}
	if len(v.PastWarnings) > 0 {
		line("\n## Warnings during the run\n")
	}
	for _, n := range v.PastWarnings {
		line("- %s: %s", display.Markdown(display.Names(n.Hosts, 8)), display.Markdown(n.What))
	}
	if len(v.Certificates) > 0 {
		line("\n## Certificates\n\n| Master | Certificates | Replaced | First expiry (UTC) |\n|---|---|---|---|")
	}
	for _, host := range v.Hosts {
		all, replaced, first := 0, 0, time.Time{}
		for _, c := range v.Certificates {
			if c.Host != host || !c.counts() {
				continue
			}
			if all++; c.Renewed {
				replaced++
			}
			if first.IsZero() || c.Ends.Before(first) {
				first = c.Ends
			}
		}
		if all > 0 {
			line("| %s | %d | %d | %s |", strings.ReplaceAll(display.Markdown(host), "|", `\|`), all, replaced, first.Format(date+", 15:04"))
		}
	}
	_, err := w.Write(out.Bytes())
	return err
}
