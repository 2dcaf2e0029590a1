package host

import (
	"context"
	"maps"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// Every run that changes a machine begins with its lock, and the script of the lock begins by checking
// that a run can work there (scripts/unfit.sh). CheckFit runs the same script up to that point.

// packages maps the programs that a run needs to the packages that contain them.
var packages = map[string]string{
	"awk": "mawk or gawk", "base64": "coreutils", "cp": "coreutils", "date": "coreutils", "dd": "coreutils", "find": "findutils",
	"flock": "util-linux", "grep": "grep", "head": "coreutils", "openssl": "openssl", "readlink": "coreutils", "sed": "sed",
	"sha256sum": "coreutils", "stat": "coreutils", "timeout": "coreutils",
}

// CheckFit returns the error with which a run would refuse to start on this machine, apart from the lock of
// another run. The check starts its commands in the way that a change does, but leaves the machine as it is.
func (h *Host) CheckFit(ctx context.Context) error {
	err := h.checkUpTo(ctx, "check")
	if err == nil && h.mayLogStreams() { // A run writes its files through sealed commands.
		_, err = h.script(ctx, rootScript, input{isSecret: true})
	}
	return err
}

// CheckPrograms is the part of CheckFit that needs no root, and writes nothing. A plan calls it in place of Lock.
func (h *Host) CheckPrograms(ctx context.Context) error { return h.checkUpTo(ctx, "programs") }

// checkUpTo runs the script of the lock with a TURN that ends it early.
func (h *Host) checkUpTo(ctx context.Context, turn string) error {
	const unused = "" // The script needs these arguments only to take the lock.
	out, err := h.script(ctx, lockScript, input{}, unused, h.Path(engine.LockDir),
		unused, unused, unused, unused, turn, h.neededPrograms())
	if err != nil {
		return err
	}
	return explainUnfit(strings.TrimSpace(string(out)))
}

// neededPrograms returns the programs that a run needs here, separated by spaces.
func (h *Host) neededPrograms() string {
	programs := slices.Sorted(maps.Keys(packages))
	if h.direct { // Certbook reads the keys itself.
		programs = slices.DeleteFunc(programs, func(p string) bool { return p == "openssl" })
	}
	return strings.Join(programs, " ")
}

// explainUnfit turns a line of unfit.sh into an error. Any other line gives nil.
func explainUnfit(line string) error {
	problem, isUnfit := strings.CutPrefix(line, "unfit ")
	if !isUnfit {
		return nil
	}
	kind, detail, _ := strings.Cut(display.Line(problem), " ")
	programs := strings.Fields(detail)
	switch {
	case kind == "missing":
		return display.WithFix(display.Errorf("missing on the host: %s", strings.Join(programs, ", ")),
			display.Message("install %s", packagesOf(programs)))
	case kind == "broken":
		return display.WithFix(display.Errorf("%s cannot start on the host", detail),
			display.Message("'%s' shows why; install %s again", versionCommand(detail), packagesOf(programs)))
	case kind == "busybox":
		return display.WithFix(display.Errorf("the host has only busybox's version of %s, which lacks options that a run needs", strings.Join(programs, ", ")),
			display.Message("install %s", packagesOf(programs)))
	case detail == "No space left on device", detail == "Disk quota exceeded":
		return display.WithFix(display.Errorf("the disk of %s is full (%s)", engine.LockDir, detail),
			display.Message("delete files there, as a run keeps its lock and the old files in that directory"))
	case detail == "Permission denied":
		return display.WithFix(display.Errorf("cannot write to %s (%s)", engine.LockDir, detail),
			display.Message("runs that change something need root"))
	}
	return display.WithFix(display.Errorf("cannot write to %s (%s)", engine.LockDir, detail),
		display.Message("make it a writable directory, as a run keeps its lock and the old files there"))
}

// packagesOf names the packages that contain some programs.
func packagesOf(programs []string) string {
	var names []string
	for _, p := range programs {
		if !slices.Contains(names, packages[p]) {
			names = append(names, packages[p])
		}
	}
	return strings.Join(names, ", ")
}

// versionCommand returns the command that prints the version of a program. Old versions of openssl reject --version.
func versionCommand(program string) string {
	if program == "openssl" {
		return "openssl version"
	}
	return program + " --version"
}
