package advice

import "certbook/schema/display"

// Worded returns the advice of a step with a text that says where to do what, and why. Everything that prints a route
// takes its words from here.
func (s Step) Worded() Advice {
	text := s.Purpose()
	if len(s.Hosts) > 0 {
		text = display.Message("on %s: %s", display.Names(s.Hosts, 8), text)
	}
	return s.Advice.After(text)
}

// Worded returns each step of a route as [Step.Worded] does. A command that has to wait for a person is left out,
// because it would fail if it was pasted now.
func Worded(route []Step) (list []Advice) {
	waitsForPerson := false
	for _, step := range route {
		a := step.Worded()
		if step.IsAutomatic() && waitsForPerson {
			a = Manual(a.Text)
		}
		list = append(list, a)
		waitsForPerson = waitsForPerson || !step.IsAutomatic()
	}
	return list
}
