package object

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"certbook/actions/internal/kubeapi"
	"certbook/actions/node"
	"certbook/actions/object/internal/fields"
	"certbook/engine"
	"certbook/schema/display"
)

// preview is what the manifest would make of the object.
type preview struct {
	now      fields.Object
	manifest fields.Object // It includes the content of the files.
	applied  fields.Object // It is the result of the server-side apply.

	nulls     []fields.Path // The manifest has a null for these fields, and applied has a value.
	nullItems []fields.Path // The same is true of these items of lists.
	removal   string        // This patch removes those fields.
	cleared   fields.Object // It is what the API server makes of that patch.
}

// neededRemoval returns the patch that asks the API server about the nulls, or "" if the object has none of those fields.
func (p preview) neededRemoval() string {
	patch := fields.RemovalPatch(p.now, p.nulls)
	if len(patch) == 0 {
		return ""
	}
	text, _ := json.Marshal(patch) // It only has strings and nulls.
	return string(text)
}

// result returns the object with the manifest, and without the fields that are null there.
func (p preview) result() fields.Object { return fields.Without(p.applied, p.nulls, p.cleared) }

// isConsistent reports whether nobody has written the object between reading it and the dry runs.
func (p preview) isConsistent() bool {
	isSameVersion := p.now == nil || fields.Get(p.now, versionField...) == fields.Get(p.applied, versionField...)
	return isSameVersion && p.removal == p.neededRemoval()
}

// differs reports whether the object must change to become the wanted one.
func (p preview) differs(wanted fields.Object) bool {
	for _, d := range fields.Differences(p.now, wanted) {
		if p.isConsistent() || d.Path[0] != "status" {
			return true
		}
	}
	return false
}

// previewTries is how often an object is read if others keep writing it.
const previewTries = 6

// preview asks the API server until its answers fit together. Unless dir is empty, the objects are also saved there.
func (a *kubeObject) preview(ctx context.Context, c client, run runner, dir changeDir) (preview, error) {
	var seen preview
	removal, refusedRemoval := "", ""
	for range previewTries {
		latest, err := a.dryRun(ctx, c, run, dir, a.Files, removal)
		if err != nil && removal != "" && removal != refusedRemoval { // Another host may just have removed those fields.
			removal, refusedRemoval = "", removal
			continue
		}
		if err != nil {
			return preview{}, err
		}
		seen = latest
		removal = seen.neededRemoval()
		if seen.isConsistent() || removal == seen.removal && !seen.differs(seen.result()) {
			break
		}
	}
	return seen, nil
}

// dryRun asks the API server once. removal is a JSON patch, or "".
func (a *kubeObject) dryRun(ctx context.Context, c client, run runner, dir changeDir, files map[string]string, removal string) (preview, error) {
	text, err := a.text()
	if err != nil {
		return preview{}, err
	}
	fileArgs := []string{strconv.Itoa(len(files))}
	for _, key := range slices.Sorted(maps.Keys(files)) {
		fileArgs = append(fileArgs, key, c.host.Path(files[key]))
	}
	if len(files) > 0 {
		text = text[:len(text)-1] // The script adds the data.
	}
	compare := func(flag string) ([]fields.Object, error) {
		args := append([]string{placeholdersProgram, c.optionalPath(string(dir)), string(c.id.json()), removal, flag}, fileArgs...)
		script := wrap(engine.Script("compare "+c.id.String(), previewScript, args...), node.KubectlCommand(c.host, c.kubeconfig))
		script.Stdin = text
		return objects(ctx, run, script, 4)
	}
	list, err := compare("")
	if rejectsNull(err) { // The API server still refuses unknown fields.
		list, err = compare("--validate=false")
	}
	if err != nil {
		return preview{}, c.explainDryRun(ctx, err)
	}
	seen := preview{now: list[0], manifest: list[1], cleared: list[3], removal: removal}
	if removal == "" {
		seen.cleared = seen.now
	}
	if c.id.is("Secret") {
		seen.manifest = fields.WithNullsInData(seen.manifest, list[2])
	}
	seen.applied = fields.WithOldOrder(list[2], seen.now, seen.manifest)
	seen.nulls = fields.WithAliases(fields.UnmetNulls(seen.applied, seen.manifest), seen.applied)
	seen.nullItems = slices.DeleteFunc(slices.Clone(seen.nulls), func(field fields.Path) bool { return !field.IsItem() })
	seen.nulls = slices.DeleteFunc(seen.nulls, fields.Path.IsItem)
	return seen, nil
}

// explainDryRun adds what the user can do to the error of a dry run.
func (c client) explainDryRun(ctx context.Context, err error) error {
	if lacksDryRun(err) {
		return display.Errorf("kube-object needs kubectl 1.18 or later on this host; use run-command instead")
	}
	if kubeapi.HasClash(err) {
		return display.WithFix(err, display.Message(
			"if the object has an old field or list item that clashes with the manifest, remove that with kubectl"))
	}
	if isInvalid(err) {
		if exists, failure := c.exists(ctx); failure == nil && !exists { // A partial manifest may have a misspelled name.
			return display.Errorf("%s is missing, and cannot be created from this manifest: %w", c.id, err)
		}
	}
	return err
}

// lacksDryRun reports whether kubectl is too old for a server-side apply as a dry run.
func lacksDryRun(err error) bool {
	exit, hasFailed := errors.AsType[*engine.ExitError](err)
	return kubeapi.LacksFlag(err, "--server-side") || hasFailed && strings.Contains(exit.Stderr, `for "--dry-run" flag`)
}

// rejectsNull reports whether kubectl has validated the manifest itself, as old ones do, and has met a null for a label or a key.
func rejectsNull(err error) bool {
	exit, hasFailed := errors.AsType[*engine.ExitError](err)
	return hasFailed && strings.Contains(exit.Stderr, `unknown object type "nil"`)
}

// isInvalid reports whether the API server has refused the content of an object.
func isInvalid(err error) bool {
	exit, hasFailed := errors.AsType[*engine.ExitError](err)
	return hasFailed && strings.Contains(exit.Stderr, " is invalid")
}
