package gate

import (
	"context"
	"maps"
	"slices"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// The gate is tried for minutes, because the master before this one may still be starting. A master that is down
// because of its certificates does not come back by itself, so the gate gives up at once in that case.

// otherHosts is implemented by the Probe that the engine gives to an action.
type otherHosts interface {
	OtherHosts(ctx context.Context, wanted func(groups []string, active bool) bool) map[string]engine.Probe
}

// othersDownError says that other masters must be repaired before this one can be spared.
type othersDownError struct{ error }

// Permanent tells the engine not to retry the step.
func (othersDownError) Permanent() bool { return true }

func errOthersDown(problems string, masters []string) error {
	return othersDownError{display.Errorf("%s; the certificates of %s keep etcd or the API server down there, so waiting does not help; "+
		"'certbook check' shows what repairs them", problems, display.Names(masters, 0))}
}

// othersDown returns the other masters whose certificates explain the problems with etcd's members or with the API servers.
func othersDown(ctx context.Context, p engine.Probe, members, servers gate) (down []string) {
	run, ok := p.(otherHosts)
	if !ok {
		return nil
	}
	masters := run.OtherHosts(ctx, func(groups []string, _ bool) bool { return slices.Contains(groups, "masters") })
	for _, name := range slices.Sorted(maps.Keys(masters)) {
		layout, now, err := node.SurveyNow(ctx, masters[name])
		if err != nil {
			continue // A master that cannot be read may be starting.
		}
		verdicts := judgeHost(ctx, masters[name], layout, now)
		api, _ := layout.Pods.Component(kube.APIServer)
		isMissed := slices.ContainsFunc(servers.missed, func(address string) bool { return isOwnServer(api, address) })
		explainsEtcd := len(members.problems) > 0 && verdicts.TakeDown(kube.Etcd)
		explainsAPI := isMissed && verdicts.TakeDown(kube.APIServer, kube.Etcd)
		if explainsEtcd || explainsAPI {
			down = append(down, name)
		}
	}
	return down
}
