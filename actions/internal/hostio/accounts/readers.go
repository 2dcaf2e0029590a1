package accounts

import (
	"context"
	"io/fs"
	"path"
	"slices"
	"strconv"

	"certbook/actions/internal/hostio/record"
	"certbook/engine"
)

// This file finds out who can read a file of a host.

// IsOpen reports whether a mode lets all users read a file.
func IsOpen(mode fs.FileMode) bool { return mode&0o004 != 0 }

// AllCanRead reports whether a file is open, and all users can reach it.
func AllCanRead(ctx context.Context, p engine.Probe, file engine.File) (bool, error) {
	if !IsOpen(file.Mode) {
		return false, nil
	}
	dirs, err := directoriesAbove(ctx, p, file)
	isClosed := func(dir engine.File) bool { return dir.Mode&0o001 == 0 }
	return err == nil && !slices.ContainsFunc(dirs, isClosed), err
}

// CloseInHome returns the options that close an open file to other users, if it is in a home directory.
//
// A file that root has left in the home of another user goes to that user, who could no longer read it otherwise.
func CloseInHome(ctx context.Context, p engine.Probe, file engine.File) (closed engine.FileOptions, isInHome bool, err error) {
	dirs, err := directoriesAbove(ctx, p, file)
	if err != nil {
		return closed, false, err
	}
	for _, dir := range dirs {
		isInHome, err = isHome(ctx, p, dir)
		if err != nil {
			return closed, false, err
		}
		if !isInHome {
			continue
		}
		closed.Mode = 0o600
		if file.UID == 0 && dir.UID != 0 {
			closed.Owner = strconv.Itoa(dir.UID)
		}
		return closed, true, nil
	}
	return closed, false, nil
}

// isHome reports whether a directory is in one of the usual places for a home, or is the home of its owner.
func isHome(ctx context.Context, p engine.Probe, dir engine.File) (bool, error) {
	if dir.Path == "/root" || path.Dir(dir.Path) == "/home" {
		return true, nil
	}
	home, err := Home(ctx, p, strconv.Itoa(dir.UID))
	if home == "" {
		return false, err
	}
	found, err := p.ReadFiles(ctx, record.Pattern(home))
	return len(found) > 0 && realPath(found[0]) == dir.Path, err
}

// directoriesAbove returns the directories on the real path of a file, without the root directory.
func directoriesAbove(ctx context.Context, p engine.Probe, file engine.File) ([]engine.File, error) {
	var patterns []string
	for dir := path.Dir(realPath(file)); len(dir) > 1; dir = path.Dir(dir) {
		patterns = append(patterns, record.Pattern(dir))
	}
	if patterns == nil {
		return nil, nil
	}
	return p.ReadFiles(ctx, patterns...)
}

func realPath(file engine.File) string {
	if file.Target != "" {
		return file.Target
	}
	return path.Clean(file.Path)
}
