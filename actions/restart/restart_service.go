package restart

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/hostio/age"
	"certbook/actions/internal/hostio/lookup"
	"certbook/actions/internal/hostio/startup"
	"certbook/actions/internal/model/refusal"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// RestartService restarts a systemd service.
type RestartService struct {
	Name         string          `yaml:"name" required:"true" examples:"[kubelet, haproxy]" doc:"the unit, for example kubelet or kubelet.service"`
	Reads        []string        `yaml:"reads" examples:"[[/etc/kubernetes/admin.conf]]" doc:"files (or patterns) that the service reads only at startup"`
	Force        bool            `yaml:"force" doc:"restart it even if it was started after these files were written"`
	DaemonReload bool            `yaml:"daemon_reload" default:"true" doc:"run 'systemctl daemon-reload' first"`
	Optional     bool            `yaml:"optional" doc:"do nothing if the host has no such unit"`
	HealthURL    string          `yaml:"health_url" examples:"[\"http://127.0.0.1:8080/healthz\"]" doc:"an http or https URL that must return 200 afterwards, requested from the host; for the kubelet the default is taken from its configuration"`
	Wait         schema.Duration `yaml:"wait" default:"2m" doc:"how long to wait until the service is active and healthy"`

	follows   bool // A rollback has changed the files again.
	restarted bool
	before    node.Unit
	health    string // URL, or ""
}

// RestartServiceSpec describes the action restart-service.
func RestartServiceSpec() engine.Spec {
	return engine.Spec{
		New:                func(engine.Workspace) engine.Action { return &RestartService{} },
		Verb:               "restart",
		OnlyRestarts:       true,
		Object:             "service",
		Scope:              engine.ScopeAnyHost,
		RestartsKubernetes: includesKubelet,
		Summary:            "restart a systemd service and wait until it is active and healthy",
		Doc: `Without reads, the service is restarted once. With reads, it is restarted only if
one of these files was written after it was started, or if it is not running. If
the unit does not exist, the error lists units with similar names, unless optional is
set. An entry of reads that matches no file is a warning. So is a health_url that
fails while no restart is needed.

Restarting the kubelet does not restart static pods; see restart-container. If the
kubelet keeps exiting, the step fails within 30 seconds and quotes its log.`,
		Example: `- id: kubelet
  action: restart-service
  with:
    name: kubelet
    reads: [/etc/kubernetes/kubelet.conf, /var/lib/kubelet/config.yaml]`,
	}
}

var (
	_ engine.Follower  = (*RestartService)(nil)
	_ engine.Validator = (*RestartService)(nil)
)

// Follow implements engine.Follower.
func (a *RestartService) Follow() { a.restarted, a.follows = false, true }

// Validate implements engine.Validator.
func (a *RestartService) Validate() error {
	if a.Name == "" || strings.HasPrefix(a.Name, "-") || strings.ContainsAny(a.Name, " \t\n*?/'\"") {
		return fmt.Errorf("name: %q is not a unit's name", a.Name)
	}
	if a.HealthURL != "" && !strings.HasPrefix(a.HealthURL, "http://") && !strings.HasPrefix(a.HealthURL, "https://") {
		return fmt.Errorf("health_url: %q is not an http or https URL", a.HealthURL)
	}
	err := cmp.Or(lookup.CheckAbsolute("reads", a.Reads...), refusal.IfNoTime("wait", a.Wait))
	if err == nil && a.HealthURL != "" {
		err = lookup.CheckURL("health_url", a.HealthURL)
	}
	return refusal.ForNewRuns(err)
}

// unitDirs are the directories in which an earlier step could create a unit.
var unitDirs = []string{"/etc/systemd", "/run/systemd", "/lib/systemd", "/usr/lib/systemd", "/usr/local/lib/systemd"}

// unit returns the state of the service, which must exist unless it is optional.
func (a *RestartService) unit(ctx context.Context, p engine.Probe) (node.Unit, error) {
	u, err := node.ShowUnit(ctx, p, a.Name)
	if err == nil && u.Load == "not-found" && !a.Optional {
		err = refusal.Of(a.notFound(ctx, p), unitDirs...)
	}
	return u, err
}

// notFound returns an error with the units that have similar names, or else with other
// units.
func (a *RestartService) notFound(ctx context.Context, p engine.Probe) error {
	out, err := p.Query(ctx, engine.Command{Argv: []string{"systemctl", "list-unit-files", "--type=service", "--no-legend", "--no-pager", "--plain"}})
	if err != nil {
		return fmt.Errorf("no unit %q on this host", a.Name)
	}
	var all, similar []string
	word := strings.TrimSuffix(a.Name, ".service")
	for line := range strings.Lines(string(out.Stdout)) {
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		name := strings.TrimSuffix(fields[0], ".service")
		all = append(all, name)
		for _, part := range strings.FieldsFunc(word, func(r rune) bool { return r == '-' || r == '_' }) {
			if len(part) > 2 && strings.Contains(name, part) {
				similar = append(similar, name)
				break
			}
		}
	}
	if s := schema.Suggest(word, all); s != "" {
		return fmt.Errorf("no unit %q on this host%s", a.Name, s)
	}
	const limit = 20
	list := similar
	if len(list) == 0 {
		list = all
	}
	if len(list) > limit {
		list = append(list[:limit], "...")
	}
	return display.Errorf("no unit %q on this host; existing units: %s", a.Name, strings.Join(list, ", "))
}

// MayRestart implements engine.Restarter.
func (a *RestartService) MayRestart() []string {
	if a.Name == kube.Etcd+".service" { // The warning about the quorum looks for the short name.
		return []string{kube.Etcd}
	}
	return []string{cmp.Or(a.Name, "a service")}
}

// Check implements engine.Action.
func (a *RestartService) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	u, err := a.unit(ctx, p)
	if err != nil || u.Load == "not-found" {
		return engine.Result{}, err
	}
	res, err := a.checkUnit(ctx, p, u)
	if err != nil || a.follows { // A rollback may have removed what the service reads.
		return res, err
	}
	if len(res.Changes) > 0 && u.Load == "masked" {
		masked := display.Errorf("%s is masked, so systemd does not start it; run 'systemctl unmask %s' first", a.Name, a.Name)
		return engine.Result{}, refusal.Of(masked, unitDirs...)
	}
	res.Warnings, err = a.warnOfReads(ctx, p)
	if staysAsItIs := len(res.Changes) == 0 && !a.restarted; staysAsItIs {
		res.Warnings = append(res.Warnings, a.warnOfHealth(ctx, p)...)
	}
	return res, err
}

// checkUnit says whether a unit that exists must be restarted, or proves that it was.
func (a *RestartService) checkUnit(ctx context.Context, p engine.Probe, u node.Unit) (engine.Result, error) {
	change := engine.Change{Subject: a.Name, To: "restarted", Before: map[string]string{"invocation": u.Invocation, "started": u.Started.Format(time.RFC3339)}}
	switch {
	case u.Active != "active":
		change.From = u.Active + " (" + u.Sub + ")"
	case a.restarted:
		if u.Invocation != "" && u.Invocation == a.before.Invocation {
			return engine.Result{}, fmt.Errorf("%s was restarted, but is still the same process", a.Name)
		}
		if a.health != "" {
			if problem := node.HealthProblem(ctx, p, nil, a.health); problem != "" {
				change.From, change.To = problem, "healthy"
				return engine.Result{Changes: []engine.Change{change}}, nil
			}
		}
		change.From, change.To = "running", "restarted"
		change.After = map[string]string{"invocation": u.Invocation, "started": u.Started.Format(time.RFC3339)}
		return engine.Result{Done: []engine.Change{change}}, nil
	case a.Force:
		change.From, change.Why = display.Message("running"), display.Message("forced")
	case len(a.Reads) == 0:
		change.From, change.Why = display.Message("running"), display.Message("at every run, because the step names no files in reads")
	default:
		newer, err := a.unreadFile(ctx, p, u.Started)
		if err != nil {
			return engine.Result{}, err
		}
		if newer == "" {
			return engine.Result{}, nil
		}
		change.From = "older than " + newer
	}
	if a.isKubelet() {
		change.Cost = node.KeepsAPI(node.KubeletRestart)
		a.markOwnFiles(&change)
	}
	return engine.Result{Changes: []engine.Change{change}}, nil
}

// unreadFile returns the first file that was written after the service was started, or would be written in this plan.
func (a *RestartService) unreadFile(ctx context.Context, p engine.Probe, started time.Time) (string, error) {
	files, err := p.ReadFiles(ctx, a.Reads...)
	if err != nil {
		return "", err
	}
	for _, f := range files {
		if age.OfProcess(ctx, p, started, kube.File(f)) != age.Older {
			continue
		}
		if a.isKubelet() && isKubeletsOwnCertificate(ctx, p, f) {
			continue
		}
		return f.Path, nil
	}
	isPlain := func(pattern string) bool {
		return slices.ContainsFunc(files, func(f engine.File) bool { return f.Path == pattern && f.Err == "" })
	}
	for _, pattern := range a.Reads {
		if !isPlain(pattern) && getsNewFile(ctx, p, pattern) {
			return pattern, nil
		}
	}
	// A rollback may also remove a file, or turn a link to an older one. No date shows that.
	for _, pattern := range a.Reads {
		isPlainFile := slices.ContainsFunc(files, func(f engine.File) bool { return f.Path == pattern && f.Target == "" && !f.ModTime.IsZero() })
		if a.follows && !isPlainFile {
			return pattern, nil
		}
	}
	return "", nil
}

// getsNewFile reports whether an earlier step of a plan would write into a directory that matches a pattern. That
// gives the directory a new date.
func getsNewFile(ctx context.Context, p engine.Probe, pattern string) bool {
	files, _ := p.ReadFiles(ctx, path.Join(pattern, "*")) // The directory may be too large to be read.
	return slices.ContainsFunc(files, func(f engine.File) bool { return f.Pending })
}

func (a *RestartService) isKubelet() bool { return strings.TrimSuffix(a.Name, ".service") == "kubelet" }

// isKubeletsOwnCertificate reports whether the kubelet has made the certificate in a file, and serves it. It writes
// that file just after its start, so the dates would call for a restart that changes nothing.
func isKubeletsOwnCertificate(ctx context.Context, p engine.Probe, f engine.File) bool {
	chain, err := certificate.ParseChain(f.Data)
	if err != nil || f.Pending || !kube.SelfMade(chain[0]) {
		return false
	}
	layout, err := node.Survey(ctx, p)
	if err != nil {
		return false
	}
	served, err := node.ServedLeaf(ctx, p, layout.Kubelet.Address)
	return err == nil && served.Equal(chain[0])
}

// Apply implements engine.Applier.
func (a *RestartService) Apply(ctx context.Context, h engine.Host) error {
	before, err := a.unit(ctx, h)
	if err != nil {
		return err
	}
	a.before = before
	a.health = a.HealthURL
	var watch *startup.Watch
	if a.isKubelet() {
		layout, err := node.Survey(ctx, h)
		if err != nil && a.health == "" {
			return err
		}
		a.health, watch = cmp.Or(a.health, layout.Kubelet.HealthURL), startup.ForKubelet(h, layout)
	}
	if err := node.RestartUnit(ctx, h, a.Name, a.DaemonReload); err != nil {
		return err
	}
	a.restarted = true
	ctx, cancel := context.WithTimeout(ctx, a.Wait.Std())
	defer cancel()
	return node.Poll(ctx, node.PollInterval, func(ctx context.Context) (bool, string, error) {
		problem, err := a.problem(ctx, h)
		if err == nil && problem != "" && watch != nil {
			err = watch.Check(ctx)
		}
		return err == nil && problem == "", problem, err
	})
}

// problem says why the service is not active and healthy, or returns "".
func (a *RestartService) problem(ctx context.Context, p engine.Probe) (string, error) {
	u, err := a.unit(ctx, p)
	switch {
	case err != nil:
		return "", err
	case u.Active != "active":
		return fmt.Sprintf("%s is %s (%s)", a.Name, u.Active, u.Sub), nil
	case a.health == "":
		return "", nil
	}
	return node.HealthProblem(ctx, p, nil, a.health), nil
}
