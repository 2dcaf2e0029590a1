package files

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"certbook/actions/internal/hostio/record"
	"certbook/actions/kube"
	"certbook/actions/replaced"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema"
	"certbook/schema/display"
)

// This file warns if a backup has other content than the author of the step would expect.

// keysOfKubeadm sign for the whole cluster, and no renewal changes them. keysOfCAs adds that of Kubespray's etcd.
var (
	keysOfKubeadm = []string{"ca.key", "front-proxy-ca.key", "sa.key"}
	keysOfCAs     = slices.Concat(keysOfKubeadm, []string{"ca-key.pem"})
)

func (a *BackupDir) warnOfArguments(ctx context.Context, p engine.Probe, backupExists bool) ([]string, error) {
	warnings, err := a.warnOfContent(ctx, p)
	if err != nil || history.IsID(a.Run) { // If a backup with the ID of a run exists, that run has made it.
		return warnings, err
	}
	warnOfName := a.warnOfForeignDirectory
	if backupExists {
		warnOfName = a.warnOfStaleBackup
	}
	more, err := warnOfName(ctx, p)
	return append(warnings, more...), err
}

// warnOfContent names the keys of CAs that are copied, and the entries of leave_out that match nothing.
func (a *BackupDir) warnOfContent(ctx context.Context, p engine.Probe) (warnings []string, err error) {
	mayBeAbsent := func(entry string) bool {
		return slices.Contains(keysOfCAs, path.Base(entry)) || path.Join(a.Src, entry) == kube.ConfigDir+"/tmp"
	}
	mustMatch := slices.DeleteFunc(slices.Clone(a.LeaveOut), mayBeAbsent)
	mayBeCopied := func(key string) bool { return !slices.Contains(a.LeaveOut, everywhere+key) }
	if len(mustMatch) == 0 && !slices.ContainsFunc(keysOfKubeadm, mayBeCopied) {
		return nil, nil
	}
	isEverywhere := func(entry string) bool { return strings.HasPrefix(entry, everywhere) }
	topLevel := slices.DeleteFunc(slices.Clone(a.LeaveOut), isEverywhere)
	out, err := p.Query(ctx, engine.Script("list the names in "+a.Src, namesScript, append([]string{p.Path(a.Src)}, findTests(topLevel)...)...))
	if err != nil {
		return nil, err
	}
	entries := strings.Split(strings.TrimSuffix(string(out.Stdout), "\x00"), "\x00")
	var keys []string
	for _, key := range keysOfCAs {
		if mayBeCopied(key) && slices.Contains(entries, everywhere+key) {
			keys = append(keys, strconv.Quote(everywhere+key))
		}
	}
	if keys != nil {
		warnings = append(warnings, display.Message("the backup of %s has the keys of CAs or of service accounts, which let anybody sign for the cluster; "+
			"to keep them out, add %s to leave_out", a.Src, strings.Join(keys, ", ")))
	}
	for _, entry := range mustMatch {
		if !slices.Contains(entries, entry) {
			suggestion := cmp.Or(schema.Suggest(path.Base(entry), entries), schema.Suggest(everywhere+path.Base(entry), entries))
			warnings = append(warnings, display.Message("leave_out: %q matches nothing in %s%s", entry, a.Src, suggestion))
		}
	}
	return warnings, nil
}

// warnOfStaleBackup says that the backup with the name in the argument run is no copy of what src has now.
func (a *BackupDir) warnOfStaleBackup(ctx context.Context, p engine.Probe) ([]string, error) {
	copied, live, err := a.readTrees(ctx, p, a.target())
	if err != nil {
		return nil, err
	}
	differing := map[string]bool{}
	for _, c := range append(difference(live, copied), difference(copied, live)...) {
		differing[c.Subject] = true
	}
	if len(differing) == 0 {
		return nil, nil
	}
	const mostNamed = 3
	return []string{display.Message("no backup is made, because %s exists, although it differs from %s in %s; leave out the argument run to get one in each run",
		a.target(), a.Src, display.Names(slices.Sorted(maps.Keys(differing)), mostNamed))}, nil
}

// warnOfForeignDirectory says that the argument run names a directory that Certbook has not made.
func (a *BackupDir) warnOfForeignDirectory(ctx context.Context, p engine.Probe) ([]string, error) {
	dir := record.Pattern(a.runDir()) + "/"
	found, err := p.ReadFiles(ctx, dir, dir+replaced.Marker)
	if isUnmarked := len(found) == 1; !isUnmarked {
		return nil, err
	}
	return []string{display.Message("%s exists already, and when the backup is old, all else in there will be removed with it; choose another name in run", a.runDir())}, nil
}

// warnOfLostAttributes names the entries whose copies lack their attributes, as with a cp that was built without them.
// The backup is still of use, so it makes both trees agree in that.
func (a *BackupDir) warnOfLostAttributes(copied, live tree) {
	var names []string
	for name, saved := range copied {
		if name != "." && hasAttributes(live[name].Entry) && saved.Attributes != live[name].Attributes {
			names = append(names, path.Join(a.Src, name))
		}
		saved.Attributes = live[name].Attributes
		copied[name] = saved
	}
	if len(names) > 0 {
		a.warnings = append(a.warnings,
			display.Message("the backup lacks the ACLs or the extended attributes of %s", record.Names(names)))
	}
}
