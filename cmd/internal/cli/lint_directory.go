package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"

	"github.com/hashicorp/go-multierror"
)

// isDirectory reports whether an argument of lint is a directory. The name of a shipped playbook is that playbook.
func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir() && !slices.Contains(playbooks.Names(), name)
}

// lintDirectories checks the documents in directories, and any other arguments. It reports all errors together.
func lintDirectories(ctx context.Context, std streams, docs documents, args []string) error {
	var files []string
	for _, name := range args {
		found, err := documentsIn(name)
		if err != nil {
			return usageError{err}
		}
		if len(found) == 0 {
			return usageError{display.Errorf("%s has no playbook, overlay, inventory or fleet", name)}
		}
		files = append(files, found...)
	}
	silent := std
	silent.out = io.Discard
	errs := &multierror.Error{ErrorFormat: display.Errors}
	seen := map[string]bool{} // Each document meets the mistakes of its inventory again.
	files, inventories := sortDocuments(files)
	for _, file := range files {
		isGood := true
		for _, err := range lintFile(ctx, silent, docs, file, inventories) {
			isGood = false
			if !seen[err.Error()] {
				seen[err.Error()] = true
				errs = multierror.Append(errs, err)
			}
		}
		if isGood {
			fmt.Fprintf(std.out, "%s: ok\n", display.Line(file))
		}
	}
	if errs.Len() > 0 {
		return usageError{errs}
	}
	return nil
}

// lintFile returns the mistakes of a document, with each of the inventories in its directory.
func lintFile(ctx context.Context, std streams, docs documents, file string, inventories []string) (mistakes []error) {
	args, with := []string{file}, []string{docs.Inventory}
	beside := slices.DeleteFunc(slices.Clone(inventories), func(other string) bool { return filepath.Dir(other) != filepath.Dir(file) })
	switch {
	case slices.Contains(inventories, file):
		args, with = nil, []string{file}
	case isFleet(file):
		with = []string{""}
	case docs.Inventory == "" && len(beside) > 0:
		with = beside
	}
	for _, docs.Inventory = range with {
		if err := lintAll(ctx, std, docs, args); err != nil {
			mistakes = append(mistakes, mistakesIn(err)...)
		}
	}
	return mistakes
}

var (
	playsKey = lazy.Regexp(`(?m)^plays:`)
	hostsKey = lazy.Regexp(`(?m)^hosts:`)

	// fileName matches a comment, or the name of a YAML file.
	fileName = lazy.Regexp(`#.*|[^\s"'\[\]{},]+\.ya?ml\b`)
)

// sortDocuments returns the files that are checked by themselves, and the inventories. Any other file is named in one
// of those and checked with it, like a list of steps that a playbook includes.
func sortDocuments(files []string) (alone, inventories []string) {
	isPart, isPlaybook := map[string]bool{}, map[string]bool{}
	for _, file := range files {
		src, err := schema.ReadSource(file)
		if err != nil {
			continue // It is a shipped playbook, or lint reports the error.
		}
		text := string(schema.PlainText(src.Data))
		isPlaybook[file] = playsKey().MatchString(text)
		if !isPlaybook[file] && hostsKey().MatchString(text) {
			inventories = append(inventories, file)
		}
		for _, name := range fileName().FindAllString(text, -1) {
			if named := filepath.Join(filepath.Dir(file), name); named != file {
				isPart[named] = true
			}
		}
	}
	return slices.DeleteFunc(files, func(file string) bool { return isPart[file] && !isPlaybook[file] }), inventories
}
