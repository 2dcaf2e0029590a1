package engine

import "certbook/engine/language"

// warnMisleading warns of texts that do not do what they seem to, in all steps and in the variables that these read.
func (b *builder) warnMisleading() {
	var warnings []string
	for _, s := range b.allSteps {
		if s.Off != "" {
			continue
		}
		for _, argument := range s.With {
			warnings = append(warnings, language.Misleading(argument)...)
		}
		if s.Each != nil {
			warnings = append(warnings, language.Misleading(s.Each.Value)...)
		}
		if s.When != nil {
			warnings = append(warnings, language.MisleadingExpression(s.When.Value, s.When.Pos)...)
		}
	}
	read := map[string]bool{}
	for _, names := range b.readIn {
		for name := range names {
			read[name] = true
		}
	}
	for name := range read {
		for _, value := range b.assigned[name] {
			warnings = append(warnings, language.Misleading(value)...)
		}
	}
	for _, text := range warnings {
		b.warn(text)
	}
}
