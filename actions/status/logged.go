package status

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/audit"
	"certbook/engine/history"
)

// renewal is a certificate that a step has replaced.
type renewal struct {
	host, step string
	engine.Change
}

func (r renewal) undone() renewal {
	r.Before, r.After = r.After, r.Before
	return r
}

// addLogged gives a cluster of which nothing was stored, as by the first release, the certificates that
// its runs have replaced. Their logs have no others.
func (c *Cluster) addLogged(runs history.Runs) {
	byRun, byHost := map[string][]renewal{}, map[string]map[string]certs.Certificate{}
	for _, r := range runs {
		if in := r.Origin.Invocation; in == nil || keyOf(in) != c.key() {
			continue
		}
		byRun[r.ID] = renewals(r, byRun[r.Origin.Undoes])
		for _, one := range byRun[r.ID] {
			if byHost[one.host] == nil {
				byHost[one.host] = map[string]certs.Certificate{}
			}
			byHost[one.host][one.Subject] = one.certificate(c.Checked)
		}
	}
	for _, host := range slices.Sorted(maps.Keys(byHost)) {
		found := &certs.Expiry{DaysLeft: math.MaxInt}
		for _, name := range slices.Sorted(maps.Keys(byHost[host])) {
			cert := byHost[host][name]
			found.Certificates, found.DaysLeft = append(found.Certificates, cert), min(found.DaysLeft, cert.DaysLeft)
		}
		c.Hosts, c.FromLogs = append(c.Hosts, overview.HostCheck{Host: c.hostName(host), Expiry: found}), true
	}
}

// renewals returns what a run has done to certificates. undone is that of the run which it rolls back. A
// rollback that did not finish counts, as the older certificates expire first.
func renewals(r *history.Run, undone []renewal) (list []renewal) {
	if !r.HasReplaced() {
		return nil
	}
	_ = audit.Read(r.Log, func(record audit.Record) error { // it was verified, but may be cut off
		switch e := record.Event; {
		case e.Kind == engine.StepIntent && e.Action == "undo-run":
			for _, one := range slices.Backward(undone) {
				if one.step = e.Step; one.host == e.Host {
					list = append(list, one.undone())
				}
			}
		case e.Kind == engine.StepChanged:
			for _, change := range e.Done {
				if change.After["not_after"] != "" {
					list = append(list, renewal{e.Host, e.Step, change})
				}
			}
		case e.Kind == engine.StepReverted:
			for _, one := range slices.Backward(list) {
				if one.host == e.Host && one.step == e.Step {
					list = append(list, one.undone())
				}
			}
		}
		return nil
	})
	return list
}

// certificate returns the new certificate, with its state at a time.
func (r renewal) certificate(at time.Time) certs.Certificate {
	c := certs.Certificate{Name: r.Subject, Path: r.Path, State: string(kube.Missing),
		NotAfter: r.After["not_after"], Serial: r.After["serial"], SHA256: r.After["sha256"], Subject: r.After["subject"]}
	if strings.Contains(c.Subject, "CN=system:node:") {
		c.RenewedBy = kube.ByKubelet
	}
	end, err := time.Parse(time.RFC3339, c.NotAfter)
	if err != nil {
		return c
	}
	c.State, c.DaysLeft = string(kube.OK), int(math.Floor(end.Sub(at).Hours()/24))
	if end.Before(at) && c.RenewedBy == "" {
		c.State = string(kube.Expired)
	}
	return c
}
