package documents

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/lazy"
)

var (
	playbookName   = lazy.Regexp(`(?m)^name: *([\w-]+)`)
	shippedInclude = lazy.Regexp(`^[^#]*\binclude(?:_vars)?: \[?((?:steps|vars)/[\w-]+\.yaml)`)
)

// incompleteCopy returns an error if a playbook was copied from the source code of Certbook, without the directories
// that it includes. Otherwise each inclusion would get an error, and none would say where the files are.
func incompleteCopy(src *schema.Source) error {
	name := strings.TrimSuffix(filepath.Base(src.Name), ".yaml")
	if match := playbookName().FindSubmatch(src.Data); match != nil && slices.Contains(playbooks.Names(), string(match[1])) {
		name = string(match[1])
	}
	if !slices.Contains(playbooks.Names(), name) {
		return nil
	}
	var problem schema.Diagnostics
	for i, line := range strings.Split(string(src.Data), "\n") {
		match := shippedInclude().FindStringSubmatch(line)
		if match == nil {
			continue
		}
		file := match[1]
		if _, err := os.Stat(filepath.Join(filepath.Dir(src.Name), filepath.Dir(file))); err != nil {
			at := schema.Pos{Source: src, Line: i + 1, Column: strings.Index(line, file) + 1}
			problem.Add(at, "include: %s is missing; 'certbook playbooks %s' prints a copy of this playbook that needs no other files", file, name)
			break
		}
	}
	return problem.Err()
}
