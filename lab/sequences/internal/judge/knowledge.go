package judge

import (
	"crypto/x509"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// dueWithin is how long before its end a certificate is due, unless a site chooses another time.
const dueWithin = 30 * 24 * time.Hour

// leaves are the files with a certificate that Certbook has to renew. The kubelet renews its client certificate itself.
var leaves = []string{
	pkiDir + "apiserver.crt", pkiDir + "apiserver-kubelet-client.crt", pkiDir + "apiserver-etcd-client.crt", pkiDir + "front-proxy-client.crt",
	pkiDir + "etcd/server.crt", pkiDir + "etcd/peer.crt", pkiDir + "etcd/healthcheck-client.crt",
	configDir + "admin.conf", configDir + "controller-manager.conf", configDir + "scheduler.conf", kubeletDir + "kubelet.crt",
}

// knowledge is what one run directory can know of the cluster. It cannot know what a colleague or a
// restored backup has done since it has last read a master, so its statements are not compared with the files alone.
type knowledge struct {
	// ends has the latest end that each certificate has had since a command of this directory has read or written it.
	// It is the zero time if the file has been missing all that time.
	ends map[place]time.Time
	read map[string]bool // the masters that a command of this directory has read

	problem string // It says which command has reported a problem, unless something may have solved that since.
}

// end returns when the certificate in a file expires, or the zero time if there is none. A bundle of CAs lasts as long
// as the last of them.
func (s *snapshot) end(at place) time.Time {
	text := s.disk[at]
	if slices.Contains(kubeconfigs, at.file) {
		text = embedded(text, "client-certificate-data")
	}
	var last time.Time
	for _, block := range blocks(text) {
		c, err := x509.ParseCertificate(block.Bytes)
		if err == nil && !c.IsCA {
			return c.NotAfter
		}
		if err == nil && c.NotAfter.After(last) {
			last = c.NotAfter
		}
	}
	return last
}

// ends returns the ends of the leaves and the CAs of all masters.
func (s *snapshot) ends() map[place]time.Time {
	files := slices.Clone(leaves)
	for _, authority := range Authorities {
		files = append(files, authority.Trusted)
	}
	ends := map[place]time.Time{}
	for _, master := range s.masters {
		for _, file := range files {
			ends[place{master, file}] = s.end(place{master, file})
		}
	}
	return ends
}

// allowFor notes a state of the files that the run directory may or may not have seen.
func (k *knowledge) allowFor(before, now *snapshot) {
	for at, end := range now.ends() {
		if end.After(k.ends[at]) {
			k.ends[at] = end
		}
	}
	if len(changedFiles(before, now)) > 0 {
		k.problem = ""
	}
}

// learn returns what the run directory of a command knows after that.
func (j *Judge) learn(c Command) *knowledge {
	k := j.known[c.Typed.RunDir]
	ends := j.now.ends()
	if k == nil || c.hasEmptyStatus() {
		k = &knowledge{ends: maps.Clone(ends), read: map[string]bool{}}
		j.known[c.Typed.RunDir] = k
	}
	if c.hasEmptyStatus() {
		return k // A check leaves its result only for a cluster that is in the status.
	}
	for at, end := range ends {
		if c.hasRead(at.master) || !end.Equal(j.before.end(at)) {
			k.ends[at] = end
		}
		k.read[at.master] = k.read[at.master] || c.hasRead(at.master)
	}
	j.noteProblem(k, c)
	return k
}

// noteProblem remembers that a command has reported a problem, and forgets those that it may have solved or disproved.
func (j *Judge) noteProblem(k *knowledge, c Command) {
	mayRepair := func(e Event) bool { return e.Event == "step-intent" && e.Action != "prune-kept" }
	if slices.ContainsFunc(c.Progress, mayRepair) {
		j.ForgetProblems()
	}
	if slices.ContainsFunc(j.now.masters, c.hasRead) {
		k.problem = ""
	}
	if c.hasFoundProblem() {
		k.problem = fmt.Sprintf("a command has ended with %d", c.Exit)
	}
}

// ForgetProblems tells the judge that the problems which commands have reported may be gone, although no file has changed.
func (j *Judge) ForgetProblems() {
	for _, k := range j.known {
		k.problem = ""
	}
}

// first returns the certificate that ends first among those of some masters, or of all if masters is nil.
func (k *knowledge) first(masters []string) (first place, end time.Time) {
	for at, other := range k.ends {
		counts := !other.IsZero() && (masters == nil || slices.Contains(masters, at.master))
		isEarlier := end.IsZero() || other.Before(end) || other.Equal(end) && at.String() < first.String()
		if counts && isEarlier {
			first, end = at, other
		}
	}
	return first, end
}

// finding returns a reason why the cluster needs attention that the run directory has seen, or "".
func (k *knowledge) finding() string {
	var findings []string
	for at, end := range k.ends {
		switch {
		case !k.read[at.master] || !slices.Contains(leaves, at.file):
		case end.IsZero():
			findings = append(findings, fmt.Sprintf("%s was seen to be lost", at))
		case time.Until(end) < dueWithin:
			findings = append(findings, fmt.Sprintf("%s was seen to end on %s", at, end.Format(day)))
		}
	}
	if len(findings) == 0 {
		return k.problem
	}
	return slices.Min(findings)
}

var fineVerdict = regexp.MustCompile(`(?m)^certbook_verdict\S* 0$`)

// falseCalm checks rule 10.
func (k *knowledge) falseCalm(c Command) (violations []string) {
	finding := k.finding()
	if finding == "" {
		return nil
	}
	if strings.Contains(c.Status, "nothing needs attention") {
		violations = append(violations, `rule 10: the status says "nothing needs attention", but `+finding)
	}
	if fineVerdict.MatchString(c.Metrics) && !reportsFailure(c.Metrics) {
		violations = append(violations, "rule 10: the metrics have the verdict fine, but "+finding)
	}
	return violations
}

// falseAlarm checks rule 14.
func (j *Judge) falseAlarm(c Command) []string {
	headline, _, _ := strings.Cut(c.Status, "\n")
	hasFoundNothing := c.IsCheck && c.Exit == 0 && len(c.Checked) == len(j.now.masters)
	switch {
	case strings.Contains(headline, " clusters: "):
		return []string{fmt.Sprintf("rule 14: there is one cluster, but the status says %q", headline)}
	case hasFoundNothing && !c.hasEmptyStatus() && !strings.Contains(headline, "nothing needs attention"):
		return []string{fmt.Sprintf("rule 14: a check of all masters has found nothing, but the status says %q", headline)}
	}
	return nil
}

var failureMetrics = regexp.MustCompile(`(?m)^(certbook_check_success\S* 0|certbook_unfinished_runs\S* [1-9]\d*)$`)

// reportsFailure reports whether the metrics raise an alert about a run, whatever they say about the certificates.
func reportsFailure(metrics string) bool { return failureMetrics.MatchString(metrics) }
