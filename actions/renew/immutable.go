package renew

import (
	"context"
	"path"
	"slices"
	"strconv"
	"strings"

	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// immutable returns an error if even root cannot replace some of the files. Hardening guides recommend chattr +i
// for certificates, and a renewal must fail for that before it changes anything.
func immutable(ctx context.Context, p engine.Probe, files []string) error {
	var args []string
	for _, f := range files {
		args = append(args, p.Path(f), p.Path(path.Dir(f)))
	}
	slices.Sort(args)
	args = slices.Compact(args)
	out, err := p.Query(ctx, engine.Script("look for files that cannot be replaced", immutableScript, args...))
	if err != nil {
		return err
	}
	var found []string
	for number := range strings.FieldsSeq(string(out.Stdout)) { // The script prints the positions of its arguments, from 1.
		if n, err := strconv.Atoi(number); err == nil && n > 0 && n <= len(args) {
			found = append(found, args[n-1])
		}
	}
	if len(found) == 0 {
		return nil
	}
	names := strings.Join(found[:min(len(found), node.MaxNamed)], " ")
	return display.Errorf("cannot replace %s: immutable by chattr; run 'chattr -i -a %s' first, and set the attributes again afterwards",
		strings.ReplaceAll(names, " ", ", "), names)
}
