package object

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/model/fields"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// preview is what the manifest would make of the object.
type preview struct {
	now      fields.Object
	applied  fields.Object // It is the result of the dry run.
	manifest fields.Object // It includes the content of the files.
}

// isConsistent reports whether nobody has written the object between reading it and the dry run.
func (p preview) isConsistent() bool {
	return p.now == nil || fields.Get(p.now, versionField...) == fields.Get(p.applied, versionField...)
}

// differs reports whether the manifest changes anything.
func (p preview) differs() bool {
	for _, d := range fields.Differences(p.now, p.applied) {
		if p.isConsistent() || d.Path[0] != "status" {
			return true
		}
	}
	return false
}

// previewTries is how often an object is read if others keep writing it.
const previewTries = 5

// preview asks the API server. Unless dir is empty, the three objects are also saved there.
func (a *KubeObject) preview(ctx context.Context, c client, run runner, dir changeDir, files map[string]string) (preview, error) {
	text, err := a.text()
	if err != nil {
		return preview{}, err
	}
	args := []string{placeholdersProgram, c.optionalPath(string(dir)), string(c.id.json()), strconv.Itoa(len(files))}
	for _, key := range slices.Sorted(maps.Keys(files)) {
		args = append(args, key, c.host.Path(files[key]))
	}
	if len(files) > 0 {
		text = text[:len(text)-1] // The script adds the data.
	}
	script := wrap(engine.Script("compare "+c.id.String(), previewScript, args...), node.KubectlCommand(c.host, c.kubeconfig))
	script.Stdin = text
	var seen preview
	for range previewTries {
		list, err := objects(ctx, run, script, 3)
		if lacksDryRun(err) {
			return preview{}, display.Errorf("kube-object needs kubectl 1.18 or later on this host; use run-command instead")
		}
		if kubeapi.HasClash(err) {
			return preview{}, display.WithFix(err, display.Message(
				"if the object has an old field or list item that clashes with the manifest, remove that with kubectl"))
		}
		if isInvalid(err) {
			if exists, failure := c.exists(ctx); failure == nil && !exists { // A partial manifest may have a misspelled name.
				return preview{}, display.Errorf("%s is missing, and cannot be created from this manifest: %w", c.id, err)
			}
		}
		if err != nil {
			return preview{}, err
		}
		seen = preview{now: list[0], manifest: list[1]}
		seen.applied = fields.WithOldOrder(list[2], seen.now, seen.manifest)
		if seen.isConsistent() || !seen.differs() {
			break
		}
	}
	return seen, nil
}

// lacksDryRun reports whether kubectl is too old for a server-side apply as a dry run.
func lacksDryRun(err error) bool {
	exit, hasFailed := errors.AsType[*engine.ExitError](err)
	return kubeapi.LacksFlag(err, "--server-side") || hasFailed && strings.Contains(exit.Stderr, `for "--dry-run" flag`)
}

// isInvalid reports whether the API server has refused the content of an object.
func isInvalid(err error) bool {
	exit, hasFailed := errors.AsType[*engine.ExitError](err)
	return hasFailed && strings.Contains(exit.Stderr, " is invalid")
}
