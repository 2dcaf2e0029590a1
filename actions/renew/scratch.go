package renew

import (
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// kubeadmTimeout is the timeout of one kubeadm command, which may hang reading the cluster's
// configuration through a load balancer that drops packets.
const kubeadmTimeout = 90 * time.Second

// makeCopies returns the command that copies files below root to dest. Each entry has the
// paths of source and copy.
func makeCopies(root, dest string, files [][2]string) engine.Command {
	args := []string{root, dest}
	var same []string
	for _, f := range files {
		if f[0] == f[1] {
			same = append(same, f[0])
		} else {
			args = append(args, f[0], f[1])
		}
	}
	return engine.Script("copy the files that kubeadm reads", copyTree, append(append(args, "--"), same...)...)
}

// killed is the lowest exit status of a program that was killed by a signal.
const killed = 128

// scratchConfig is the path of kubeadm's configuration inside the scratch directory.
const scratchConfig = "/etc/kubernetes/certbook-kubeadm.yaml"

// networkFiles are the files that kubeadm needs to resolve the API server's name.
var networkFiles = []string{"/etc/resolv.conf", "/etc/hosts", "/etc/nsswitch.conf"}

// basis is the input of a renewal on copies.
type basis struct {
	layout  kube.Layout
	version kube.Version
	now     time.Time
	network []engine.File
}

// Apply implements engine.Applier: renew copies, check them, install them.
func (a *RenewCerts) Apply(ctx context.Context, h engine.Host) error {
	a.replaced.Dir = a.workspace.Replaced()
	b := basis{version: a.version}
	err := node.Parallel(
		func() (err error) { b.layout, b.now, err = node.SurveyNow(ctx, h); return err },
		func() (err error) { b.network, err = h.ReadFiles(ctx, networkFiles...); return err },
	)
	switch {
	case err != nil:
	case a.signs():
		err = a.signCopies(ctx, h, b)
	default:
		err = a.onCopies(ctx, h, b, a.config)
	}
	if removeErr := a.removeScratch(context.WithoutCancel(ctx), h); err == nil {
		err = removeErr
	}
	if err == nil {
		a.applied = true
	}
	return err
}

// onCopies tries the chosen configuration, and a generated one if the cluster's is of no use.
func (a *RenewCerts) onCopies(ctx context.Context, h engine.Host, b basis, config []byte) error {
	if err := a.copies(ctx, h, b.layout, b.network); err != nil {
		return err
	}
	output, err := a.renewCopies(ctx, h, b, config)
	unread := output.Fallback && config == nil
	if err == nil && !unread {
		err = a.judgeCopies(ctx, h, b.layout)
	}
	switch {
	case config == nil && errors.Is(err, errKeyType):
		a.warnings = append(a.warnings, "the cluster's configuration has another type of key than the certificates; "+fromDisk)
	case err != nil:
		return err
	case unread:
		a.warnings = append(a.warnings, configurationWarning(ctx, h, b, output))
	default:
		return a.installCopies(ctx, h)
	}
	a.fellBack = true
	if config, err = diskConfig(b.layout, b.version, a.Before); err != nil {
		return err
	}
	return a.onCopies(ctx, h, b, config)
}

// Errors of judgeCopies.
var (
	errWrong   = errors.New("kubeadm generated wrong certificates; nothing was installed")
	errKeyType = fmt.Errorf("%w", errWrong) // another configuration may help
)

// chooseConfig returns the configuration for kubeadm, or nil to let it read the cluster's.
// That is pointless if admin.conf does not work. It fails if a configuration could not be
// generated, whether or not one is needed now: the API may stop answering.
func (a *RenewCerts) chooseConfig(ctx context.Context, p engine.Probe, b basis) ([]byte, error) {
	if a.Config != "" {
		files, err := p.ReadFiles(ctx, a.Config)
		switch {
		case err != nil:
			return nil, err
		case len(files) == 0:
			return nil, fmt.Errorf("config: no file %s", a.Config)
		case files[0].Err != "":
			return nil, fmt.Errorf("config: %s: %s", a.Config, files[0].Err)
		}
		return files[0].Data, nil
	}
	config, err := diskConfig(b.layout, b.version, a.Before)
	why := a.adminProblem(b)
	if err != nil || why == "" {
		return nil, err
	}
	a.fellBack = true
	a.warnings = append(a.warnings, display.Message("admin.conf is %s, so the cluster's configuration cannot be read; %s", why, fromDisk))
	return config, nil
}

// adminProblem says why kubeadm cannot use the copy of admin.conf, or "".
func (a *RenewCerts) adminProblem(b basis) string {
	admin := kube.Find(kube.Inventory(b.layout, nil), "admin.conf")
	switch s := admin.State(b.now, 0); {
	case s != kube.OK && s != kube.Due:
		return string(s)
	case !plain(b.layout, admin.Path), slices.ContainsFunc(a.targets, func(t target) bool { return t.Name == admin.Name && t.needsStandIn(b.layout) }):
		return "not as kubeadm wrote it"
	}
	return ""
}

// fromDisk ends the warning that kubeadm cannot read the cluster's configuration.
const fromDisk = "kubeadm uses one generated from the certificates on disk"

// configurationWarning says why kubeadm could not read the cluster's configuration. kubeadm
// itself does not say why, but the API server may.
func configurationWarning(ctx context.Context, p engine.Probe, b basis, output kube.RenewOutput) string {
	reason := ""
	answers, err := node.QueryCluster(ctx, p, b.layout, kube.ConfigurationPath)
	if err == nil {
		reason, err = kube.StoredConfiguration(answers[0], b.version)
	}
	if err != nil && !errors.Is(err, node.ErrNoCluster) {
		reason = err.Error()
	}
	if failed, _ := output.Of(""); failed.Detail != "" {
		reason = strings.TrimPrefix(reason+"; "+failed.Detail, "; ")
	}
	if reason != "" {
		reason = " (" + reason + ")"
	}
	return display.Message("kubeadm %s could not read the cluster's configuration, ConfigMap kube-system/kubeadm-config%s; %s", b.version, reason, fromDisk)
}

func diskConfig(layout kube.Layout, version kube.Version, before schema.Duration) ([]byte, error) {
	return kube.ClusterConfig(layout, version, kube.Inventory(layout, nil), before.Std())
}

// copies makes new copies of the files that kubeadm reads.
func (a *RenewCerts) copies(ctx context.Context, h engine.Host, layout kube.Layout, network []engine.File) error {
	// To read the cluster's configuration, kubeadm looks up the node by the name in the
	// kubelet's certificate, and reads the CRI socket from the kubelet's files.
	copies := kubeadmFiles(layout, "/etc/kubernetes/kubelet.conf", layout.Kubelet.ClientPEM, layout.Kubelet.ClientFile,
		"/var/lib/kubelet/config.yaml", "/var/lib/kubelet/instance-config.yaml", "/var/lib/kubelet/kubeadm-flags.env")
	for _, f := range node.KubeFiles(network) {
		copies = append(copies, copyPaths(f))
	}
	if _, err := h.Exec(ctx, makeCopies(h.Path("/"), h.Path(a.workspace.Scratch()), copies)); err != nil {
		return fmt.Errorf("copies in %s: %w", a.workspace.Scratch(), err)
	}
	return a.writeStandIns(ctx, h, layout)
}

// renewCopies runs kubeadm to renew the copies of the targets.
func (a *RenewCerts) renewCopies(ctx context.Context, h engine.Host, b basis, config []byte) (kube.RenewOutput, error) {
	opt := kube.RenewOptions{RootFS: h.Path(a.workspace.Scratch())}
	if config != nil {
		opt.Config = scratchConfig
		if err := h.WriteFile(ctx, path.Join(a.workspace.Scratch(), scratchConfig), config, engine.FileOptions{Mode: 0o600}); err != nil {
			return kube.RenewOutput{}, err
		}
	} else if b.layout.CertificatesDir != kube.DefaultCertificatesDir {
		opt.CertDir = b.layout.CertificatesDir
	}
	var all kube.RenewOutput
	names, disguised := a.commands(b)
	for _, name := range names {
		var output kube.RenewOutput
		var err error
		if name == disguised {
			output, err = renewDisguised(ctx, h, b, name, opt)
		} else {
			output, err = renewOne(ctx, h, b.version, name, opt)
		}
		if err != nil {
			return all, err
		}
		all.Outcomes = append(all.Outcomes, output.Outcomes...)
		all.Fallback = all.Fallback || output.Fallback
		if all.Fallback && config == nil {
			break // kubeadm used its defaults: run it again with a configuration
		}
	}
	return all, nil
}

// kubeadmFiles returns the files that kubeadm reads, and those of others that exist.
func kubeadmFiles(layout kube.Layout, others ...string) [][2]string {
	var list [][2]string
	seen := map[string]bool{}
	add := func(p string) {
		if f, ok := layout.File(p); ok && f.Err == "" && !seen[p] {
			seen[p] = true
			list = append(list, copyPaths(f))
		}
	}
	for _, c := range layout.Certs() {
		if strings.HasPrefix(c.Name, "kubelet") {
			continue
		}
		add(c.Path)
		add(c.KeyPath)
	}
	add(path.Join(layout.CertificatesDir, "sa.key"))
	add(path.Join(layout.CertificatesDir, "sa.pub"))
	for _, p := range others {
		add(p)
	}
	return list
}

// copyPaths returns the real path of a file, and the path at which kubeadm reads it.
func copyPaths(f kube.File) [2]string {
	return [2]string{strings.TrimPrefix(real(f), "/"), strings.TrimPrefix(f.Path, "/")}
}

// commands returns the arguments for kubeadm: "all" if every certificate is a target,
// otherwise their names, one command each. disguised is the one for renewDisguised, if any.
func (a *RenewCerts) commands(b basis) (names []string, disguised string) {
	for _, t := range a.targets {
		names = append(names, t.Name)
		if b.layout.Regroups(b.version, t.Name, t.want) {
			disguised = t.Name
		}
	}
	for _, c := range kube.AllIssued() {
		if disguised != "" || !c.Optional() && !slices.Contains(names, c.Name) {
			return names, disguised
		}
	}
	return []string{"all"}, ""
}

// renewDisguised renews a certificate whose groups kubeadm would change. kubeadm goes by the name
// of the file, so the copy takes the place of another one of the same CA meanwhile.
func renewDisguised(ctx context.Context, h engine.Host, b basis, name string, opt kube.RenewOptions) (kube.RenewOutput, error) {
	const other = "apiserver"
	exchange := engine.Script("exchange the copies of "+name+" and "+other, exchangeScript, path.Join(opt.RootFS, b.layout.CertificatesDir), name, other)
	if _, err := h.Exec(ctx, exchange); err != nil {
		return kube.RenewOutput{}, err
	}
	output, err := renewOne(ctx, h, b.version, other, opt)
	if err == nil {
		_, err = h.Exec(ctx, exchange)
	}
	return output, err
}

func renewOne(ctx context.Context, h engine.Host, version kube.Version, name string, opt kube.RenewOptions) (kube.RenewOutput, error) {
	argv, err := kube.RenewArgv(version, name, opt)
	if err != nil {
		return kube.RenewOutput{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, kubeadmTimeout)
	defer cancel()
	out, err := h.Exec(ctx, engine.Command{Argv: argv, Env: node.NoProxy})
	var exit *engine.ExitError
	if err != nil && !errors.As(err, &exit) {
		return kube.RenewOutput{}, err
	}
	parsed := kube.ParseRenew(out.Stdout, out.Stderr, out.Code)
	// An error without the name of a certificate may be about the configuration, or about
	// defaults that kubeadm cannot determine: it is run again with a generated configuration.
	if _, unnamed := parsed.Of(""); opt.Config == "" && (parsed.Fallback || unnamed && out.Code < killed) {
		parsed.Fallback = true
		return parsed, nil
	}
	if parsed.NoOp {
		return parsed, fmt.Errorf("'%s' printed its help and did nothing", strings.Join(argv[:min(4, len(argv))], " "))
	}
	for _, o := range parsed.Outcomes {
		if o.Status == kube.RenewFailed {
			return parsed, fmt.Errorf("kubeadm %s: renew %s: %s", version, name, o.Detail)
		}
	}
	return parsed, nil
}

// judgeCopies checks every new certificate before anything is installed, and restores the
// parts of kubeconfigs that kubeadm removes.
func (a *RenewCerts) judgeCopies(ctx context.Context, h engine.Host, layout kube.Layout) error {
	var paths, keys []string
	for _, t := range a.targets {
		paths = append(paths, path.Join(a.workspace.Scratch(), t.Path))
		keys = append(keys, path.Join(a.workspace.Scratch(), t.KeyPath))
	}
	var files []engine.File
	var public map[string][]byte
	var now time.Time
	err := node.Parallel(
		func() (err error) { files, err = h.ReadFiles(ctx, paths...); return err },
		func() (err error) { public, err = h.PublicKeys(ctx, keys...); return err },
		func() (err error) { now, err = h.Now(ctx); return err },
	)
	if err != nil {
		return err
	}
	copies := node.KubeFiles(files)
	for i := range copies {
		copies[i].Path = strings.TrimPrefix(copies[i].Path, a.workspace.Scratch())
	}
	after, before := kube.Inventory(layout, copies), kube.Inventory(layout, nil)
	var problems []string
	wrong := errWrong
	for _, t := range a.targets {
		findings := t.judge(kube.Find(after, t.Name).Leaf(), kube.ChainOf(before, t.CA), public[path.Join(a.workspace.Scratch(), t.KeyPath)], now)
		if kube.HasFatal(findings) {
			problems = append(problems, fmt.Sprintf("%s: %s", t.Name, kube.Explain(findings)))
		}
		if slices.ContainsFunc(findings, func(f kube.Finding) bool { return f.Kind == kube.AlgorithmChanged && f.Severity == kube.Fatal }) {
			wrong = errKeyType
		}
	}
	if len(problems) > 0 {
		return display.Errorf("%w: %s", wrong, strings.Join(problems, "; "))
	}
	for _, t := range a.targets {
		fresh, ca := path.Join(a.workspace.Scratch(), t.Path), kube.ChainOf(before, t.CA)
		i := slices.IndexFunc(copies, func(f kube.File) bool { return f.Path == t.Path })
		data, err := keepChain(ctx, h, t.Found, fresh, copies[i].Data, ca)
		if err != nil {
			return err
		}
		if t.Kind != kube.KindKubeconfig {
			continue
		}
		if err := restoreRest(ctx, h, layout, t, fresh, data, ca); err != nil {
			return err
		}
	}
	return nil
}

// keepChain appends the intermediate CAs of the old certificate to the new one, because
// kubeadm omits them and clients may only trust the root. data is the content of the new
// file; the changed content is returned.
func keepChain(ctx context.Context, h engine.Host, t kube.Found, fresh string, data []byte, ca []*x509.Certificate) ([]byte, error) {
	if len(t.Chain) < 2 {
		return data, nil
	}
	if t.Kind != kube.KindKubeconfig {
		made, err := certificate.ParseChain(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", fresh, err)
		}
		data = certificate.EncodeChain(append(made[:1], certificate.Issuers(made[0], t.Chain[1:], ca)...))
		return data, h.WriteFile(ctx, fresh, data, engine.FileOptions{})
	}
	config, err := kubeconfig.ParseKubeconfig(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", fresh, err)
	}
	_, user, err := config.Current()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", fresh, err)
	}
	leaf, err := user.Leaf()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", fresh, err)
	}
	text, swaps := kubeconfig.ChainLine(data, append([]*x509.Certificate{leaf}, certificate.Issuers(leaf, t.Chain[1:], ca)...))
	if err := (swap{text: text, file: fresh, out: fresh, swaps: swaps}).apply(ctx, h); err != nil {
		return nil, err
	}
	f, err := node.ReadFile(ctx, h, fresh)
	if err != nil || f == nil {
		return nil, fmt.Errorf("%s no longer exists: %v", fresh, err)
	}
	return f.Data, nil
}

// restoreRest undoes other changes of kubeadm to a kubeconfig than the new certificate and key:
// it changes the order, and drops comments and all but the first CA of a bundle. If the file
// does not have one field per line, only the bundle is restored.
func restoreRest(ctx context.Context, h engine.Host, layout kube.Layout, t target, fresh string, renewed []byte, ca []*x509.Certificate) error {
	old, _ := layout.File(t.Path)
	if len(ca) > 1 && kubeconfig.KeptCA(old.Data, ca) == nil {
		if err := setCluster(ctx, h, fresh, renewed, kubeconfig.Cluster{CAData: certificate.EncodeChain(ca)}); err != nil {
			return err
		}
	}
	done, err := carryOver(ctx, h, t.text(layout), fresh, renewed, ca)
	if done || err != nil {
		return err
	}
	if standIn := t.needsStandIn(layout); standIn && hasMore(old.Data) || !standIn && t.signed {
		return fmt.Errorf("%s: %w", t.Path, errFormat)
	}
	return setCluster(ctx, h, fresh, renewed, kubeconfig.Cluster{CAData: kubeconfig.KeptCA(old.Data, ca)})
}

// installCopies replaces the old files, all together, because etcd reads its certificate and
// key at every handshake.
func (a *RenewCerts) installCopies(ctx context.Context, h engine.Host) error {
	var files []engine.Copy
	for _, t := range a.targets {
		for _, p := range slices.Compact([]string{t.KeyPath, t.Path}) {
			files = append(files, engine.Copy{Src: path.Join(a.workspace.Scratch(), p), Dst: p})
		}
	}
	return a.replaced.InstallAll(ctx, h, files)
}

// removeScratch removes the copies, which contain private keys.
func (a *RenewCerts) removeScratch(ctx context.Context, h engine.Host) error {
	_, err := h.Exec(ctx, engine.Command{Argv: []string{"rm", "-rf", "--", h.Path(a.workspace.Scratch())}})
	if err != nil {
		return fmt.Errorf("scratch directory: %w", err)
	}
	return nil
}
