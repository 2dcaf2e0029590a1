package issue

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// Some installers give a network plug-in hard links to the API server's pair for etcd, and rely on kubeadm
// to overwrite the files in place. Certbook replaces a file by renaming another one, which alone would
// leave such links with the old content.

// install installs the files of a job. A certificate and its key keep their hard links if they have equally
// many. Otherwise somebody could be left with a new certificate and a copy of the old key, so the other
// links keep the old content, and are reported.
func (job Job) install(ctx context.Context, h engine.Host, files []engine.Copy) (findings []engine.Finding, err error) {
	var paths []string
	for _, f := range files {
		paths = append(paths, f.Dst)
	}
	links, err := countLinks(ctx, h, paths)
	if err != nil {
		return nil, err
	}
	for _, r := range job.Requests {
		if links[r.Path] == links[r.KeyPath] {
			continue
		}
		if links[r.Path] > 0 {
			finding, err := leftBehind(ctx, h, r, links[r.Path])
			if err != nil {
				return nil, err
			}
			findings = append(findings, finding)
		}
		delete(links, r.Path)
		delete(links, r.KeyPath)
	}
	job.Files.linked = slices.AppendSeq(job.Files.linked, maps.Keys(links))
	return findings, holdingLinks(ctx, h, paths, links, func() error { return job.Files.InstallAll(ctx, h, files) })
}

// KeepingHardLinks calls change, which replaces some files, and then gives their hard links the new content.
func KeepingHardLinks(ctx context.Context, h engine.Host, paths []string, change func() error) error {
	links, err := countLinks(ctx, h, paths)
	if err != nil {
		return err
	}
	return holdingLinks(ctx, h, paths, links, change)
}

// holdingLinks is KeepingHardLinks for those of the paths that are in links.
func holdingLinks(ctx context.Context, h engine.Host, paths []string, links map[string]int, change func() error) error {
	var linked []string
	for _, p := range paths {
		if links[p] > 0 {
			linked = append(linked, h.Path(p))
		}
	}
	if len(linked) == 0 {
		return change()
	}
	_, err := h.Exec(ctx, engine.Script("hold the hard links of the files", holdLinksScript, linked...))
	if err == nil {
		err = change()
	}
	// A failed change may have replaced some of the files, and its rollback must find them linked.
	_, rejoinErr := h.Exec(context.WithoutCancel(ctx), engine.Script("update the hard links of the files", rejoinLinksScript, linked...))
	return errors.Join(err, rejoinErr)
}

// countLinks returns the number of names of each file that has more than one.
func countLinks(ctx context.Context, p engine.Probe, paths []string) (map[string]int, error) {
	links := map[string]int{}
	if len(paths) == 0 {
		return links, nil
	}
	var args []string
	for _, file := range paths {
		args = append(args, p.Path(file))
	}
	out, err := p.Query(ctx, engine.Script("count hard links", countLinksScript, args...))
	for line := range strings.Lines(string(out.Stdout)) {
		number, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		count, _ := strconv.Atoi(number) // Anything else is no count.
		if i := slices.Index(args, name); i >= 0 && count > 1 {
			links[paths[i]] = count
		}
	}
	return links, err
}

// unlinkedList is where a survey looks for links that were left behind, so that check reports when they end.
const unlinkedList = "/var/lib/certbook/unlinked"

// leftBehind reports and records the other names of a certificate's file, which has count names.
func leftBehind(ctx context.Context, h engine.Host, r Request, count int) (engine.Finding, error) {
	args := []string{h.Path("/"), h.Path(r.Path), strconv.Itoa(count), h.Path(unlinkedList)}
	out, err := h.Exec(ctx, engine.Script("find the hard links of "+r.Path, findLinksScript, args...))
	names := strings.FieldsFunc(string(out.Stdout), func(r rune) bool { return r == '\n' })
	if len(names) < count-1 {
		names = append(names, display.Message("others that were not found"))
	}
	return engine.Finding{
		What: display.Message("hard links to %s still have the old certificate, because its key is not linked in the same way: %s",
			r.Path, display.Names(names, node.MaxNamed)),
		Cure: display.Message("link or copy both %s and %s there again, and restart what uses them", r.Path, r.KeyPath),
	}, err
}
