package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"certbook/actions/controller"
	"certbook/actions/internal/hostio/inrun"
	"certbook/actions/internal/hostio/lookup"
	"certbook/actions/internal/hostio/record"
	"certbook/actions/internal/hostio/retention"
	"certbook/actions/internal/model/refusal"
	"certbook/engine"
	"certbook/schema/display"
)

// fetchedFile is the object of a change on the controller. A summary lists these files apart from those of the hosts.
const fetchedFile = "fetched file"

// checkPull compares a file on the controller with one on the host.
func (a *CopyFile) checkPull(ctx context.Context, p engine.Probe, src source) (res engine.Result, err error) {
	if !complete(src.file) || a.Secret && src.isYetToBeMade() {
		if err := a.checkSecret(a.Src, a.Dest); err != nil {
			return res, err
		}
	}
	if res.Warnings, err = a.checkOtherHosts(p, src); err != nil {
		return res, err
	}
	res.Findings, err = a.each(ctx, p, func(context.Context, destination) error {
		differs, err := a.mismatchOnController(src)
		if err != nil || differs.isEmpty() {
			return refusal.Of(err, a.Dest)
		}
		info, err := os.Lstat(a.Dest)
		a.replacesLink = err == nil && info.Mode()&fs.ModeSymlink != 0
		res.Changes = []engine.Change{{Subject: a.Dest + " on the controller", Object: fetchedFile, Controller: controller.Abs(a.Dest), From: differs.String(), To: "as in " + a.Src}}
		if old, err := os.Stat(a.Dest); err == nil {
			a.warnOfClosedGroup(ctx, &res.Changes[0], old.Mode())
		}
		a.notePruned(a.oldCopies(p))
		return nil
	})
	if a.replacesLink { // Following it would let whoever has made the link choose a file for root to write.
		res.Warnings = append(res.Warnings, display.Message("dest: the symbolic link %s on the controller is replaced by a file, and its target stays as it is", a.Dest))
	}
	return res, err
}

func (a *CopyFile) notePruned(copies []record.OldCopy) {
	a.pruned = nil
	for _, old := range copies {
		a.pruned = append(a.pruned, old.Removal().Subject)
	}
}

// oldCopies returns the old versions of dest that are removed when it is written.
func (a *CopyFile) oldCopies(p engine.Probe) []record.OldCopy {
	limits, err := retention.LimitsOf(func(name string) any { return inrun.Of(p).Variable(name) })
	isResumed := inrun.Of(p).Resumed().Operation != "" // Its rollback needs the copies of the earlier attempts.
	if err != nil || isResumed {                       // The engine warns of wrong limits.
		return nil
	}
	origin := record.OriginOf(a.workspace, p)
	return a.Controller.OldCopies(record.Fetched{Limits: limits, Origin: origin, Path: controller.Abs(a.Dest)})
}

// mismatchOnController says why dest must be written.
func (a *CopyFile) mismatchOnController(src source) (mismatch, error) {
	info, err := os.Stat(a.Dest)
	isAbsent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	switch {
	case isAbsent && !a.Create:
		return mismatch{}, nil
	case isAbsent:
		return mismatch{content: isMissing}, lookup.CheckDirectoryOnController("dest", filepath.Dir(a.Dest))
	case err != nil:
		return mismatch{}, fmt.Errorf("dest: %w", err)
	case info.IsDir():
		return mismatch{}, display.Errorf("dest: %s on the controller is a directory; add the name of the file", a.Dest)
	}
	differs := mismatch{mode: a.wrongMode(info.Mode())}
	switch data, err := controller.Read(a.Dest); {
	case err != nil:
		return mismatch{}, fmt.Errorf("dest: %w", err)
	case src.file.Pending:
		differs.content = "older than " + a.Src + " will be"
	case controller.HashOf(data) != src.hash:
		differs.content = isDifferent
	}
	return differs, nil
}

// fetch is the copy of a host's file to the controller.
type fetch struct {
	record.Origin
	hash    string
	started []string // the hosts of its batch, and of the earlier ones
}

// checkOtherHosts finds out whether another host copies other content to the same file. Hosts that take turns may
// each use the file before the next one comes, so that is only a warning.
func (a *CopyFile) checkOtherHosts(p engine.Probe, src source) (warnings []string, err error) {
	own := fetch{Origin: record.OriginOf(a.workspace, p), hash: src.hash, started: inrun.Of(p).StartedHosts()}
	if isInRun := own.started != nil; !isInRun || a.fetches == nil {
		return nil, nil
	}
	if inrun.Of(p).IsAhead() { // The host may fetch other content in its turn, or none.
		return nil, nil
	}
	if src.file.Pending {
		own.hash = ""
	}
	stored, _ := a.fetches.LoadOrStore(controller.Abs(a.Dest), own)
	first := stored.(fetch)
	knowsBoth := first.hash != "" && own.hash != ""
	if first.Host == own.Host || knowsBoth && first.hash == own.hash {
		return nil, nil
	}
	clash := display.Errorf("dest: several hosts write %s on the controller, so only one of their files would remain; "+
		"put ${host.name} into dest, or give the step once: true", a.Dest)
	if isAtOnce := first.Step == own.Step && slices.Contains(first.started, own.Host); isAtOnce && knowsBoth {
		return nil, refusal.Of(clash)
	}
	return []string{clash.Error()}, nil
}

// pull copies the host's file to the controller, atomically.
func (a *CopyFile) pull(ctx context.Context, h engine.Host) error {
	data, err := h.ReadSecret(ctx, a.Src)
	if err != nil {
		return err
	}
	_, err = a.each(ctx, h, func(context.Context, destination) error {
		old := a.oldCopies(h)
		if err := a.Controller.Write(record.OriginOf(a.workspace, h), a.Dest, data, a.mode(), a.Secret); err != nil {
			return fmt.Errorf("dest on the controller: %w", err)
		}
		a.notePruned(old)
		if err := record.RemoveCopies(old); err != nil {
			a.pruned = nil
			engine.Warn(ctx,
				display.Message("cannot remove the files of old runs, which contain private keys: %v", err))
		}
		return nil
	})
	return err
}
