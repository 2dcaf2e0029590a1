package status

import "slices"

// editedDocument returns a playbook, overlay, file of variables or inventory that was edited since the last attempt, or "".
// 'certbook resume' would refuse the operation then. It also has the last word on a file that cannot be read here.
func (s Stopped) editedDocument() string {
	r := s.Last()
	in := r.Origin.Invocation
	if in == nil || s.Edited != "" {
		return s.Edited
	}
	files := slices.Concat([]string{in.Playbook, r.Inventory()}, in.SiteOverlays, in.Overlays, in.Vars)
	if i := slices.IndexFunc(files, r.IsEdited); i >= 0 {
		return files[i]
	}
	return ""
}
