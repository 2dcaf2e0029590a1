package node

import (
	"context"
	"encoding/json"

	"certbook/actions/internal/model/refusal"
	"certbook/actions/kube"
	"certbook/actions/kube/input"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// An alarm makes all members of etcd unhealthy, and stays until a person disarms it. So it ends every wait for etcd.

// The alarms, by their numbers in etcd's API.
const (
	noAlarm = iota
	alarmNoSpace
	alarmCorrupt
)

// EtcdAlarm returns an error that says what to do if etcd has raised an alarm. It returns nil if it has not, if that
// is unknown, and for any other component.
func EtcdAlarm(ctx context.Context, p engine.Probe, layout kube.Layout, m kube.Manifest) error {
	if m.Component != kube.Etcd {
		return nil
	}
	var err error
	switch raisedAlarm(ctx, p, layout, m) {
	case noAlarm:
		return nil
	case alarmNoSpace:
		err = display.Errorf("etcd has raised the alarm NOSPACE: its database is full, and accepts no writes; "+
			"on this host, get the revision with '%s', and repeat that with other words in place of the last two: "+
			"first 'compact REVISION', then 'defrag --cluster --command-timeout=5m', then 'alarm disarm'", etcdctlLine(m, "endpoint", "status"))
	default:
		err = display.Errorf("etcd has raised the alarm CORRUPT: the data of its members differ; "+
			"on this host, '%s' names the member; replace that member or restore a snapshot, neither of which Certbook does", etcdctlLine(m, "alarm", "list"))
	}
	return refusal.Final(err, advice.Manual(display.Message("when the alarm is disarmed, try again")))
}

// raisedAlarm asks the member for its health, and etcdctl if that gives no reason, as before etcd 3.5.
func raisedAlarm(ctx context.Context, p engine.Probe, layout kube.Layout, m kube.Manifest) int {
	url := m.HealthURL()
	if url != "" {
		r, err := p.Get(ctx, url)
		if err != nil || r.Status == 200 {
			return noAlarm
		}
		if why := whyUnhealthy(r.Body); why != "" {
			return map[string]int{"ALARM NOSPACE": alarmNoSpace, "ALARM CORRUPT": alarmCorrupt}[why]
		}
	}
	etcdctl, err := findEtcdctl(ctx, p, layout, m)
	if err != nil {
		// Late versions of 3.4 can leave out one alarm. The second request shows that the member has not just recovered.
		if url != "" && HealthProblem(ctx, p, nil, url+"?exclude=NOSPACE") == "" && HealthProblem(ctx, p, nil, url) != "" {
			return alarmNoSpace
		}
		return noAlarm
	}
	var list struct{ Alarms []struct{ Alarm int } }
	out, err := etcdctl("alarm", "list")
	if err != nil || json.Unmarshal(out, &list) != nil || len(list.Alarms) == 0 {
		return noAlarm
	}
	return list.Alarms[0].Alarm
}

// whyUnhealthy returns the reason in etcd's answer to /health, or "".
func whyUnhealthy(body []byte) string {
	var answer struct{ Reason string }
	_ = json.Unmarshal(body, &answer) // Any other answer has no reason.
	return input.Clip(display.Line(answer.Reason))
}
