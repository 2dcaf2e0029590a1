package forecast

import (
	"cmp"
	"maps"
	"slices"
	"sync"
)

// Run is the part of the forecast that all hosts share. Its zero value is ready, and its methods may be called
// concurrently.
type Run struct {
	mu sync.Mutex

	hasOtherChanges   bool
	files             []string          // These paths are written on any machine.
	blindWriters      []string          // These steps may write anything.
	controllerWriters map[string]string // It has the HOST/STEP that writes each file on the controller.
}

// Host is the forecast for one host. Only the goroutine that works on the host may use it.
type Host struct {
	run  *Run
	name string

	pending      map[string]File // It has the last write of each path.
	companions   map[string]File // It is the same for Step.Companions.
	regularFiles []File          // No step that may write anything has followed these.

	hasOtherChanges bool
	hasBlindWriter  bool   // A harmless command, or a step that changes this host, may write anything.
	lastCommand     string // It is the last command that is not harmless.
	unknownFrom     string
}

// NewHost returns the empty forecast for a host of the run.
func (r *Run) NewHost(name string) *Host {
	return &Host{run: r, name: name, pending: map[string]File{}, companions: map[string]File{}}
}

// Branch returns a forecast that begins with the pending files of this one. What is added to it stays there.
func (h *Host) Branch() *Host {
	branch := new(Run).NewHost(h.name)
	maps.Copy(branch.pending, h.pending)
	return branch
}

// Add records a step that has something to do, or may have.
func (h *Host) Add(step Step) {
	run := h.run
	run.mu.Lock()
	defer run.mu.Unlock()
	for _, file := range step.Files {
		h.addFile(file)
	}
	for _, name := range step.Companions {
		h.companions[name] = File{Path: name, Step: step.ID}
	}
	if step.WritesRegularFiles {
		h.regularFiles = append(h.regularFiles, step.Files...)
	}
	if step.HasOtherChanges && !step.IsHarmless {
		h.hasOtherChanges, run.hasOtherChanges = true, true
		if step.IsCommand {
			h.lastCommand = step.ID
		}
	}
	if step.mayWriteAnything() {
		h.regularFiles = nil
		h.hasBlindWriter = h.hasBlindWriter || step.ChangesHost || step.IsHarmless
		run.blindWriters = append(run.blindWriters, step.ID)
	}
	if step.hidesLaterSteps() {
		h.unknownFrom = cmp.Or(h.unknownFrom, step.ID)
	}
}

func (h *Host) addFile(file File) {
	h.run.files = append(h.run.files, file.Path)
	if !file.OnController {
		h.pending[file.Path] = file
		return
	}
	if h.run.controllerWriters == nil {
		h.run.controllerWriters = map[string]string{}
	}
	h.run.controllerWriters[file.Path] = h.name + "/" + file.Step
}

// Pending returns the files of the host that steps would write, by path. The map grows with the forecast.
func (h *Host) Pending() map[string]File { return h.pending }

// PendingWithCompanions returns a copy of [Host.Pending] that also has the companions of those files.
func (h *Host) PendingWithCompanions() map[string]File {
	all := maps.Clone(h.companions)
	maps.Copy(all, h.pending)
	return all
}

// RegularFiles returns the files that are sure to be no directories by now.
func (h *Host) RegularFiles() []File { return h.regularFiles }

// IsUnchanged reports whether the host would still be as it is now.
func (h *Host) IsUnchanged() bool { return len(h.pending) == 0 && !h.hasOtherChanges }

// LastCommand returns the last step that runs a command which may change anything, or "".
func (h *Host) LastCommand() string { return h.lastCommand }

// UnknownFrom returns the first step after which only the run can tell what the host is like, or "".
func (h *Host) UnknownFrom() string { return h.unknownFrom }

// Writes reports whether a step would write one of some paths of the host, or something above or below them.
func (h *Host) Writes(paths ...string) bool {
	return anyRelated(paths, slices.Collect(maps.Keys(h.pending)))
}

func anyRelated(paths, written []string) bool {
	return slices.ContainsFunc(paths, func(name string) bool {
		return slices.ContainsFunc(written, func(file string) bool { return Related(name, file) })
	})
}

// Failure is an error that the Check of a step has now, before the earlier steps have run.
type Failure struct {
	Step        string
	IsElsewhere bool // See Kind.IsElsewhere.

	// IsRefusal is set if the error stays unless one of the paths in DependsOn changes.
	IsRefusal bool
	DependsOn []string

	// IsOfProgram is set if a program has failed, which may have read any file.
	IsOfProgram bool

	// Later has steps that follow this one on each host. The first host has to do without them, so what they do on
	// other hosts is not meant to prepare this one.
	Later []string
}

// IsCertain reports whether a run would have the failure too, because no step on any host can mend it.
func (h *Host) IsCertain(f Failure) bool {
	if !f.IsRefusal {
		return false
	}
	h.run.mu.Lock()
	defer h.run.mu.Unlock()
	paths, written := f.DependsOn, h.run.files // The steps of any host may have written to another machine.
	if !f.IsElsewhere {
		paths, written = slices.DeleteFunc(slices.Clone(paths), h.isBelowFile), slices.Collect(maps.Keys(h.pending))
	}
	// What the same step does on other hosts does not prepare this one.
	mayPrepare := func(id string) bool { return id != f.Step && !slices.Contains(f.Later, id) }
	followsBlindWriter := slices.ContainsFunc(h.run.blindWriters, mayPrepare)
	return len(paths) == 0 || !followsBlindWriter && !anyRelated(paths, written)
}

// isBelowFile reports whether a path cannot exist, because a step writes a file above it.
func (h *Host) isBelowFile(name string) bool {
	return slices.ContainsFunc(h.regularFiles, File{Path: name}.IsBelow)
}

// MayMend reports whether the steps of this host give a reason to hope that a run will not have the failure.
func (h *Host) MayMend(f Failure) bool {
	mayReadPendingFile := f.IsOfProgram && len(h.pending) > 0
	mayGetItsPath := h.hasBlindWriter && len(f.DependsOn) > 0 || h.Writes(f.DependsOn...)
	return h.hasOtherChanges || mayReadPendingFile || mayGetItsPath
}

// HasOtherChanges reports whether a step would change something that is no file, on any host.
func (r *Run) HasOtherChanges() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasOtherChanges
}

// ControllerWriter returns the HOST/STEP that would write a file on the controller, or "".
func (r *Run) ControllerWriter(file string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.controllerWriters[file]
}
