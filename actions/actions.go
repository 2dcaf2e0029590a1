// Package actions lists all actions of playbooks. Each action has its own file in the
// package of its subject, with its test next to it.
//
// The fields of an action's struct are its arguments. Check reads the host and reports the
// necessary changes; Apply makes them. Only actions/kube knows the files and commands of
// kubeadm.
package actions

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"certbook/actions/basic"
	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/external"
	"certbook/actions/files"
	"certbook/actions/gate"
	"certbook/actions/internal/model/diagnosis"
	"certbook/actions/internal/steps/ca"
	"certbook/actions/internal/steps/etcd"
	"certbook/actions/internal/steps/kubelets"
	"certbook/actions/internal/steps/othercerts"
	"certbook/actions/internal/steps/rotate"
	"certbook/actions/internal/steps/sans"
	"certbook/actions/internal/steps/window"
	"certbook/actions/internal/steps/workloads"
	"certbook/actions/object"
	"certbook/actions/renew"
	"certbook/actions/replaced"
	"certbook/actions/restart"
	"certbook/actions/undo"
	"certbook/engine"
	"certbook/schema"
)

// Context is what actions need from the controller.
type Context struct {
	// Ask asks the user a question and returns the answer. It fails if there is nobody to
	// ask.
	Ask func(ctx context.Context, question string) (bool, error)

	// Yes is set if Ask answers yes without asking anybody.
	Yes bool

	// Now is the controller's clock, which preflight compares with the host's.
	Now func() time.Time

	// Exchange is the controller's directory where copy-file may read and write secrets.
	Exchange string

	// Lock says who owns the lock of lock-cluster, and which locks it may take over.
	Lock engine.Locking

	// RealRun is true unless the actions are for a plan. maintenance-window then refuses to preview another time.
	RealRun bool

	// IgnoreWindows lets the run pass each step of maintenance-window, even if that window is closed.
	IgnoreWindows bool

	// Unattended, Excluded and Flags are those of [certs.Controller].
	Unattended bool
	Excluded   int
	Flags      func(playbook string) (flags string, ok bool)
}

// Registry returns all actions by name. They are listed in the order in which a renewal uses
// them.
func Registry(c Context) engine.Registry {
	expiry := certs.Controller{Now: c.Now, Unattended: c.Unattended, Excluded: c.Excluded, Flags: c.Flags}
	operator := basic.Operator{Ask: c.Ask, Unattended: c.Unattended, Yes: c.Yes, RealRun: c.RealRun}
	windows := window.Controller{Now: c.Now, RealRun: c.RealRun, Ignore: c.IgnoreWindows}
	return engine.Registry{
		// Checks before a renewal.
		"check-expiry":    diagnosing(expiry.CheckExpirySpec()), // decides which certificates are due
		"preflight":       gate.PreflightSpec(c.Now),            // finds what would make a renewal fail halfway
		"find-work":       renew.FindWorkSpec(),                 // whether a master will be changed
		"compare-masters": gate.CompareMastersSpec(),            // whether they can be changed one at a time
		"health-gate":     gate.HealthGateSpec(),                // the cluster must be able to run without this master
		"check-cluster":   gate.CheckClusterSpec(),              // nodes and requests that renewing the masters does not fix
		"lock-cluster":    gate.LockClusterSpec(c.Lock),         // prevents two controllers from changing one cluster
		"confirm":         operator.ConfirmSpec(),               // lets a person decide
		"assert":          basic.AssertSpec(),                   // conditions of a site
		"postpone":        basic.PostponeSpec(),                 // leaves a host to a later run

		"maintenance-window": window.Spec(windows), // postpones by days, times and freezes

		// Backups.
		"backup-dir":  files.BackupDirSpec(),    // a verified copy of a directory
		"restore-dir": files.RestoreDirSpec(),   // restores such a copy
		"prune-kept":  replaced.PruneKeptSpec(), // old backups contain private keys

		// New certificates.
		"renew-certs":          renew.RenewCertsSpec(),         // runs the host's kubeadm on copies
		"gen-kubeconfig":       renew.GenKubeconfigSpec(),      // for kubeconfigs that are missing or refer to the wrong certificate
		"renew-kubelet-server": renew.RenewKubeletServerSpec(), // kubeadm does not renew kubelet.crt
		"request-certs":        external.RequestCertsSpec(),    // for an external CA
		"sign-certs":           external.SignCertsSpec(),       // on the host that has the CA's key
		"install-certs":        external.InstallCertsSpec(),    // installs what was signed
		"copy-file":            files.CopyFileSpec(c.Exchange), // copies admin.conf to users' kubeconfigs

		// Kubelets with serverTLSBootstrap.
		"read-kubelet":     kubelets.ReadKubeletSpec(),     // whose names are whose
		"approve-kubelets": kubelets.ApproveKubeletsSpec(), // Kubernetes never does

		// Restarts and proofs.
		"restart-container": restart.RestartContainerSpec(), // for processes that do not reload their certificates
		"restart-service":   restart.RestartServiceSpec(),   // for the kubelet, and components that run as systemd units
		"wait-for":          restart.WaitForSpec(),          // for other servers of a site
		"wait-ready":        restart.WaitReadySpec(),        // the next master is not changed before this one is healthy
		"verify-certs":      certs.VerifyCertsSpec(),        // by TLS handshakes and process start times

		// The etcd of Kubespray and KubeKey.
		"read-etcd-certs":   etcd.ReadSpec(c.Now), // who has the CA's key, and who is down
		"renew-etcd-certs":  etcd.RenewSpec(),     // kubeadm does not know them
		"restart-etcd":      etcd.RestartSpec(),   // a unit reads its CA only once
		"verify-etcd-certs": etcd.VerifySpec(),    // a unit has no probes
		// Names of the API server.
		"check-sans":   sans.CheckSpec(),   // none that is in use is removed
		"verify-sans":  sans.VerifySpec(),  // by a handshake under each name
		"publish-sans": sans.PublishSpec(), // for masters that join later

		// The certificates of a site's own services.
		"request-other-certs": othercerts.RequestSpec(), // for an external CA
		"renew-other-certs":   othercerts.RenewSpec(),   // also reloads and proves
		"reload-other-certs":  othercerts.ReloadSpec(),  // the second half of that, as a step of its own
		"find-other-certs":    othercerts.FindSpec(),    // before a rotation drops their CA

		// CAs.
		"read-cas":      ca.ReadCAsSpec(),            // what each host has
		"choose-cas":    ca.ChooseCAsSpec(),          // what all must have
		"install-cas":   ca.InstallCAsSpec(),         // signs once, and copies from there
		"publish-ca":    workloads.PublishCASpec(),   // for nodes that join later
		"roll-pods":     workloads.RollPodsSpec(),    // pods read the CA only at startup
		"find-left-out": workloads.FindLeftOutSpec(), // nodes that are not in the inventory

		// New keys for CAs and service accounts.
		"plan-rotation":        rotate.PlanRotationSpec(),       // the stage is read from the hosts
		"require-nodes":        workloads.RequireNodesSpec(),    // no stage begins without a holder
		"make-keys":            rotate.MakeKeysSpec(),           // on one master
		"rotate-files":         rotate.RotateFilesSpec(),        // who is trusted, and who signs
		"reissue-certs":        rotate.ReissueCertsSpec(),       // all that the old CA has signed
		"publish-rotation":     workloads.PublishRotationSpec(), // for pods and nodes that join
		"find-outsiders":       workloads.FindOutsidersSpec(),   // who needs new credentials
		"check-issuer":         workloads.CheckIssuerSpec(),     // services with a fixed set of keys need sa.pub early
		"find-copies":          workloads.FindCopiesSpec(),      // Secrets and ConfigMaps with the CA or its certificates
		"update-copies":        workloads.UpdateCopiesSpec(),    // changes them stage by stage, and rolls their pods
		"require-nothing-left": rotate.RequireNothingLeftSpec(), // before the old key is dropped
		"forget-keys":          rotate.ForgetKeysSpec(),         // when nobody can back out any more

		// Repair and rollback.
		"repair-run": undo.RepairRunSpec(),    // after an interrupted run
		"undo-run":   undo.UndoRunSpec(c.Now), // works weeks later

		"write-file":   files.WriteFileSpec(),   // for the configuration of other programs
		"kube-object":  object.KubeObjectSpec(), // for copies of certificates in the cluster
		"http-request": basic.HTTPRequestSpec(), // for the APIs of a site: chat, alerts, load balancers
		"run-command":  basic.RunCommandSpec(),  // for everything else
	}
}

// diagnosing lets the conclusion of an action end with the diagnosis of all findings.
func diagnosing(spec engine.Spec) engine.Spec {
	conclude := spec.Conclude
	spec.Conclude = func(rep *engine.Report) {
		conclude(rep)
		overview.Diagnose(rep, diagnosis.Circumstances{ScopeIsPartial: true})
	}
	return spec
}

// builtIn is the registry for looking up what an action is. Building it takes too long to do that for each step.
var builtIn = sync.OnceValue(func() engine.Registry { return Registry(Context{}) })

// NeedRoot reports whether an action reads the keys of a control plane, which only root may do.
// Programs of the user are not known to do that.
func NeedRoot(action string) bool {
	spec, known := builtIn()[action]
	return known && spec.Scope != engine.ScopeAnyHost
}

// RoleOf returns the role of an action. Programs of the user have none.
func RoleOf(action string) engine.Role { return builtIn()[action].Role }

// TakesOtherCertificates reports whether an action has an argument for the variable other_certificates.
func TakesOtherCertificates(action string) bool {
	spec, known := builtIn()[action]
	isList := func(f schema.Field) bool { return f.Type == reflect.TypeFor[othercerts.Others]() && f.Name == "others" }
	return known && slices.ContainsFunc(schema.Fields(spec.Arguments()), isList)
}
