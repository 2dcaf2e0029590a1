package documents

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"certbook/playbooks"
	"certbook/schema"
)

// addSiteOverlays reads the overlays that the inventory names. Of one that names the steps of another playbook, only
// the variables and the steps at places apply: what is meant for a renewal must not stand in the way of a recovery.
func (l *Loaded) addSiteOverlays(r Request) error {
	name := cmp.Or(l.BasedOn(), r.Playbook)
	changed := map[string]*schema.Playbook{name: l.Playbook}
	var written []*schema.Overlay
	var errs []error
	if mistakes := l.Inventory.OverlayErrors; l.MustStart() && !l.needsAllSettings() {
		for _, line := range mistakes.Lines() {
			r.Notice("warning: " + line)
		}
	} else {
		errs = append(errs, mistakes.Err())
	}
	for _, file := range l.siteOverlayFiles(r) {
		overlay, err := l.readSiteOverlay(file)
		switch {
		case err != nil && name == "rollback":
			r.Notice(fmt.Sprintf("warning: %v", err))
		case err != nil:
			errs = append(errs, err)
		case l.isFor(name, overlay, changed):
			written = append(written, overlay)
			l.site = append(l.site, overlay)
		case l.needsAllSettings() && l.isMistypedRecovery(changed[name], overlay):
			_, err := changed[name].With(overlay)
			errs = append(errs, err)
		default:
			written = append(written, overlay)
			part, notice := l.takePart(file, name, changed[name], overlay, l.site)
			l.site = append(l.site, part)
			if notice != "" && name != "check" && !r.Terse && !r.Lint {
				r.Notice(notice)
			}
		}
	}
	l.written = append(written, l.overlays...)
	return errors.Join(errs...)
}

// siteOverlayFiles returns the overlays of the inventory and of the fleet, each once, except those that -f names too.
func (l *Loaded) siteOverlayFiles(r Request) (files []schema.Text) {
	isLeftOut := func(file schema.Text) bool { return slices.Contains(r.LeftOutOverlays, file.Path()) }
	named := slices.DeleteFunc(slices.Clone(l.Inventory.Overlays), isLeftOut)
	for _, path := range r.SiteOverlays {
		named = append(named, schema.Text{Value: path})
	}
	seen := slices.Clone(r.Overlays)
	for _, file := range named {
		if !slices.ContainsFunc(seen, func(other string) bool { return sameFile(file.Path(), other) }) {
			seen = append(seen, file.Path())
			files = append(files, file)
		}
	}
	return files
}

func (l *Loaded) readSiteOverlay(file schema.Text) (*schema.Overlay, error) {
	isFromInventory := file.Pos.Source != nil
	src, err := schema.ReadSource(file.Path())
	if err != nil && isFromInventory {
		var d schema.Diagnostics
		d.Add(file.Pos, "%s: %v", l.Inventory.OverlaysKey(), err)
		return nil, d.Err()
	}
	if err != nil {
		return nil, err
	}
	if isFromInventory && !filepath.IsLocal(file.Value) && !everybodyMayRead(src.Name) { // It may be a key.
		src.Hidden = "the inventory names a file outside its directory that other users may not read"
	}
	return l.cache.parseOverlay(src)
}

func everybodyMayRead(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode()&0o004 != 0
}

// isFor reports whether an overlay is for the playbook with this name: it is for the first that has
// all its steps and plays, of the user's own, renew, and the other shipped ones. If none has, it is
// for the very first, which reports the errors. changed has the playbooks with the overlays so far.
func (l *Loaded) isFor(name string, overlay *schema.Overlay, changed map[string]*schema.Playbook) bool {
	order := append([]string{"renew"}, playbooks.Names()...)
	if !slices.Contains(order, name) {
		order = append([]string{name}, order...)
	}
	for _, other := range order {
		if changed[other] == nil {
			changed[other], _ = l.cache.readPlaybook(other) // The shipped ones are valid.
		}
		if book, err := changed[other].With(overlay); err == nil {
			changed[other] = book
			return other == name
		}
	}
	return order[0] == name
}

func sameFile(a, b string) bool {
	one, errA := os.Stat(a)
	other, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(one, other)
}
