package status

import (
	"maps"
	"path/filepath"
	"slices"

	"certbook/schema"
)

// editedDocument returns a playbook, overlay or file of variables that was edited since the last attempt, or "".
// 'certbook resume' would refuse the operation then. It also has the last word on a file that cannot be read here.
func (s Stopped) editedDocument() string {
	origin := s.Last().Origin
	if origin.Invocation == nil {
		return ""
	}
	names := slices.Collect(maps.Keys(origin.Documents)) // They are as they were typed, and may be relative.
	hashes := slices.Collect(maps.Values(origin.Documents))
	for _, file := range slices.Concat([]string{origin.Invocation.Playbook}, origin.Invocation.Overlays, origin.Invocation.Vars) {
		hasHash := slices.ContainsFunc(names, func(name string) bool { return filepath.Base(name) == filepath.Base(file) })
		if !hasHash || !filepath.IsAbs(file) {
			continue
		}
		src, err := schema.ReadSource(file)
		if err != nil {
			continue
		}
		src.Data = schema.PlainText(src.Data)
		if !slices.Contains(hashes, src.SHA256()) {
			return file
		}
	}
	return ""
}
