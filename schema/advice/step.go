package advice

// Step is one part of a route, which is the ordered list of what leads to a healthy cluster. The text of its advice
// says why the command is needed, or what a person has to do.
type Step struct {
	Kind   Kind     `json:"kind" enum:"repair|routine|person|wait" doc:"repair: a command for something that is broken; routine: a command for something that is due; person: only a person may do or start it; wait: something is not running, and may still be starting"`
	Hosts  []string `json:"hosts,omitempty" examples:"[[m1]]" doc:"the hosts on which a person has to act"`
	Advice Advice   `json:"advice" doc:"what to do"`
}

// Kind says who takes a [Step], and how urgent it is.
type Kind string

// The kinds of steps.
const (
	KindRepair  Kind = "repair"
	KindRoutine Kind = "routine"
	KindPerson  Kind = "person"
	KindWait    Kind = "wait"
)

// IsAutomatic reports whether 'certbook repair' takes the step by itself.
func (s Step) IsAutomatic() bool { return s.Kind == KindRepair || s.Kind == KindRoutine }
