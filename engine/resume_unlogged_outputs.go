package engine

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"certbook/engine/internal/resume"
	"certbook/engine/language"
)

// The log has no outputs that may be secret, so a resumed run does not have them either. It can run a
// read-only step again, and a digest in the log shows whether the answer is the same. Otherwise the output
// is lost. An expression that reads a lost output fails; it never gets another value without the user's consent.

// outputRead is an output that an expression reads.
type outputRead struct {
	name        string
	mayBeSecret bool
	inFinally   bool // The expression is in finally.
}

// outputReads has the outputs that the expressions of a plan read, by the ID of the step that has them.
type outputReads map[string][]outputRead

// readOutputs finds the outputs that the plan's expressions read.
func (p *Plan) readOutputs() outputReads {
	reads := outputReads{}
	specs := p.specs()
	seen := map[*language.Expression]bool{}
	addStep := func(step *PlannedStep, inFinally bool) {
		if step.Off != "" {
			return
		}
		for _, bound := range step.bounds() {
			for _, e := range bound.expressions() {
				if !seen[e] && e != bound.until { // until is only evaluated while its step runs.
					seen[e] = true
					reads.add(e, specs, inFinally)
				}
			}
		}
	}
	for _, play := range p.Plays {
		for i := range play.Steps {
			addStep(&play.Steps[i], false)
		}
		for i := range play.Finally {
			addStep(&play.Finally[i], true)
		}
	}
	return reads
}

// add adds the outputs that one expression reads. specs has the Spec of each step.
func (reads outputReads) add(e *language.Expression, specs map[string]Spec, inFinally bool) {
	ids := slices.Concat(e.Steps, e.RemoteSteps)
	if e.AnyStep || e.AnyRemoteStep {
		ids = slices.Collect(maps.Keys(specs))
	}
	for _, id := range ids {
		if specs[id].Outputs == nil {
			continue
		}
		for field := range reflect.TypeOf(specs[id].Outputs).Fields() {
			read := outputRead{name: field.Tag.Get("expr"), mayBeSecret: field.Tag.Get("secret") == "true", inFinally: inFinally}
			if !slices.Contains(reads[id], read) && e.Reads(id, read.name) {
				reads[id] = append(reads[id], read)
			}
		}
	}
}

// missing reports whether an output of a step is read, but not logged, and whether finally reads such an output.
func (reads outputReads) missing(step *PlannedStep, logged map[string]any) (missing, inFinally bool) {
	for _, read := range reads[step.documentID] {
		if _, isLogged := logged[read.name]; !isLogged {
			missing = true
			inFinally = inFinally || read.inFinally
		}
	}
	return missing, inFinally
}

// secret returns the names of those outputs of a step that are read and may be secret.
func (reads outputReads) secret(step string) []string {
	var names []string
	for _, read := range reads[step] {
		if read.mayBeSecret {
			names = append(names, read.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

const (
	digestRounds = 20_000
	digestBytes  = 3 // This is enough to notice another answer, and too little to reveal one.
)

// digest returns Event.Digest for the outputs of the step, or "" if none is needed. The ID of a run is its
// salt. The secrets that the run knows are masked first, so that the digest says nothing about them.
func (s *stepRun) digest(run string, res Result) string {
	names := s.outputReads().secret(s.step.documentID)
	if len(names) == 0 {
		return ""
	}
	outputs := publicOutputs(Result{Outputs: res.Outputs, Public: true})
	var text strings.Builder
	for _, name := range names {
		masked, _ := s.secrets.Mask(fmt.Sprint(outputs[name]))
		text.WriteString(masked + "\x00")
	}
	salt := []byte(run + "/" + s.h.name + "/" + s.step.ID)
	key, err := pbkdf2.Key(sha256.New, text.String(), salt, digestRounds, sha256.Size)
	if err != nil {
		return ""
	}
	return run + "/" + hex.EncodeToString(key[:digestBytes])
}

// firstResultWithOutputsOf returns the first result of a step that was checked again. It takes the outputs
// that the log lacks from the new answer, unless the digest shows that this differs from the first.
func (s *stepRun) firstResultWithOutputsOf(answer Result) *stepResult {
	first := *s.firstResult()
	run, _, hasDigest := strings.Cut(s.earlier.digest, "/")
	sameAnswer := !hasDigest || s.digest(run, answer) == s.earlier.digest
	outputs := publicOutputs(Result{Outputs: answer.Outputs, Public: sameAnswer})
	if logged, ok := first.outputs.(map[string]any); ok && outputs != nil {
		maps.Copy(outputs, logged)
		first.outputs = outputs
		first.unknown = maps.Clone(answer.Unknown)
		maps.DeleteFunc(first.unknown, func(name string, _ language.Unknown) bool { return logged[name] != nil })
	}
	return &first
}

// lostOutputError says that an expression reads an output that is lost.
type lostOutputError struct {
	host, step, output string
	answerDiffers      bool // The step was checked again, and gave another answer.
	canBeLogged        bool // The action of the step has the argument log_output.
}

func (e *lostOutputError) Error() string {
	text := fmt.Sprintf("it needs %s of step %s on %s, which is not in the log, because it may be secret",
		e.output, e.step, e.host)
	if e.canBeLogged {
		text += " (see log_output)"
	}
	if e.answerDiffers {
		text += ", and the step gives another answer now"
	}
	return text
}

// checkLostOutputs returns a *lostOutputError if one of the expressions reads an output that is lost.
func (s *stepRun) checkLostOutputs(exprs ...*language.Expression) error {
	if len(s.plan.past.results) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	reads := s.outputReads()
	for _, id := range slices.Sorted(maps.Keys(reads)) {
		for _, output := range reads.secret(id) {
			for _, e := range exprs {
				if e == nil || !e.Reads(id, output) {
					continue
				}
				hosts := []string{s.h.name}
				if e.AnyRemoteStep || slices.Contains(e.RemoteSteps, id) {
					hosts = slices.Sorted(maps.Keys(s.plan.past.results))
				}
				if err := s.checkOutput(hosts, id, output); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// checkOutput returns a *lostOutputError if an output of a step is lost on one of the hosts.
func (x *execution) checkOutput(hosts []string, id, output string) error {
	for _, host := range hosts {
		items := []*PlannedStep{{ID: id}}
		if loop := x.plan.loops[id]; loop != nil {
			items = loop.itemsFor(host)
		}
		for _, step := range items {
			logged, isFromLog := x.sharedResult(host, step.ID).outputs.(map[string]any)
			if _, has := logged[output]; has || !isFromLog {
				continue
			}
			if on := x.ranOn[step.ID]; on != "" {
				host = on
			}
			rechecked := x.plan.past.step(host, step.ID).verdict == resume.Recheck
			canBeLogged := hasLogOutput(x.plan.specs()[step.ID])
			return &lostOutputError{host: host, step: step.ID, output: output, answerDiffers: rechecked, canBeLogged: canBeLogged}
		}
	}
	return nil
}

// hasLogOutput reports whether an action has the argument log_output.
func hasLogOutput(spec Spec) bool {
	if spec.New == nil {
		return false
	}
	for field := range spec.Arguments().Fields() {
		if field.Tag.Get("yaml") == "log_output" {
			return true
		}
	}
	return false
}
