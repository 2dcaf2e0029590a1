package files

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"certbook/actions/controller"
	"certbook/actions/internal/accounts"
	"certbook/actions/internal/examine"
	"certbook/actions/internal/inrun"
	"certbook/actions/internal/lookup"
	"certbook/actions/internal/record"
	"certbook/actions/internal/refusal"
	"certbook/actions/internal/replaced"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/pki"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/schema"
	"certbook/schema/display"
)

// CopyFile copies one file.
type CopyFile struct {
	Src      string   `yaml:"src" required:"true" examples:"[/etc/kubernetes/admin.conf]" doc:"the file to copy; on the controller, relative to the directory in which the run was started"`
	Dest     string   `yaml:"dest" subject:"true" required:"true" examples:"[/srv/backup/admin.conf, .kube/config]" doc:"the path to copy to; with users, relative to each user's home directory"`
	From     string   `yaml:"from" default:"host" enum:"host|controller" doc:"machine that src is on"`
	To       string   `yaml:"to" default:"host" enum:"host|controller" doc:"machine that dest is on"`
	Users    []string `yaml:"users" examples:"[[root, ops]]" doc:"users on the host who each get their own copy"`
	Owner    string   `yaml:"owner" examples:"['root:ops']" doc:"user[:group] of dest on a host, without users; unchanged by default"`
	Mode     string   `yaml:"mode" examples:"[0640]" doc:"octal mode of dest; unchanged by default, or 0600 for a new file"`
	Merge    string   `yaml:"merge" enum:"|kubeconfig" doc:"kubeconfig: copy only the user entry of src into dest, and keep the rest of dest"`
	User     string   `yaml:"user" examples:"[kubernetes-admin]" doc:"with merge: name of the entry in dest; by default the one whose certificate has the same common name and CA"`
	Create   bool     `yaml:"create" default:"true" doc:"create dest if it does not exist; if false, skip it"`
	Secret   bool     `yaml:"secret" doc:"allow a src with a private key, token or password to be copied between host and controller; a dest that is open to others then gets mode 0600, unless mode gives another that is closed to them; if Certbook sees the secret in it, which it cannot in an archive, it must be below --exchange on the controller"`
	Optional bool     `yaml:"optional" doc:"if a copy fails, leave its dest unchanged and report a finding instead of failing"`

	// Controller has the record of the files on the controller. actions.Registry sets its run directory.
	Controller record.Controller

	text      *string                   // what to copy instead of a file of the controller
	exchange  string                    // the controller's directory for secrets
	written   map[string]bool           // dests that were written
	failures  map[string]engine.Finding // why a user did not get an optional copy, which is not retried
	cas       []*x509.Certificate       // of the cluster
	context   string                    // of the administrator in src, if it is not the current one
	fetches   *fetches                  // All steps of a run share it.
	pruned    []string                  // see Describe
	workspace engine.Workspace

	hasDirectory bool        // The last Check has found that dest must be written, and that its directory exists.
	checked      destination // That Check has chosen the mode and the owner of dest.
	replacesLink bool        // dest on the controller was a symbolic link.
}

// CopyFileSpec describes the action copy-file.
func CopyFileSpec(exchange string) engine.Spec {
	shared := &fetches{last: map[fetchTarget]fetch{}}
	return engine.Spec{
		New: func(w engine.Workspace) engine.Action {
			return &CopyFile{Controller: record.Controller{Exchange: exchange}, exchange: exchange, fetches: shared, workspace: w}
		},
		Verb:    "write",
		Object:  "file",
		Scope:   engine.ScopeAnyHost,
		Summary: "copy a file on the host, or between host and controller",
		Doc: `Replaces dest atomically. The replaced file is saved for a rollback. Files that are
merged, or fetched to the controller, are limited to 1 MiB. Missing directories are
created, with mode 0755, or 0700 with users. In the home directory of owner, they
belong to that user, if the user could have made them.

No secret goes into a file that all users can read, unless mode says so. A
kubeconfig with credentials in a person's home directory gets mode 0600, and goes to
that user if root owns it. Any other such step is refused, unless it has secret:
true. In a run that renews certificates, a text with a word that looks like a
password closes the file to other users instead. Certbook cannot see a secret in an
archive, or in a file of the host that is larger than 1 MiB.

A step is also refused if it creates a second manifest of a static pod, unless the
name begins with a dot. So is a fetch that overwrites another host's different file,
unless the hosts take turns and a later step of the play uses the controller.

With merge: kubeconfig, dest may be a kubeconfig with several clusters: only the
entry of the user in src (its certificate and key) is replaced, and an outdated or
damaged copy of that cluster's CA. The entry is found by the certificate's common
name and CA, because several clusters may use the same name; if several match, all
are replaced. If none does, and src is on the host, it is the one with the same name
and server. If dest does not exist, it becomes a copy of src.

Files in home directories are read and written with the user's own permissions. With
users, dest may be a link to src, which needs no copy, but no other link out of the
home directory. With optional: true, home directories cannot fail the step: a
problem, such as one that does not respond, is not writable or has another cluster's
kubeconfig, is reported, also by a plan.`,
		Example: `- id: kubeconfigs
  action: copy-file
  with:
    src: /etc/kubernetes/admin.conf
    dest: .kube/config
    users: [root, ops]
    merge: kubeconfig
    optional: true`,

		Outdates: true,
	}
}

var (
	_ engine.Restarter = (*CopyFile)(nil)
	_ engine.Restorer  = (*CopyFile)(nil)
	_ engine.Reverter  = (*CopyFile)(nil)
	_ engine.Validator = (*CopyFile)(nil)
	_ engine.Describer = (*CopyFile)(nil)
	_ engine.Rehearser = (*CopyFile)(nil)
)

// Validate implements engine.Validator.
func (a *CopyFile) Validate() error {
	mode, err := parseMode(a.Mode)
	if err != nil {
		return fmt.Errorf("mode: %w", err)
	}
	switch {
	case a.Secret && mode&accessOfOthers != 0:
		return errors.New("mode: with secret: true, it must give others no access; write 0600, or 0640 for the file's group")
	case a.From == "controller" && a.To == "controller":
		return errors.New("from and to: one of them must be host")
	case a.From == "host" && !path.IsAbs(a.Src):
		return lookup.CheckAbsolute("src", a.Src)
	case a.Users != nil && (path.IsAbs(a.Dest) || strings.HasPrefix(path.Clean(a.Dest), "..")):
		return fmt.Errorf("dest: %q must be relative to the users' homes", a.Dest)
	case a.Users == nil && a.To == "host" && !path.IsAbs(a.Dest):
		return lookup.CheckAbsolute("dest", a.Dest)
	case a.Merge != "" && a.To == "controller":
		return errors.New("merge: only works on the host")
	case a.To == "controller" && len(a.Users) > 0:
		return errors.New("users: only works with to: host")
	case a.User != "" && a.Merge == "":
		return errors.New("user: needs merge: kubeconfig")
	case strings.HasSuffix(a.Dest, "/"):
		return fmt.Errorf("dest: %q is a directory, not a file", a.Dest)
	case a.Owner != "" && !ownerName().MatchString(a.Owner):
		return fmt.Errorf("owner: %q is not USER or USER:GROUP", a.Owner)
	case a.To == "controller" && !a.Secret && alwaysHasKey(a.Src):
		return needsSecret(a.Src)
	}
	return refusal.ForNewRuns(cmp.Or(a.checkPaths(), a.checkAttributes(mode)))
}

// MayRestart implements engine.Restarter. The kubelet restarts a component whose manifest changes.
func (a *CopyFile) MayRestart() []string {
	for _, component := range kube.Components() {
		if a.To == "host" && path.Clean(a.Dest) == kube.ConfigDir+"/manifests/"+component+".yaml" {
			return []string{component}
		}
	}
	return nil
}

// Describe is called by the engine. A plan checks a copy between two machines even if its condition is not known yet.
func (a *CopyFile) Describe() engine.Description {
	return engine.Description{
		Pruned: a.pruned, IsOptional: a.Optional, IsCheckedEarly: a.From != a.To, SparesProcesses: true,
		ReadsController: a.From == "controller",
	}
}

// Check implements engine.Action.
func (a *CopyFile) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	a.hasDirectory = false
	if inrun.FollowsCut(p) {
		a.failures = nil
	}
	res := engine.Result{}
	if a.From == "controller" && a.text == nil {
		res.Controller = controller.Abs(a.Src)
	}
	src, err := a.source(ctx, p)
	if a.Optional && errors.As(err, new(missingSource)) {
		res.Findings = []engine.Finding{{What: display.Message("%s, so copies of it are not updated", err), Cure: display.Message("if this is intended, disable this step (off) and make copies by hand")}}
		return res, nil
	}
	if err != nil {
		return res, a.refuseSource(err)
	}
	if a.To == "controller" {
		return a.checkPull(ctx, p, src)
	}
	res.Findings, err = a.each(ctx, p, func(ctx context.Context, d destination) error {
		have, differs, err := a.look(ctx, p, src, &d)
		if err != nil {
			return refusal.Of(err, d.path)
		}
		if willExist := have != nil || a.Create; willExist && d.user == "" && !src.isYetToBeMade() {
			if res.Warnings, err = lookup.CheckManifest(ctx, p, d.path, src.file.Data); err != nil {
				return err
			}
		}
		switch {
		case !differs.isEmpty():
			change := engine.Change{Subject: d.path, Path: d.path, From: differs.String(), To: a.newState()}
			if d.user != "" { // no service reads a user's file
				change.Cost.Takes = 100 * time.Millisecond
			} else if err := a.checkOwner(ctx, p); err != nil {
				return refusal.Of(err, accountFiles...)
			}
			if src.file.Pending && have != nil {
				change.Why = differs.withContent(a.Src + " changes").String()
			}
			if lacks, err := lacksDirectory(ctx, p, have, d); err != nil {
				return err
			} else if lacks {
				change.Why = display.Message("missing, and so is the directory %s", path.Dir(d.path))
			} else {
				a.hasDirectory, a.checked = d.user == "", d
			}
			if have != nil && have.Target != "" && d.user == "" {
				change.Also = []string{have.Target}
			}
			if pods := a.MayRestart(); pods != nil && differs.content == isDifferent {
				change.Why = differs.withContent(display.Message("different; the kubelet then restarts %s", pods[0])).String()
			}
			a.compare(ctx, p, &change, src, have, d)
			res.Changes = append(res.Changes, change)
		case a.written[d.path]:
			res.Done = append(res.Done, engine.Change{Subject: d.path, To: a.newState()})
		}
		return nil
	})
	return res, err
}

// look reads a destination and says why it must be replaced. It returns an error if it must be, but cannot.
func (a *CopyFile) look(ctx context.Context, p engine.Probe, src source, d *destination) (have *engine.File, differs mismatch, err error) {
	if !d.absent {
		have, err = a.readFile(ctx, p.LookAs(d.user), d.path)
	}
	if err != nil || have == nil && !a.Create {
		return have, mismatch{}, err
	}
	differs, err = a.mismatchOnHost(ctx, p, src, have, d)
	if err != nil || differs.isEmpty() {
		return have, differs, err
	}
	if a.staysOpen(ctx, p, have, differs, *d) {
		accounts.WarnStaysOpen(ctx, *have)
		return have, mismatch{}, nil
	}
	return have, differs, d.blocked
}

// readFile is node.ReadFile, but a file that is too large to be read only has no Data, unless that
// is needed.
func (a *CopyFile) readFile(ctx context.Context, p engine.Probe, name string) (*engine.File, error) {
	if a.Merge != "" || a.To == "controller" {
		return node.ReadFile(ctx, p, record.Pattern(name))
	}
	files, err := p.ReadFiles(ctx, record.Pattern(name))
	if err != nil || len(files) == 0 {
		return nil, err
	}
	if f := files[0]; f.Err != "" && f.Err != host.TooLarge(f.Size) {
		return nil, fmt.Errorf("%s: %s", name, f.Err)
	}
	return &files[0], nil
}

// missingSource is the error for a src that does not exist.
type missingSource struct{ error }

// source is the file to copy.
type source struct {
	file  *engine.File        // without secrets, unless it is on the controller
	hash  string              // not set for a merge
	large *controller.Scanned // a file of the controller without Data
}

// isYetToBeMade reports whether the file does not exist, and an earlier step of a plan would create it.
func (s source) isYetToBeMade() bool { return s.file.Pending && s.file.Size == 0 }

func (a *CopyFile) source(ctx context.Context, p engine.Probe) (source, error) {
	if a.text != nil {
		data := []byte(*a.text)
		return source{hash: controller.HashOf(data), file: &engine.File{Data: data, Mode: 0o644}}, nil // everybody may see it in a plan, without its secrets
	}
	if info, err := os.Stat(a.Src); a.From == "controller" && a.Merge == "" && err == nil && info.Mode().IsRegular() && info.Size() > engine.MaxFileSize {
		large, err := controller.Scan(a.Src)
		if err != nil {
			return source{}, fmt.Errorf("src: %w", err)
		}
		if large.Secret {
			err = a.checkSecret(a.Src, a.Src)
		}
		return source{hash: large.SHA256, file: &engine.File{Path: a.Src, Mode: large.Info.Mode().Perm(), Size: large.Info.Size()}, large: &large}, err
	}
	if a.From == "controller" {
		data, err := controller.Read(a.Src)
		if errors.Is(err, fs.ErrNotExist) {
			return source{}, missingSource{lookup.NoFileOnController("src", a.Src)}
		}
		if err != nil {
			return source{}, fmt.Errorf("src: %w", err)
		}
		hash := controller.HashOf(data)
		if controller.HasSecret(data, hash) {
			err = a.checkSecret(a.Src, a.Src)
		}
		file := &engine.File{Path: a.Src, Data: data}
		if info, err := os.Stat(a.Src); err == nil {
			file.Mode = info.Mode().Perm()
		}
		return source{hash: hash, file: file}, err
	}
	f, err := a.readFile(ctx, p, a.Src)
	if err != nil {
		return source{}, cmp.Or(a.refusePlannedDirectory(ctx, p), err)
	}
	if f == nil {
		return source{}, missingSource{lookup.NoFile(ctx, p, "src", a.Src)}
	}
	if a.Merge == "kubeconfig" && a.To != "controller" {
		return source{file: f}, nil
	}
	hash, err := hashOn(ctx, p, f)
	return source{file: f, hash: hash}, err
}

var _ engine.ControllerUser = (*CopyFile)(nil)

// ControllerPaths implements engine.ControllerUser.
func (a *CopyFile) ControllerPaths() []*string {
	switch {
	case a.From == "controller":
		return []*string{&a.Src}
	case a.To == "controller":
		return []*string{&a.Dest}
	}
	return nil
}

// newState describes the new state of a destination on the host.
func (a *CopyFile) newState() string {
	if a.text != nil {
		return "the text of this step"
	}
	if a.From == "controller" {
		return "as in " + a.Src + " on the controller"
	}
	return "as in " + a.Src
}

// checkSecret returns an error unless a secret may be copied between a host and the
// controller, where its path is file: only with secret: true, and only below the exchange
// directory.
func (a *CopyFile) checkSecret(src, file string) error {
	if !a.Secret {
		return refusal.Of(needsSecret(src))
	}
	return refusal.Of(a.checkExchange(file))
}

// checkExchange returns an error unless a file of the controller is safely below the exchange directory.
func (a *CopyFile) checkExchange(file string) error {
	dir, name := controller.Abs(a.exchange), controller.Abs(file)
	below, err := filepath.Rel(dir, name)
	if err != nil || !filepath.IsLocal(below) {
		return display.Errorf("%s on the controller is not below %s, the directory for secrets; use --exchange to set another one", file, dir)
	}
	for ; len(name) >= len(dir); name = filepath.Dir(name) { // a link may have come with the playbook
		if info, err := os.Lstat(name); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			return display.Errorf("%s on the controller is a symbolic link, which is not allowed for secrets; use --exchange to set another directory", name)
		}
		if err := controller.CheckOwner(name); err != nil {
			return err
		}
		if name == filepath.Dir(name) {
			break
		}
	}
	return nil
}

// complete reports whether a file of the host was read with all of its content. Otherwise it is too large,
// or a secret was omitted or redacted.
func complete(f *engine.File) bool {
	return f.Data != nil && int64(len(f.Data)) == f.Size && !bytes.Contains(f.Data, []byte("REDACTED"))
}

// hashOn returns the SHA-256 of a file on the host. The host only computes it if the file has not been
// read completely.
func hashOn(ctx context.Context, p engine.Probe, f *engine.File) (string, error) {
	if complete(f) {
		return controller.HashOf(f.Data), nil
	}
	command := engine.Command{Argv: []string{"sha256sum", "--", p.Path(f.Path)}}
	if f.Size > engine.MaxFileSize {
		command = engine.Script("compute the hash of "+f.Path, hashScript, p.Path(f.Path))
	}
	out, err := p.Query(ctx, command)
	if err != nil {
		return "", err
	}
	hash, _, _ := strings.Cut(strings.TrimPrefix(string(out.Stdout), "\\"), " ")
	if len(hash) != 64 {
		return "", fmt.Errorf("sha256sum %s: unexpected output: %q", f.Path, out.Stdout)
	}
	return hash, nil
}

// mergeProblem compares the certificate and the public key of the user entry. A file of the host
// was read without its private keys; one of the controller has them.
func (a *CopyFile) mergeProblem(ctx context.Context, p engine.Probe, src source, have *engine.File, d destination) (string, error) {
	from, _ := host.Redact(src.file.Data)
	merged, err := a.merge(ctx, p, have.Data, from)
	switch {
	case errors.Is(err, kubeconfig.ErrNoUser) && a.User != "":
		return "", fmt.Errorf("user: %s has no entry %q%s", d.path, a.User, schema.Suggest(a.User, usersIn(have.Data)))
	case errors.Is(err, kubeconfig.ErrNoUser):
		return "", unrelatedKubeconfig{&replaced.Problem{
			What: display.Message("%s has no certificate of this cluster's administrator, and was not changed", d.path),
			Cure: display.Message("if it should be a copy of %s, %s", a.Src, a.byHand(d)),
		}}
	case err != nil:
		return "", &replaced.Problem{What: d.path + ": " + err.Error(), Cure: a.byHand(d)}
	case !bytes.Equal(merged, have.Data):
		return "has another certificate", nil
	}
	return "", nil
}

// merge copies the user of src to dst. It uses the CAs of the cluster, so that an entry of another
// cluster with the same user name is not replaced. CAs never change during a run, so they are read
// once; without them, the CA in src is used.
func (a *CopyFile) merge(ctx context.Context, p engine.Probe, dst, src []byte) (merged []byte, err error) {
	if a.cas == nil {
		if layout, err := node.Survey(ctx, p); err == nil {
			a.cas, a.context = kube.ChainOf(kube.Inventory(layout, nil), "ca"), layout.OwnContext(a.Src)
		}
	}
	if a.context != "" && a.From == "host" {
		if src, err = kubeconfig.WithContext(src, a.context); err != nil {
			return nil, err
		}
	}
	present := pki.ParseBundle(certificate.EncodeChain(a.cas))
	return kubeconfig.MergeUser(dst, src, kubeconfig.MergeOptions{User: a.User, CA: a.cas, SameHost: a.From == "host", IsDropped: present.HasDropped})
}

// Apply implements engine.Applier.
func (a *CopyFile) Apply(ctx context.Context, h engine.Host) error {
	if a.written == nil {
		a.written = map[string]bool{}
	}
	if a.To == "controller" {
		return a.pull(ctx, h)
	}
	src, err := a.source(ctx, h)
	if err != nil {
		return err
	}
	_, err = a.each(ctx, h, func(ctx context.Context, d destination) error {
		var have *engine.File
		if isDecided := a.hasDirectory && a.Merge == "" && a.Create; isDecided { // The host reads the old file as it saves it.
			d = a.checked
		} else {
			var differs mismatch
			if have, differs, err = a.look(ctx, h, src, &d); err != nil || differs.isEmpty() {
				return err
			}
		}
		if err := a.put(ctx, h, src, have, d); err != nil {
			return fmt.Errorf("%s: %w", d.path, err)
		}
		a.written[d.path] = true
		a.warnOfLostGroup(ctx, h, have, d)
		return nil
	})
	return err
}

func (a *CopyFile) put(ctx context.Context, h engine.Host, src source, have *engine.File, d destination) error {
	opt := engine.FileOptions{Mode: d.mode, Owner: d.owner, Save: a.workspace.Replaced()}
	asUser := h.ActAs(d.user)
	if err := a.makeDirectory(ctx, h, have, d); err != nil {
		return err
	}
	switch {
	case a.Merge == "kubeconfig" && have != nil && !examine.IsBlank(*have):
		full, err := a.sourceBytes(ctx, h, src)
		if err != nil {
			return err
		}
		into, err := h.ActAs(d.user).ReadSecret(ctx, d.path)
		if err != nil {
			return err
		}
		merged, err := a.merge(ctx, h, into, full)
		if err != nil {
			return err
		}
		return asUser.WriteFile(ctx, d.path, merged, opt)
	case src.large != nil:
		f, err := src.large.Open()
		if err != nil {
			return err
		}
		defer f.Close()
		return asUser.Upload(ctx, d.path, engine.Data{Reader: f, Size: src.file.Size, SHA256: src.hash}, opt)
	case a.From == "controller":
		return asUser.WriteFile(ctx, d.path, src.file.Data, opt)
	}
	return asUser.Install(ctx, a.Src, d.path, opt)
}

// sourceBytes returns the whole source. A file of the controller is not read again, because its
// owner could replace it by a link to a secret after it was checked.
func (a *CopyFile) sourceBytes(ctx context.Context, h engine.Host, src source) ([]byte, error) {
	if a.From == "controller" {
		return src.file.Data, nil
	}
	return h.ReadSecret(ctx, a.Src)
}

// Revert implements engine.Reverter.
func (a *CopyFile) Revert(ctx context.Context, h engine.Host) error {
	return a.Restore(ctx, h, attemptOf(a.workspace, a.written))
}
