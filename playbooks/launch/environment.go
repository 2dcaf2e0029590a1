package launch

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/lazy"
)

// addSiteOverlays reads the overlays that the inventory names, except those that are also given as
// options. Of one that names the steps of another playbook, only the variables and the
// steps at places apply: what is meant for a renewal must not stand in the way of a recovery.
func (c *Cluster) addSiteOverlays(l *loaded, name string) error {
	var list, partial []*schema.Overlay
	var errs []error
	name = cmp.Or(basedOn(l.playbook), name)
	files, changed := slices.Clone(c.opt.Overlays), map[string]*schema.Playbook{name: l.playbook}
	all := slices.Clone(l.inventory.Overlays)
	for _, file := range c.opt.SiteOverlays {
		all = append(all, schema.Text{Value: file})
	}
	for _, named := range all {
		file := named.Path()
		if slices.ContainsFunc(files, func(other string) bool { return sameFile(file, other) }) {
			continue
		}
		files = append(files, file)
		overlay, err := c.readSiteOverlay(named)
		switch {
		case err != nil && name == "rollback":
			c.noticeOnce(fmt.Sprintf("warning: %v", err))
		case err != nil:
			errs = append(errs, err)
		case c.isFor(name, overlay, changed):
			list = append(list, overlay)
		default:
			part := overlay.ForPlaces(list)
			part.Vars = overlay.Vars
			if text := describePart(file, name, changed[name], overlay, part); text != "" {
				l.omittedSteps = append(l.omittedSteps, &schema.Diagnostic{Pos: named.Pos, Message: text})
				if name != "check" && !c.opt.Terse && !c.opt.Lint {
					c.noticeOnce(text)
				}
			}
			list, partial = append(list, part), append(partial, part)
		}
	}
	texts := slices.Concat(textsOf(l.playbook), textsAtPlaces(slices.Concat(list, l.overlays)))
	for _, part := range partial {
		l.partialVars = append(l.partialVars, part.Vars)
		part.Vars = usedBy(texts, part.Vars)
	}
	l.site = list
	return errors.Join(errs...)
}

func (c *Cluster) readSiteOverlay(named schema.Text) (*schema.Overlay, error) {
	src, err := schema.ReadSource(named.Path())
	if err != nil && named.Pos.Source == nil {
		return nil, err
	}
	if err != nil {
		var d schema.Diagnostics
		d.Add(named.Pos, "overlays: %v", err)
		return nil, d.Err()
	}
	if info, err := os.Stat(src.Name); named.Pos.Source != nil && !filepath.IsLocal(named.Value) && (err != nil || info.Mode()&0o004 == 0) {
		src.Hidden = "the inventory names a file outside its directory that other users may not read" // it may be a key
	}
	return c.lintCache().parseOverlay(src)
}

// isFor reports whether an overlay is for the playbook with this name: it is for the first that has
// all its steps and plays, of the user's own, renew, and the other shipped ones. If none has, it is
// for the very first, which reports the errors. changed has the playbooks with the overlays so far.
func (c *Cluster) isFor(name string, overlay *schema.Overlay, changed map[string]*schema.Playbook) bool {
	order := append([]string{"renew"}, playbooks.Names()...)
	if !slices.Contains(order, name) {
		order = append([]string{name}, order...)
	}
	for _, other := range order {
		if changed[other] == nil {
			changed[other], _ = c.lintCache().readPlaybook(other) // shipped ones are valid
		}
		if book, err := changed[other].With(overlay); err == nil {
			changed[other] = book
			return other == name
		}
	}
	return order[0] == name
}

// textsOf returns the texts in which a playbook names the variables that it uses.
func textsOf(book *schema.Playbook) []string {
	texts := []string{string(book.Source.Data)}
	for _, name := range controlVariables(book) {
		texts = append(texts, "vars."+name)
	}
	return texts
}

// usedBy returns the variables that some texts use, and those that their values use.
func usedBy(texts []string, vars map[string]schema.Value) map[string]schema.Value {
	used := map[string]schema.Value{}
	if len(vars) == 0 {
		return used
	}
	for texts = slices.Clone(texts); len(texts) > 0; texts = texts[1:] {
		for _, use := range variableUse().FindAllStringSubmatch(texts[0], -1) {
			if v, ok := vars[use[1]]; ok && used[use[1]].Node == nil {
				used[use[1]], texts = v, append(texts, v.String())
			}
		}
	}
	return used
}

var variableUse = lazy.Regexp(`\bvars\??\.(\w+)`)

func sameFile(a, b string) bool {
	one, errA := os.Stat(a)
	other, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(one, other)
}

// readVars reads a file with variables, as an overlay that sets them.
func readVars(file string) (*schema.Overlay, error) {
	src, err := schema.ReadSource(file)
	if err != nil {
		return nil, err
	}
	vars, err := schema.ParseVars(src)
	return &schema.Overlay{Name: schema.Text{Value: filepath.Base(file)}, Source: src, Vars: vars}, err
}

// addVars adds the variables of files. Like an overlay, a file is a document of the run, and may
// have variables for other playbooks. Like --set, it overrides the inventory.
func (l *loaded) addVars(files []string) error {
	set := map[string]schema.Value{}
	for _, file := range files {
		overlay, err := readVars(file)
		if err != nil {
			return err
		}
		l.overlays = append(l.overlays, overlay)
		l.varsFiles = append(l.varsFiles, maps.Clone(overlay.Vars))
		maps.Copy(set, overlay.Vars)
	}
	used := usedBy(slices.Concat(textsOf(l.playbook), textsAtPlaces(slices.Concat(l.site, l.overlays))), set)
	maps.DeleteFunc(set, func(name string, _ schema.Value) bool {
		_, declared := l.playbook.Vars[name]
		return !declared && used[name].Node == nil && playbooks.Declares(name)
	})
	for _, overlay := range l.overlays[len(l.overlays)-len(files):] { // a mistake is reported once
		maps.DeleteFunc(overlay.Vars, func(name string, _ schema.Value) bool { return set[name].Node != nil })
	}
	maps.Copy(set, l.set)
	l.set = set
	return nil
}
