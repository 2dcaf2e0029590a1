package renew

import (
	"context"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// Judged is a replaced certificate, with the result of checking it.
type Judged struct {
	Name     string
	change   engine.Change
	findings []kube.Finding
	left     time.Duration // until it expires
}

// JudgeAll checks the certificates on disk against the previous ones. want describes the
// expected result, for messages.
func JudgeAll(ctx context.Context, p engine.Probe, before []kube.Found, want string) ([]Judged, error) {
	var targets []target
	for _, f := range before {
		targets = append(targets, target{Found: f, want: f.Leaf()})
	}
	return judgeAll(ctx, p, targets, want)
}

func judgeAll(ctx context.Context, p engine.Probe, before []target, want string) ([]Judged, error) {
	var keys []string
	for _, b := range before {
		keys = append(keys, b.KeyPath)
	}
	var layout kube.Layout
	var now time.Time
	var public map[string][]byte
	err := node.Parallel(
		func() (err error) { layout, now, err = node.SurveyNow(ctx, p); return err },
		func() (err error) { public, err = p.PublicKeys(ctx, keys...); return err },
	)
	if err != nil {
		return nil, err
	}
	found := kube.Inventory(layout, nil)
	var list []Judged
	for _, b := range before {
		after := kube.Find(found, b.Name)
		request := b.expected()
		request.CAs = kube.ChainOf(found, b.CA)
		j := Judged{Name: b.Name, findings: request.Judge(after.Leaf(), public[b.KeyPath], now)}
		j.change = engine.Change{Subject: b.Name, Path: b.Path, Before: b.Evidence(), After: after.Evidence(), From: b.Expiry(), To: after.Expiry()}
		_, end := after.Validity()
		j.left = end.Sub(now)
		if kube.HasFatal(j.findings) {
			j.change.From, j.change.To = kube.Explain(j.findings), want
		}
		list = append(list, j)
	}
	return list, nil
}

// SortOut adds certificates to a result, as done or as still to be changed, and returns
// those that are done.
func SortOut(list []Judged, res *engine.Result) []Judged {
	var good []Judged
	var texts []string
	byWarning := map[string][]string{} // certificates by warning
	for _, j := range list {
		if kube.HasFatal(j.findings) {
			res.Changes = append(res.Changes, j.change)
			continue
		}
		res.Done = append(res.Done, j.change)
		good = append(good, j)
		for _, f := range j.findings {
			text := f.String()
			if byWarning[text] == nil {
				texts = append(texts, text)
			}
			byWarning[text] = append(byWarning[text], j.Name)
		}
	}
	for _, text := range texts {
		res.Warnings = append(res.Warnings, strings.Join(byWarning[text], ", ")+": "+text)
	}
	return good
}
