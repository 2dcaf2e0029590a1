package status

import (
	"maps"
	"path/filepath"
	"slices"

	"certbook/schema"
)

// editedDocument returns a playbook, overlay, file of variables or inventory that was edited since the last attempt, or "".
// 'certbook resume' would refuse the operation then. It also has the last word on a file that cannot be read here.
func (s Stopped) editedDocument() string {
	origin := s.Last().Origin
	in := origin.Invocation
	if in == nil || s.Edited != "" {
		return s.Edited
	}
	names := slices.Collect(maps.Keys(origin.Documents)) // They are as they were typed, and may be relative.
	hashes := slices.Collect(maps.Values(origin.Documents))
	for _, file := range slices.Concat([]string{in.Playbook, in.Inventory}, in.SiteOverlays, in.Overlays, in.Vars) {
		hasHash := slices.ContainsFunc(names, func(name string) bool { return filepath.Base(name) == filepath.Base(file) })
		if !hasHash || !filepath.IsAbs(file) {
			continue
		}
		src, err := schema.ReadSource(file)
		if err != nil {
			continue
		}
		src.Data = schema.PlainText(src.Data)
		if !slices.Contains(hashes, src.SHA256()) && (file != in.Inventory || isOwnInventory(src)) {
			return file
		}
	}
	return ""
}

// isOwnInventory reports whether an inventory has Certbook's format. The hash of any other also covers further files.
func isOwnInventory(src *schema.Source) bool {
	_, err := schema.ParseInventory(src)
	return err == nil
}
