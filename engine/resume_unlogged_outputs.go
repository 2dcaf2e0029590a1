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

	"certbook/engine/language"
)

// The log has no outputs that may be secret, so a later attempt does not have them either. A step
// that only asks can be asked again, and a digest shows whether the answer is the same. Otherwise
// the output is lost, and an expression that reads it fails: it never gets another value.

// outputRead is an output that an expression reads.
type outputRead struct {
	name      string
	secret    bool // it may be
	inFinally bool
}

// outputReads are these outputs, by the id of their step.
type outputReads map[string][]outputRead

func (p *Plan) readOutputs() outputReads {
	reads, specs, seen := outputReads{}, p.specs(), map[*language.Expression]bool{}
	for _, play := range p.Plays {
		for i, step := range slices.Concat(play.Steps, play.Finally) {
			for _, bound := range step.bounds() {
				for _, e := range bound.expressions() {
					if !seen[e] && e != bound.until && step.Off == "" {
						seen[e] = true
						reads.add(e, specs, i >= len(play.Steps))
					}
				}
			}
		}
	}
	return reads
}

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
			read := outputRead{field.Tag.Get("expr"), field.Tag.Get("secret") == "true", inFinally}
			if !slices.Contains(reads[id], read) && e.Reads(id, read.name) {
				reads[id] = append(reads[id], read)
			}
		}
	}
}

// missing reports whether an output of a step is read, but not logged, and whether finally reads it.
func (reads outputReads) missing(step *PlannedStep, logged map[string]any) (missing, inFinally bool) {
	for _, read := range reads[step.documentID] {
		if _, ok := logged[read.name]; !ok {
			missing, inFinally = true, inFinally || read.inFinally
		}
	}
	return missing, inFinally
}

// secret returns the names of those outputs of a step that may be secret.
func (reads outputReads) secret(step string) []string {
	var names []string
	for _, read := range reads[step] {
		if read.secret {
			names = append(names, read.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

const (
	digestRounds = 20_000
	digestBytes  = 3 // enough to notice another answer, too few to identify one
)

// digest returns Event.Digest for the outputs of the step, "" if none is needed. Secrets that the
// run knows are not part of it.
func (s *stepRun) digest(run string, res Result) string {
	names := s.reads().secret(s.step.documentID)
	if len(names) == 0 {
		return ""
	}
	outputs, text := publicOutputs(Result{Outputs: res.Outputs, Public: true}), ""
	for _, name := range names {
		masked, _ := s.secrets.mask(fmt.Sprint(outputs[name]))
		text += masked + "\x00"
	}
	key, err := pbkdf2.Key(sha256.New, text, []byte(run+"/"+s.h.name+"/"+s.step.ID), digestRounds, sha256.Size)
	if err != nil {
		return ""
	}
	return run + "/" + hex.EncodeToString(key[:digestBytes])
}

// firstResult returns the first result of a step that was asked again. Outputs that the log does not
// have are those of the new answer, unless that is known to differ.
func (s *stepRun) firstResult(res Result) *stepResult {
	first := *s.plan.past.results[s.h.name][s.step.ID]
	run, _, known := strings.Cut(s.precedent.digest, "/")
	outputs := publicOutputs(Result{Outputs: res.Outputs, Public: !known || s.digest(run, res) == s.precedent.digest})
	if logged, ok := first.outputs.(map[string]any); ok && outputs != nil {
		maps.Copy(outputs, logged)
		first.outputs = outputs
	}
	return &first
}

// lostError says that an expression reads an output that is lost.
type lostError struct {
	host, step, output string
	differs            bool // the step was asked again
}

func (e *lostError) Error() string {
	text := fmt.Sprintf("it needs %s of step %s on %s, which is not in the log, because it may be secret (see log_output)", e.output, e.step, e.host)
	if e.differs {
		text += ", and the step gives another answer now"
	}
	return text
}

// lostOutput returns a *lostError if one of the expressions reads an output that is lost.
func (s *stepRun) lostOutput(exprs ...*language.Expression) error {
	if len(s.plan.past.results) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(s.reads())) {
		for _, output := range s.reads().secret(id) {
			for _, e := range exprs {
				if e == nil || !e.Reads(id, output) {
					continue
				}
				hosts := []string{s.h.name}
				if e.AnyRemoteStep || slices.Contains(e.RemoteSteps, id) {
					hosts = slices.Sorted(maps.Keys(s.plan.past.results))
				}
				if err := s.lostOn(hosts, id, output); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (x *execution) lostOn(hosts []string, id, output string) error {
	for _, host := range hosts {
		items := []*PlannedStep{{ID: id}}
		if loop := x.plan.loops[id]; loop != nil {
			items = loop.itemsFor(host)
		}
		for _, step := range items {
			logged, ok := x.sharedResult(host, step.ID).outputs.(map[string]any)
			if _, has := logged[output]; has || !ok {
				continue
			}
			if on := x.ranOn[step.ID]; on != "" {
				host = on
			}
			return &lostError{host, step.ID, output, x.plan.past.steps[[2]string{host, step.ID}].verdict == askAgain}
		}
	}
	return nil
}
