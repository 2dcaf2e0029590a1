package startinputs

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"certbook/actions/internal/hostio/startup"
	model "certbook/actions/internal/model/process"
	"certbook/actions/internal/model/unitfile"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

const kubelet = "kubelet"

// examineKubelet examines the inputs of the kubelet's unit, and what only a kubelet needs.
func (p *process) examineKubelet(ctx context.Context, s unitfile.Service, inputs []input, loaded loadedUnit) {
	programFile := programOf(s.Command()[0])
	settings := model.ReadKubelet(p.args, (&reader{probe: p.probe}).in(ctx))
	hasConfig := p.args.Value("config") != "" && len(settings.Files) > 0
	if hasConfig {
		for _, file := range settings.Files {
			inputs = append(inputs, input{path: file, namedBy: "--config-dir", format: typedConfig})
		}
	}
	if p.canBootstrap(ctx) {
		inputs = slices.DeleteFunc(inputs, func(in input) bool { return in.namedBy == "--kubeconfig" })
	}
	p.examineInputs(ctx, inputs)
	if len(p.obstacles) > 0 || p.hasPendingInput {
		return
	}

	// The flags are only known if systemd starts the kubelet itself, and no script adds others.
	startsKubeletItself := loaded.get("Program") == programFile || p.isBinaryOfKubelet(ctx, programFile)
	if startsKubeletItself {
		p.examineLostFlags(loaded)
	}
	if len(p.obstacles) == 0 && p.hasNewInput && isLiteral(s) {
		p.tryKubelet(ctx, programFile, inputs)
	}
	if len(p.obstacles) == 0 && hasConfig && (p.hasNewInput || loaded.get("Swap") != "") {
		p.examineSettings(ctx, settings, loaded)
	}
}

func (p *process) isBinaryOfKubelet(ctx context.Context, file string) bool {
	out, _ := p.probe.Query(ctx, engine.Command{Argv: []string{"head", "-c", "4", "--", file}})
	return path.Base(file) == kubelet && string(out.Stdout) == "\x7fELF"
}

// canBootstrap reports whether the kubelet can get a new kubeconfig by itself.
func (p *process) canBootstrap(ctx context.Context) bool {
	file := p.args.Value("bootstrap-kubeconfig")
	return isPlainPath(file) && !p.isMissing(ctx, file)
}

// examineLostFlags compares the flags of the running kubelet with those of the next one. That is the only trace of a
// drop-in or an optional environment file that was removed.
func (p *process) examineLostFlags(loaded loadedUnit) {
	var lost []string
	for _, flag := range loaded["Flag"] {
		if !slices.Contains(flagNames(p.args), flag) {
			lost = append(lost, "--"+flag)
		}
	}
	// Without one of these flags, the kubelet would leave the cluster, or stop its static pods.
	vital := slices.DeleteFunc(slices.Clone(lost), func(flag string) bool {
		return flag != "--config" && flag != "--kubeconfig"
	})
	hasOwnName := loaded.get("Node") != "" && !strings.EqualFold(loaded.get("Node"), loaded.get("Host"))
	if hasOwnName && p.args.Value("hostname-override") == "" {
		vital = append(vital, "--hostname-override="+loaded.get("Node"))
	}
	if len(vital) > 0 {
		p.refuse(display.Message("it runs with %s, which its unit and environment files no longer set",
			display.Names(vital, 0)),
			display.Message("put back the drop-in 10-kubeadm.conf or /var/lib/kubelet/kubeadm-flags.env; "+
				"'ps -fww -C kubelet' shows the old flags"))
	}
	if len(lost) > 0 && !p.hasNewInput {
		p.hasNewInput = true
		p.changed = append(p.changed, display.Message("its flags, without %s", strings.Join(lost, " ")))
	}
}

// examineSettings looks for valid settings that do not fit the host.
func (p *process) examineSettings(ctx context.Context, settings model.Kubelet, loaded loadedUnit) {
	layout, err := node.Survey(ctx, p.probe)
	if err != nil {
		return
	}
	configFile := settings.ConfigFile
	if loaded.get("Swap") != "" && !settings.AllowsSwap() {
		p.refuse(display.Message("swap is enabled"),
			display.Message("run 'swapoff -a' and remove the swap from /etc/fstab, or set failSwapOn: false in %s",
				configFile))
	}
	hasStaticPods := slices.ContainsFunc(layout.Pods.Manifests, func(m kube.Manifest) bool {
		return m.Unit == "" && slices.Contains(kube.Components(), m.Component)
	})
	if hasStaticPods && settings.Text("pod-manifest-path", "staticPodPath") == "" {
		p.refuse(display.Message("%s has no staticPodPath, and without it the kubelet stops the control plane",
			configFile),
			display.Message("set staticPodPath: %s in %s", layout.ManifestsDir, configFile))
	}
	if p.hasNewInput {
		if runtime, err := kube.DetectRuntime(layout); err == nil && p.isMissing(ctx, runtime.Socket()) {
			p.refuse(display.Message("%s (%s) %s", runtime.Socket(), runtime.From, display.Message("is missing")),
				display.Message("start the container runtime, or correct the kubelet's setting"))
		}
		p.obstacles = append(p.obstacles, p.missingResolvConf(ctx, settings.ResolvConf())...)
	}
}

var (
	kubeletVersion = lazy.Regexp(`(?m)^Kubernetes (v\S+)`)
	namedFlag      = lazy.Regexp(`--[a-z][\w-]*`)

	// invalidPort matches the complaint that try-kubelet.sh provokes.
	invalidPort = lazy.Regexp(`(, )?invalid configuration: [pP]ort \(--port\) -1[\w ]*(, inclusive)?(, )?`)
)

// tryKubelet has the installed kubelet judge its flags and its configuration.
func (p *process) tryKubelet(ctx context.Context, programFile string, inputs []input) {
	if path.Base(programFile) != kubelet {
		return
	}
	argv := append([]string{programFile}, p.args...)
	for _, flag := range []string{"log-file", "log-dir"} {
		if p.args.Value(flag) != "" { // The try must not touch the log of the running kubelet.
			argv = append(argv, "--"+flag+"=", "--logtostderr=true")
		}
	}
	out, err := p.probe.Query(ctx,
		engine.Script("check the kubelet's flags and configuration", tryKubeletScript, argv...))
	status, log, _ := strings.Cut(string(out.Stdout), "\n")
	const timedOut = "124"
	if err != nil || status == "" || status == timedOut {
		return
	}
	version, i := kubeletVersion().FindStringSubmatch(log), slices.Index(p.changed, programFile)
	if version != nil && i >= 0 {
		p.changed[i] += " " + version[1]
	}

	reason := startup.FatalError(invalidPort().ReplaceAllString(log, " "))
	onlyPortIsInvalid := invalidPort().MatchString(log) && !strings.Contains(reason, "[")
	switch {
	case status != "0" && reason == "":
		p.refuse(display.Message("'%s --version' exits with the status %s", programFile, status),
			display.Message("install the package of %s again", programFile))
	case reason != "" && !onlyPortIsInvalid:
		reason, _, _ = strings.Cut(reason, ", path: &TypeMeta")
		p.refuse(display.Message("it rejects its settings: %s", display.Verbatim(reason)),
			display.Message("correct that in %s", p.fileWith(ctx, namedFlag().FindString(reason), inputs)))
	}
}

// fileWith returns the unit or environment file that sets a flag, or else the files that most likely have a mistake.
func (p *process) fileWith(ctx context.Context, flag string, inputs []input) string {
	for _, in := range slices.Backward(inputs) {
		maySetFlags := in.format == anyFile || in.format == anyPath
		if flag == "" || !maySetFlags || !isPlainPath(in.path) {
			continue
		}
		if data, _ := p.read(ctx, in.path); strings.Contains(string(data), flag) {
			return in.path
		}
	}
	return cmp.Or(display.Names(p.changedSettings(inputs), 0), p.args.Value("config"), inputs[0].path)
}

// changedSettings returns the inputs that have changed, except for the programs.
func (p *process) changedSettings(inputs []input) (files []string) {
	for _, in := range inputs {
		if in.format != program && slices.Contains(p.changed, in.path) && !slices.Contains(files, in.path) {
			files = append(files, in.path)
		}
	}
	return files
}
