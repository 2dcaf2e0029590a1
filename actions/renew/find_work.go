package renew

import (
	"context"
	"slices"
	"time"

	"certbook/actions/internal/hostio/signer"
	"certbook/actions/internal/model/pki"
	"certbook/actions/internal/steps/othercerts"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/actions/restart"
	"certbook/engine"
	"certbook/schema"
)

// findWork says what a renewal would do on a host.
type findWork struct {
	Before        schema.Duration `yaml:"before" default:"30d" doc:"as for renew-certs"`
	Force         bool            `yaml:"force" doc:"as for renew-certs"`
	Names         []string        `yaml:"names" examples:"[[apiserver, front-proxy-client]]" doc:"only these certificates, and none of the kubelet; all if not set, or [all]"`
	Missing       string          `yaml:"missing" default:"generate" enum:"fail|skip|generate" doc:"as for renew-certs"`
	Validity      schema.Duration `yaml:"validity" examples:"[1825d]" doc:"as for renew-certs"`
	Signer        string          `yaml:"signer" default:"kubeadm" enum:"kubeadm|certbook" doc:"as for renew-certs"`
	AddSANs       []string        `yaml:"add_sans" examples:"[[api.example]]" doc:"as for renew-certs"`
	RemoveSANs    []string        `yaml:"remove_sans" examples:"[[old.example]]" doc:"as for renew-certs"`
	KubeletBefore schema.Duration `yaml:"kubelet_before" default:"15d" doc:"the kubelet's client certificate is due if it expires within this time"`
	KubeletServer bool            `yaml:"kubelet_server" default:"true" doc:"whether the kubelet's serving certificate is renewed"`
	Restart       string          `yaml:"restart" default:"auto" doc:"the method of restart-container"`
	RestartAll    bool            `yaml:"restart_all" doc:"all of restart-container"`

	Others othercerts.Others `yaml:"others" doc:"as for check-expiry"`

	workspace engine.Workspace
	warnings  []string
}

// work is what findWork finds.
type work struct {
	WillChange   bool     `expr:"will_change" doc:"whether a certificate, key or kubeconfig will be replaced, or a process restarted, for whatever reason" json:"will_change"`
	NeedsBackup  bool     `expr:"needs_backup" doc:"whether a readable certificate of the control plane, or kubelet.conf, will be replaced" json:"needs_backup"`
	NeedsRenewal bool     `expr:"needs_renewal" doc:"whether renew-certs has something to renew, or to refuse" json:"needs_renewal"`
	External     []string `expr:"external" doc:"certificates that are due and must be signed elsewhere" json:"external"`
	CannotWait   bool     `expr:"cannot_wait" doc:"whether what can be renewed here is damaged or ends before those, none of which has stopped a component" json:"cannot_wait"`
	Damaged      bool     `expr:"damaged" doc:"whether a component needs a certificate that is missing, damaged or not accepted" json:"damaged"`

	Summary pki.Work `expr:"summary" doc:"for compare-masters" json:"summary,omitzero"`
}

// FindWorkSpec describes the action find-work.
func FindWorkSpec() engine.Spec {
	return engine.Spec{
		New:     func(w engine.Workspace) engine.Action { return &findWork{workspace: w} },
		Outputs: work{},
		Logged:  true,
		Summary: "find out whether a renewal will change this master",
		Doc: `Asks the actions of a renewal what they would do with these arguments, and changes
nothing. Its outputs are for the conditions of other steps, such as a backup, a drain
or an approval. If it cannot find out whether a process must restart, will_change is
true. Copies of admin.conf in home directories do not count.

In the shipped playbooks this is the step this_master. It gets their variables, but
does not see arguments that an overlay gives to later steps.`,
		Example: `- id: this_master
  action: find-work
- id: ask
  action: confirm
  when: steps.this_master.will_change
  with: {message: "change ${host.name}?"}`,
	}
}

// Check implements engine.Action.
func (a *findWork) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	layout, now, err := node.SurveyNow(ctx, p)
	if err != nil {
		return engine.Result{}, err
	}
	out, err := a.certificates(ctx, p, layout, now)
	if err != nil {
		return engine.Result{}, err
	}
	changes := func(action engine.Action) bool {
		res, err := action.Check(ctx, p) // the step itself reports an error
		return err != nil || len(res.Changes) > 0
	}
	all := kube.Among(a.Names, "all") && !layout.EtcdOnly
	out.NeedsBackup = out.NeedsBackup || len(out.External) > 0 || all && changes(&GenKubeconfig{Name: kubelet, Before: a.KubeletBefore, Rotate: true, Signer: a.Signer})
	containers := restart.RestartContainerSpec().New(a.workspace).(*restart.RestartContainer)
	containers.Components, containers.Method, containers.All, containers.MemoryBefore = kube.Components(), a.Restart, a.RestartAll, a.Before
	containers.Others = !layout.EtcdOnly
	restarts := []engine.Action{containers, &restart.RestartService{Name: kubelet, Reads: []string{kube.ConfigDir + "/kubelet.conf"}}}
	if all && a.KubeletServer {
		restarts = append(restarts, &RenewKubeletServer{Before: a.Before})
	}
	out.WillChange = out.NeedsRenewal || out.NeedsBackup || a.Restart != "none" && slices.ContainsFunc(restarts, changes)
	if all && !out.WillChange {
		look := othercerts.Look{Now: now, Before: a.Before.Std()}
		if out.WillChange, err = a.Others.WillChange(ctx, p, look, a.Force, a.Restart != "none"); err != nil {
			return engine.Result{}, err
		}
	}
	out.Summary = pki.Work{Due: out.NeedsRenewal || len(out.External) > 0, CannotWait: out.CannotWait, AddSANs: a.AddSANs, RemoveSANs: a.RemoveSANs}
	return engine.Result{Outputs: out, Warnings: a.warnings}, ctx.Err()
}

// certificates finds the work of renew-certs and install-certs.
func (a *findWork) certificates(ctx context.Context, p engine.Probe, layout kube.Layout, now time.Time) (work, error) {
	renewal := RenewCerts{Before: a.Before, Force: a.Force, Names: a.Names, Missing: a.Missing, External: "skip",
		Validity: a.Validity, Signer: a.Signer, AddSANs: a.AddSANs, RemoveSANs: a.RemoveSANs}
	found, problems, err := renewal.examine(ctx, p, layout, now, &engine.Result{})
	if err != nil {
		return work{}, err
	}
	if a.warnings, err = renewal.notSigned(found); err != nil {
		return work{}, err
	}
	if renewal.signs() && len(renewal.targets) > 0 { // known before the first master is changed
		if err := signer.Ready(ctx, p); err != nil {
			return work{}, err
		}
	}
	out := work{NeedsRenewal: len(renewal.targets)+len(problems) > 0, External: []string{}}
	var external []kube.Found
	for _, f := range found {
		due := slices.Contains([]kube.State{kube.Due, kube.Expired, kube.NotYetValid}, f.State(now, a.Before.Std()))
		if due && f.External && !a.Others.Has(f.Path) && kube.Among(a.Names, f.Name) {
			external, out.External = append(external, f), append(out.External, f.Name)
		}
	}
	for _, t := range renewal.targets {
		out.NeedsBackup = out.NeedsBackup || t.Leaf() != nil
		out.Damaged = out.Damaged || t.damage != "" && len(t.Consumers) > 0
		out.CannotWait = out.CannotWait || len(external) > 0 && t.endsBefore(external, now)
	}
	return out, nil
}

// endsBefore reports whether the target would be a problem while other certificates still work, so
// that it cannot wait for them. Those that were issued together end on the same day.
func (t *target) endsBefore(others []kube.Found, now time.Time) bool {
	_, own := t.Validity()
	broken := t.damage != "" || now.After(own)
	return !slices.ContainsFunc(others, func(f kube.Found) bool {
		_, end := f.Validity()
		return f.Vital && now.After(end) || !broken && end.Sub(own) < 24*time.Hour
	})
}
