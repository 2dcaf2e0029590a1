package startinputs

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/model/unitfile"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// loadedUnit has the lines that definition.sh has printed, by their keys.
type loadedUnit map[string][]string

func (u loadedUnit) get(key string) string { return cmp.Or(u[key]...) }

func (h *host) readLoadedUnit(ctx context.Context, name string) loadedUnit {
	loaded := loadedUnit{}
	if kubeapi.Simulated(h.probe) { // A directory has neither the units nor the programs of a host.
		return loaded
	}
	out, _ := h.probe.Query(ctx, engine.Script("find the files of "+name, definitionScript, name))
	for line := range strings.Lines(string(out.Stdout)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		loaded[key] = append(loaded[key], value)
	}
	return loaded
}

// examineUnit examines a systemd service.
func (p *process) examineUnit(ctx context.Context, name string) {
	var unit node.Unit
	var loaded loadedUnit
	err := node.Parallel(
		func() (err error) { unit, err = node.ShowUnit(ctx, p.probe, name); return err },
		func() error { loaded = p.readLoadedUnit(ctx, name); return nil },
	)
	p.isUnread = err != nil
	isRunningService := unit.Active == "active" && path.Ext(loaded.get("FragmentPath")) == ".service"
	ignoresFilesOnDisk := p.restart.NoDaemonReload && loaded.get("NeedDaemonReload") == "yes"
	if !isRunningService || ignoresFilesOnDisk {
		return
	}
	p.started, p.onHost = unit.Started, path.Clean
	p.restartCommand = engine.Command{Argv: []string{"systemctl", "restart", name}}.Line()

	service, inputs, isKnown := p.readDefinition(ctx, loaded)
	command := service.Command()
	switch {
	case p.restart.OnlyReloads && (!isKnown || len(command) == 0):
		return
	case !isKnown:
		p.examineInputs(ctx, inputs)
		return
	case len(command) == 0 && loaded.get("Program") != "":
		p.refuse(display.Message("its unit has no ExecStart"),
			display.Message("correct the files that 'systemctl cat %s' shows", name))
		return
	case len(command) == 0:
		return
	}

	p.args = slices.Concat(command[1:], flagsInVariables(p.name, service.Variables, command[1:]))
	if p.restart.OnlyReloads {
		p.testConfig(ctx, service)
		return
	}
	p.onHost = func(file string) string {
		if slices.ContainsFunc(service.MountPoints, func(dir string) bool { return isWithin(file, dir) }) {
			return ""
		}
		return path.Clean(file)
	}
	inputs = append(inputs, p.inputsOfCommands(service)...)
	if p.name == kubelet {
		if turnsSwapOff := strings.Contains(strings.Join(service.StartPre, " "), "swapoff"); turnsSwapOff {
			delete(loaded, "Swap")
		}
		p.examineKubelet(ctx, programOf(command[0]), inputs, loaded)
	} else {
		p.examineInputs(ctx, inputs)
		p.testConfig(ctx, service)
	}
}

// readDefinition parses a service as systemd would after a daemon-reload, and returns its unit and environment files.
// isKnown is false unless it has got the content of all that exist.
func (p *process) readDefinition(
	ctx context.Context, loaded loadedUnit,
) (s unitfile.Service, inputs []input, isKnown bool) {
	files, err := p.unitFiles(ctx, loaded)
	if err != nil {
		return s, nil, false
	}
	if len(files) == 0 {
		unitFile := input{path: loaded.get("FragmentPath"), namedBy: display.Message("its unit"), format: anyFile}
		return s, []input{unitFile}, false
	}
	for _, file := range files {
		s.Read(file.Data)
		inputs = append(inputs, input{
			path: file.Path, namedBy: display.Message("its unit"), format: anyFile, need: optional,
		})
	}
	isUnknown := func(f engine.File) bool { return f.Err != "" || f.Pending }
	if slices.ContainsFunc(files, isUnknown) {
		return s, inputs, false
	}

	var patterns []string
	for _, file := range s.EnvironmentFiles {
		in := input{path: file.Path, namedBy: "EnvironmentFile", format: anyFile}
		if isPattern := strings.ContainsAny(file.Path, "*?["); file.IsOptional || isPattern {
			in.format, in.need = anyPath, optional
		}
		inputs, patterns = append(inputs, in), append(patterns, file.Path)
	}
	if len(patterns) == 0 {
		return s, inputs, true
	}
	files, err = p.probe.ReadFiles(ctx, patterns...)
	for _, file := range files {
		s.ReadEnvironment(file.Data)
	}
	hasSpecifier := strings.Contains(strings.Join(patterns, ""), "%")
	return s, inputs, err == nil && !hasSpecifier && !slices.ContainsFunc(files, isUnknown)
}

// unitFiles returns the unit file, and then its drop-ins in the order of their names. A file hides those with the same
// name in later directories. The result is empty if there is no unit file.
func (p *process) unitFiles(ctx context.Context, loaded loadedUnit) ([]engine.File, error) {
	fragment := loaded.get("FragmentPath")
	var patterns []string
	for _, dir := range unitfile.Dirs {
		if !strings.Contains(fragment, "/systemd/system/") { // The unit is generated, transient, or a user's.
			dir = path.Dir(fragment)
		}
		patterns = append(patterns, path.Join(dir, path.Base(fragment)), path.Join(dir, loaded.get("Id")+".d/*.conf"))
	}
	patterns = slices.Concat(patterns, []string{fragment}, strings.Fields(loaded.get("DropInPaths")))
	found, err := p.probe.ReadFiles(ctx, patterns...)

	byName := map[string]engine.File{}
	for _, file := range slices.Backward(found) {
		byName[path.Base(file.Path)] = file
	}
	unitFile, exists := byName[path.Base(fragment)]
	if !exists {
		return nil, err
	}
	delete(byName, path.Base(fragment))
	files := []engine.File{unitFile}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		files = append(files, byName[name])
	}
	return files, err
}

// inputsOfCommands returns the programs of a service, its working directory, and the files in its arguments.
func (p *process) inputsOfCommands(s unitfile.Service) []input {
	inputs := []input{
		{path: programOf(s.Start), namedBy: "ExecStart", format: program},
		{path: s.WorkingDirectory, namedBy: "WorkingDirectory", format: anyPath},
	}
	mayWriteItsConfig := false
	for _, command := range s.StartPre {
		if mayFail := strings.HasPrefix(strings.TrimLeft(command, "@+!:"), "-"); !mayFail {
			inputs = append(inputs, input{path: programOf(command), namedBy: "ExecStartPre", format: program})
		}
		isSelfTest := programOf(command) == programOf(s.Start) // haproxy and nginx have one.
		mayWriteItsConfig = mayWriteItsConfig || !isSelfTest && !p.isKubernetes()
	}
	// A program such as docker may run the component, and give its paths another meaning.
	isWrapped := p.isKubernetes() && path.Base(programOf(s.Start)) != p.name
	for _, in := range p.inputsOfFlags() {
		if mayWriteItsConfig || isWrapped {
			in.need = optional
		}
		inputs = append(inputs, in)
	}
	return inputs
}

// isLiteral reports whether systemd would pass some arguments as they are, and none has lost a secret.
func isLiteral(args []string) bool {
	line := strings.Join(args, " ")
	return !strings.ContainsAny(line, `%\`) && !strings.Contains(line, redacted)
}

// programOf returns the program in a command of a unit, without the prefixes of systemd.
func programOf(command string) string {
	return strings.TrimLeft(cmp.Or(unitfile.Words(command)...), "-@+!:")
}

// flagsInVariables returns the flags that etcd takes from variables such as ETCD_CERT_FILE, in addition to args.
func flagsInVariables(name string, variables map[string]string, args kube.Args) (flags []string) {
	if name != kube.Etcd {
		return nil
	}
	for _, variable := range slices.Sorted(maps.Keys(variables)) {
		suffix, isFlag := strings.CutPrefix(variable, "ETCD_")
		flag := strings.ReplaceAll(strings.ToLower(suffix), "_", "-")
		if isFlag && args.Value(flag) == "" {
			flags = append(flags, "--"+flag+"="+variables[variable])
		}
	}
	return flags
}
