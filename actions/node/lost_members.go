package node

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/hostio/startup"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// plainWord matches words without special characters for a shell, except the brackets of an
// IPv6 address, which must be quoted.
var plainWord = regexp.MustCompile(`^[\w./:=,@%+\[\]-]+$`)

// LostMembers reports etcd members that do not respond, were removed, or cannot vote. pods
// is the response for EtcdPodsPath. An alarm makes all members unhealthy, so it is reported in their place.
func LostMembers(ctx context.Context, p engine.Probe, layout kube.Layout, pods []byte) []engine.Finding {
	m, ok := layout.Pods.Component(kube.Etcd)
	if !ok {
		return nil
	}
	members, err := EtcdMembers(ctx, p, layout, m)
	if err != nil {
		return nil // health-gate and wait-ready report an unhealthy etcd
	}
	etcdctl := func(verb string, one kube.EtcdMember) string { return etcdctlLine(m, "member", verb, one.ID) }
	healthy, voters := 0, 0
	for _, one := range members {
		if alarm := alarmIn(one.Problem); alarm != noAlarm {
			return []engine.Finding{describeAlarm(ctx, p, layout, m, alarm)}
		}
		if !one.Learner {
			voters++
		}
		if !one.Learner && one.Healthy {
			healthy++
		}
	}
	var list []engine.Finding
	for _, one := range members {
		switch {
		case one.Learner:
			list = append(list, engine.Finding{
				What: display.Message("the etcd member %s is a learner: it cannot vote, and does not help if another member is lost", one),
				Cure: display.Message("once it has caught up: '%s'; if it no longer exists: '%s'", etcdctl("promote", one), etcdctl("remove", one)),
			})
		case !one.Healthy:
			list = append(list, engine.Finding{
				What: display.Message("the etcd member %s does not respond: %d of %d members are healthy, and the quorum is %d", one, healthy, voters, voters/2+1),
				Cure: display.Message("start its host and run 'certbook run renew --limit HOST'; if it no longer exists, remove it, because until then it counts for the quorum: '%s'", etcdctl("remove", one)),
			})
		}
	}
	for _, node := range kube.NonMembers(pods, members) {
		list = append(list, engine.Finding{
			What: display.Message("the etcd on node %s is no longer a member of this cluster; renewing its certificates does not help", node),
			Cure: display.Message("rejoin it: on another master, run 'kubeadm init phase upload-certs --upload-certs' and 'kubeadm token create --print-join-command'; on the node, run 'kubeadm reset', then the printed command with --control-plane and --certificate-key"),
		})
	}
	return list
}

// etcdctlLine returns the command with which a person runs etcdctl on the host of a member.
func etcdctlLine(m kube.Manifest, words ...string) string {
	isOnlyForCertbook := func(flag string) bool { return flag == "--write-out=json" || strings.Contains(flag, "-timeout=") }
	argv := append(slices.DeleteFunc(m.EtcdctlArgv(m.ClientURL()), isOnlyForCertbook), words...)
	if m.Unit == "" {
		argv = append([]string{"kubectl", "--kubeconfig", kubeapi.AdminConf, "-n", "kube-system", "exec", "etcd-" + m.Args.Value("name"), "--"}, argv...)
	}
	if slices.ContainsFunc(argv, func(word string) bool { return !plainWord.MatchString(word) }) { // a malicious manifest could make users run something else
		return "ETCDCTL_API=3 etcdctl " + strings.Join(words, " ")
	}
	return strings.ReplaceAll(engine.Command{Argv: argv}.Line(), "'", `"`) // the command is in single quotes
}

// LostQuorum adds to an error of etcd that it has no quorum, if so, and how to fix that.
func LostQuorum(ctx context.Context, p engine.Probe, m kube.Manifest, err error) error {
	if err == nil || startup.IsBlocked(err) || m.Component != kube.Etcd || m.MetricsURL() == "" {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), quorumTimeout)
	defer cancel()
	r, getErr := p.Get(ctx, m.MetricsURL())
	if getErr != nil || r.Status != 200 {
		return err
	}
	q := kube.ParseQuorum(r.Body)
	all := max(q.Members, len(m.EtcdMembers())) // etcd before 3.6 does not report the number of members
	if q.HasLeader || q.Connected+1 >= all/2+1 {
		return err
	}
	return display.Errorf("%w; etcd has no quorum: this member is connected to %d of the %d others. Start the others and run 'certbook run recover' again. "+
		"If they no longer exist, restore a snapshot ('etcdutl snapshot restore') or start this member with --force-new-cluster; Certbook does neither", err, q.Connected, all-1)
}

// quorumTimeout is the timeout for the last check of an unhealthy member.
const quorumTimeout = 5 * time.Second
