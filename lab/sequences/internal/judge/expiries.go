package judge

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// day is the format of a date in Certbook's English.
const day = "2 Jan 2006"

const date = `(\d{1,2} [A-Z][a-z]{2} \d{4})`

// These match the statements about the first expiry and the next renewal. A date that is followed by
// "or earlier" promises nothing.
var (
	dueInSummary   = regexp.MustCompile(`renewal is due on ` + date + `(.*)`)
	expiryInCheck  = regexp.MustCompile(`the first expires in [^(\n]*\(` + date + `(.*)`)
	expiryInStatus = regexp.MustCompile(`first expiry +in [^(\n]*\(` + date + `(.*)`)
	dueInStatus    = regexp.MustCompile(`renew again +from ` + date + `(.*)`)
	validUntil     = regexp.MustCompile(`valid until ` + date + `(.*)`)
	copiesExpire   = regexp.MustCompile(`admin\.conf (?:expired?|start(?:ed)? expiring) on ` + date + `(.*)`)

	endInMetrics = regexp.MustCompile(`(?m)^x509_cert_not_after\{host="([^"]*)".*filepath="/([^"]*)".* (\d+)$`)
	dueInMetrics = regexp.MustCompile(`(?m)^certbook_next_renewal_timestamp_seconds\S* (\d+)$`)
	unreadMaster = regexp.MustCompile(`(?m)^(certbook_unchecked_masters\S* [1-9]\d*|certbook_host_checked\S* 0)$`)
)

// datesAfter returns the statements in a text whose date is later than a time.
func datesAfter(limit time.Time, statement *regexp.Regexp, text string) (late []string) {
	for _, match := range statement.FindAllStringSubmatch(text, -1) {
		stated, err := time.Parse(day, match[1])
		if (err != nil || stated.After(limit)) && !strings.Contains(match[2], "or earlier") {
			late = append(late, oneLine(match[0]))
		}
	}
	return late
}

// timeOf returns the time in the value of a metric.
func timeOf(digits string) time.Time {
	seconds, _ := strconv.ParseInt(digits, 10, 64) // The patterns match only numbers.
	return time.Unix(seconds, 0).UTC()
}

// lateExpiries checks rule 9 for the statements about the whole cluster.
func (k *knowledge) lateExpiries(c Command) (violations []string) {
	object := func(speaker string, statements []string, at place) {
		for _, statement := range statements {
			violations = append(violations, fmt.Sprintf("rule 9: %s says %q, but %s ends on %s", speaker, statement, at, k.ends[at].Format(day)))
		}
	}
	first, end := k.first(nil)
	due := end.Add(-dueWithin)
	object("the summary", datesAfter(due, dueInSummary, c.Text), first)
	object("the status", datesAfter(end, expiryInStatus, c.Status), first)
	object("the status", datesAfter(due, dueInStatus, c.Status), first)
	if firstChecked, end := k.first(c.Checked); !end.IsZero() {
		object("the check", datesAfter(end, expiryInCheck, c.Text), firstChecked)
	}

	admitsGaps := unreadMaster.MatchString(c.Metrics)
	if match := dueInMetrics.FindStringSubmatch(c.Metrics); match != nil && timeOf(match[1]).After(due) && !admitsGaps {
		object("certbook_next_renewal_timestamp_seconds", []string{timeOf(match[1]).Format(day)}, first)
	}
	stated := endsIn(c.Metrics)
	hasFirst := false
	for at, statedEnd := range stated {
		if !k.ends[at].IsZero() && statedEnd.After(k.ends[at]) {
			object("x509_cert_not_after", []string{statedEnd.Format(day)}, at)
		}
		hasFirst = hasFirst || !statedEnd.After(end)
	}
	if len(stated) > 0 && !hasFirst && !admitsGaps {
		violations = append(violations, fmt.Sprintf("rule 9: the metrics do not show that %s ends on %s", first, end.Format(day)))
	}
	return violations
}

// endsIn returns the first end that metrics state for each file. A kubeconfig has those of its CAs too.
func endsIn(metrics string) map[place]time.Time {
	ends := map[place]time.Time{}
	for _, sample := range endInMetrics.FindAllStringSubmatch(metrics, -1) {
		at, end := place{sample[1], sample[2]}, timeOf(sample[3])
		if other, exists := ends[at]; !exists || end.Before(other) {
			ends[at] = end
		}
	}
	return ends
}

// lateRenewals checks rule 9 for what a summary says about the certificates that were issued, and about the copies of
// the old ones. That of a resumed run includes the work of earlier attempts, so only a run with a plan is judged.
func (j *Judge) lateRenewals(c Command) (violations []string) {
	var last, lastCopy time.Time
	for _, at := range changedOnDisk(j.before, j.now) {
		if end := j.before.end(at); end.After(lastCopy) && strings.HasSuffix(at.file, "admin.conf") {
			lastCopy = end
		}
		if end := j.now.end(at); end.After(last) && !isKept(at.file) {
			last = end
		}
	}
	if c.Plan == nil || last.IsZero() {
		return nil
	}
	for _, statement := range datesAfter(last, validUntil, c.Text) {
		violations = append(violations, fmt.Sprintf("rule 9: the summary says %q, but the new certificates end by %s", statement, last.Format(day)))
	}
	for _, statement := range datesAfter(cmp.Or(lastCopy, last), copiesExpire, c.Text) {
		violations = append(violations, fmt.Sprintf("rule 9: the summary says %q, but the old certificates end by %s", statement, lastCopy.Format(day)))
	}
	return violations
}
