package object

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/hostio/lookup"
	"certbook/actions/internal/model/refusal"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/actions/replaced"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// KubeObject creates, changes, deletes or reads an object of the cluster.
type KubeObject struct {
	Manifest   map[string]schema.Value `yaml:"manifest" required:"true" secret:"true" examples:"[{apiVersion: v1, kind: Secret, metadata: {name: etcd-client, namespace: monitoring}}]" doc:"the object, as in a file for 'kubectl apply'; for get and delete its apiVersion, kind and metadata are enough"`
	Files      map[string]string       `yaml:"files" examples:"[{tls.crt: /etc/kubernetes/pki/etcd/healthcheck-client.crt}]" doc:"for a Secret: the file on the host for each data key"`
	Verb       string                  `yaml:"verb" default:"apply" enum:"apply|delete|get" doc:"what to do with the object"`
	Kubeconfig string                  `yaml:"kubeconfig" default:"/etc/kubernetes/admin.conf" doc:"a kubeconfig under /etc/kubernetes on the host"`

	workspace engine.Workspace
	saved     bool // what was there before is in a file
	changed   bool
}

// identity is what identifies an object.
type identity struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name      string `json:"name"`
		Namespace string `json:"namespace,omitempty"`
	} `json:"metadata"`
}

// String names the object for messages.
func (i identity) String() string {
	return i.Kind + " " + path.Join(i.Metadata.Namespace, i.Metadata.Name)
}

func (i identity) json() []byte {
	text, _ := json.Marshal(i) // texts only
	return text
}

// Object is what KubeObject reads.
type Object struct {
	Found bool   `expr:"found" doc:"with get: whether the object exists"`
	JSON  string `expr:"json" secret:"true" doc:"with get: the object; use fromJSON(steps.ID.json)"`
}

// KubeObjectSpec describes the action kube-object.
func KubeObjectSpec() engine.Spec {
	return engine.Spec{
		New:            func(w engine.Workspace) engine.Action { return &KubeObject{workspace: w} },
		Outputs:        Object{},
		Verb:           "change",
		Object:         "object",
		Scope:          engine.ScopeAnyHostAsRoot,
		ChangesObjects: true,
		Summary:        "create, change, delete or read a Kubernetes object",
		Doc: `Uses kubectl (1.18 or later) and admin.conf on the host. The API server compares the
object with the manifest (server-side apply as a dry run); if they are the same,
there is nothing to do. Fields outside the manifest are unchanged.

The old object is saved on the host, and an automatic rollback restores it. So does
'certbook rollback', provided that the run's playbook, overlays and inventory are
unchanged.

Secret variables are allowed in the manifest. With files, a Secret gets the content of files
on the host, such as a renewed certificate and its key. The host sends it to the API server;
it never reaches the controller. For the same reason get does not read Secrets. delete
refuses objects whose deletion also deletes others or data, such as a Namespace.`,
		Example: `- id: etcd_client
  action: kube-object
  with:
    manifest:
      apiVersion: v1
      kind: Secret
      metadata: {name: etcd-client, namespace: monitoring}
    files:
      tls.crt: /etc/kubernetes/pki/etcd/healthcheck-client.crt
      tls.key: /etc/kubernetes/pki/etcd/healthcheck-client.key
  retry: {attempts: 5, delay: 5s}`,
	}
}

var (
	_ engine.Restorer  = (*KubeObject)(nil)
	_ engine.Reverter  = (*KubeObject)(nil)
	_ engine.Validator = (*KubeObject)(nil)
)

// secretKey matches a key in the data of a Secret.
var secretKey = lazy.Regexp(`^[-._a-zA-Z0-9]+$`)

// deletesMore are kinds whose deletion also deletes other objects or data, which cannot be
// restored.
var deletesMore = []string{"Namespace", "CustomResourceDefinition", "PersistentVolume", "PersistentVolumeClaim"}

// Validate implements engine.Validator.
func (a *KubeObject) Validate() error {
	id, err := a.identity()
	if err := cmp.Or(err, node.CheckKubeconfig(a.Kubeconfig)); err != nil {
		return err
	}
	_, hasData := a.Manifest["data"]
	switch {
	case strings.HasSuffix(id.Kind, "List"):
		return errors.New("manifest: must be one object, not a list")
	case a.Verb == "delete" && slices.Contains(deletesMore, id.Kind):
		return fmt.Errorf("verb: deleting a %s also deletes what belongs to it, which a rollback could not restore", id.Kind)
	case a.Verb == "get" && id.Kind == "Secret":
		return errors.New("verb: get does not read Secrets, so that no key reaches the controller")
	case len(a.Files) > 0 && (a.Verb != "apply" || id.Kind != "Secret"):
		return errors.New("files: only for a Secret, with verb apply")
	case len(a.Files) > 0 && hasData:
		return errors.New("files: cannot be combined with data in the manifest; use stringData for other values")
	}
	for key, file := range a.Files {
		if !secretKey().MatchString(key) {
			return fmt.Errorf("files: %q is not a key of a Secret: only letters, digits, -, _ and . are allowed", key)
		}
		if !path.IsAbs(file) {
			return fmt.Errorf("files: %q is not an absolute path", file)
		}
	}
	return refusal.ForNewRuns(a.checkNoKeyTwice())
}

// checkNoKeyTwice returns an error if the API server would take a value from stringData in place of a file.
func (a *KubeObject) checkNoKeyTwice() error {
	stringData, isGiven := a.Manifest["stringData"]
	if !isGiven {
		return nil
	}
	texts, _ := stringData.Plain().(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(a.Files)) {
		if _, isTwice := texts[key]; isTwice {
			return display.Errorf("files: the key %q is also in stringData; remove one of them", key)
		}
	}
	return nil
}

// text returns the manifest as JSON.
func (a *KubeObject) text() ([]byte, error) {
	plain := map[string]any{}
	for key, v := range a.Manifest {
		plain[key] = v.Plain()
	}
	text, err := json.Marshal(plain)
	if err != nil {
		return nil, fmt.Errorf("manifest: %w", err)
	}
	return text, nil
}

func (a *KubeObject) identity() (identity, error) {
	var id identity
	text, err := a.text()
	if err != nil {
		return id, err
	}
	if err := json.Unmarshal(text, &id); err != nil || id.APIVersion == "" || id.Kind == "" || id.Metadata.Name == "" {
		return id, errors.New("manifest: needs apiVersion, kind, and metadata with a name")
	}
	return id, nil
}

// Check implements engine.Action.
func (a *KubeObject) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	id, err := a.identity()
	if err != nil {
		return engine.Result{}, err
	}
	if a.Kubeconfig != kube.ConfigDir+"/admin.conf" {
		if file, err := node.ReadFile(ctx, p, a.Kubeconfig); err == nil && file == nil {
			return engine.Result{}, lookup.NoFile(ctx, p, "kubeconfig", a.Kubeconfig)
		}
	}
	change := engine.Change{Subject: id.String()}
	switch a.Verb {
	case "get":
		out, err := a.ask(ctx, p, id, "json")
		return engine.Result{Outputs: Object{Found: len(out) > 0, JSON: string(out)}}, err
	case "delete":
		var out []byte
		out, err = a.ask(ctx, p, id, "name")
		if change.To = "deleted"; len(out) > 0 {
			change.From, change.Why = "present", "will be deleted"
		}
	default:
		change.To = "as in the manifest"
		change.From, err = a.difference(ctx, p)
	}
	res := engine.Result{Outputs: Object{}}
	switch {
	case err != nil:
	case change.From != "":
		res.Changes = []engine.Change{change}
	case a.changed:
		res.Done = []engine.Change{change}
	}
	return res, err
}

// ask gets the object in a format of kubectl. The result is empty if there is none.
func (a *KubeObject) ask(ctx context.Context, p engine.Probe, id identity, format string) ([]byte, error) {
	out, err := p.Query(ctx, a.kubectl(p, id, "get", "--ignore-not-found", "-o", format))
	return out.Stdout, err
}

// difference says how the object differs from the manifest, "" if it does not.
func (a *KubeObject) difference(ctx context.Context, p engine.Probe) (string, error) {
	names := slices.Sorted(maps.Values(a.Files))
	files, err := p.ReadFiles(ctx, names...)
	if err != nil {
		return "", err
	}
	for _, name := range names {
		if !slices.ContainsFunc(files, func(f engine.File) bool { return f.Path == name }) {
			return "", lookup.NoFile(ctx, p, "files", name)
		}
	}
	if i := slices.IndexFunc(files, func(f engine.File) bool { return f.Pending }); i >= 0 {
		return "older than " + files[i].Path + " will be", nil
	}
	diff, err := a.send(p, "compare", "diff")
	if err != nil {
		return "", err
	}
	_, err = p.Query(ctx, diff)
	if kubeapi.LacksFlag(err, "--server-side") { // Its exit status is the same as for a difference.
		return "", display.Errorf("kube-object needs kubectl 1.18 or later on this host; use run-command instead")
	}
	if exit, ok := errors.AsType[*engine.ExitError](err); ok && exit.Code == 1 { // greater if it has failed
		return "different from the manifest", nil
	}
	return "", err
}

// Apply implements engine.Applier.
func (a *KubeObject) Apply(ctx context.Context, h engine.Host) error {
	id, err := a.identity()
	if err != nil {
		return err
	}
	if err := a.save(ctx, h, id); err != nil {
		return err
	}
	change := a.kubectl(h, id, "delete", "--ignore-not-found")
	if a.Verb == "apply" {
		if change, err = a.send(h, "change", "apply"); err != nil {
			return err
		}
	}
	if _, err := h.Exec(ctx, change); err != nil {
		return err
	}
	a.changed = true
	return nil
}

// old is the file with the object as it was before, empty if there was none.
func (a *KubeObject) old() string { return path.Join(a.workspace.Replaced(), "object.json") }

func (a *KubeObject) save(ctx context.Context, h engine.Host, id identity) error {
	if a.saved {
		return nil
	}
	stash := replaced.Stash{Dir: a.workspace.Replaced()}
	if err := stash.Prepare(ctx, h); err != nil {
		return err
	}
	if _, err := h.Exec(ctx, engine.Command{Argv: []string{"mkdir", "-p", "-m", "0700", "--", h.Path(stash.Dir)}}); err != nil {
		return err
	}
	get := a.kubectl(h, id, "get", "--ignore-not-found", "-o", "json")
	get.Stdout = a.old()
	if _, err := h.Exec(ctx, get); err != nil {
		return err
	}
	a.saved = true
	return nil
}

const (
	restoreWithin = 2 * time.Minute // longer than the restart of an API server
	restorePause  = 2 * time.Second // between two attempts
)

// Revert implements engine.Reverter.
func (a *KubeObject) Revert(ctx context.Context, h engine.Host) error {
	id, err := a.identity()
	if err != nil || !a.saved {
		return err
	}
	kubectl := node.KubectlCommand(h, a.Kubeconfig)
	restore := engine.Script("restore "+id.String(), restoreScript, append([]string{h.Path(a.old())}, kubectl.Argv...)...)
	restore.Env, restore.Stdin = kubectl.Env, id.json()
	ctx, cancel := context.WithTimeout(ctx, restoreWithin)
	defer cancel()
	err = node.Poll(ctx, restorePause, func(ctx context.Context) (bool, string, error) {
		_, err := h.Exec(ctx, restore)
		if err != nil {
			return false, err.Error(), nil
		}
		return true, "", nil
	})
	if err != nil {
		return display.Errorf("%w; the old object is in %s", err, a.old())
	}
	return nil
}

// send returns the command that passes the manifest to kubectl.
func (a *KubeObject) send(p engine.Probe, what, verb string) (engine.Command, error) {
	id, err := a.identity()
	if err != nil {
		return engine.Command{}, err
	}
	text, err := a.text()
	if err != nil {
		return engine.Command{}, err
	}
	args := []string{strconv.Itoa(len(a.Files))}
	for _, key := range slices.Sorted(maps.Keys(a.Files)) {
		args = append(args, key, p.Path(a.Files[key]))
	}
	if len(a.Files) > 0 {
		text = text[:len(text)-1] // the script adds the data
	}
	kubectl := node.KubectlCommand(p, a.Kubeconfig, verb, "--server-side", "--force-conflicts", "--field-manager=certbook", "-f", "-")
	c := engine.Script(what+" "+id.String(), sendScript, append(args, kubectl.Argv...)...)
	c.Env, c.Stdin = append(kubectl.Env, "KUBECTL_EXTERNAL_DIFF="), text
	return c, nil
}

// kubectl returns a command for the object.
func (a *KubeObject) kubectl(p engine.Probe, id identity, args ...string) engine.Command {
	c := node.KubectlCommand(p, a.Kubeconfig, append(args, "-f", "-")...)
	c.Stdin = id.json()
	return c
}
