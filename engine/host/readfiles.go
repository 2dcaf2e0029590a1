package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

const (
	maxFiles = 4096     // per call of ReadFiles
	maxTotal = 16 << 20 // bytes per call of ReadFiles
)

// reasons explain why a file has no Data. The reason s, that it is too large, is
// missing here because it includes the size.
var reasons = map[string]string{
	"d": "is a directory",
	"o": "is not a regular file",
	"p": "permission denied",
	"l": "is a broken symbolic link",
	"n": "has a newline in its name",
	"u": "cannot be read",
	"c": "has lines that are too long to be searched for secrets",
}

// TooLarge returns the message for a file of size bytes that is too large to read.
func TooLarge(size int64) string {
	if size <= engine.MaxFileSize {
		return display.Message("is larger than its reported size; the limit is %d bytes", engine.MaxFileSize)
	}
	return display.Message("has %d bytes; the limit is %d", size, engine.MaxFileSize)
}

// ReadFiles implements engine.Probe.
func (h *Host) ReadFiles(ctx context.Context, patterns ...string) ([]engine.File, error) {
	args := []string{readAWK, strconv.Itoa(maxFiles), strconv.Itoa(engine.MaxFileSize), strconv.Itoa(maxTotal), h.root}
	for _, p := range patterns {
		if !path.IsAbs(p) || strings.Contains(p, "\n") {
			return nil, fmt.Errorf("read files: %q is not an absolute path or pattern", p)
		}
		if h.root != "" {
			p = "." + p
		}
		args = append(args, p)
	}
	if len(patterns) == 0 {
		return nil, nil
	}
	files, err := h.runReadScript(ctx, args)
	if err != nil {
		return nil, fmt.Errorf("read files: %w", err)
	}
	for i := range files {
		f := &files[i]
		if h.root != "" {
			f.Path = strings.TrimPrefix(f.Path, ".")
			f.Target = h.stripRoot(f.Target)
		}
		if f.Target == f.Path {
			f.Target = ""
		}
	}
	if h.root != "" {
		return h.resolveFiles(ctx, files)
	}
	return files, nil
}

// errFilesChanged means that a file was removed after read.sh had found it.
var errFilesChanged = errors.New("files changed while reading them")

// runReadScript returns the files that read.sh prints. It begins again if one is removed meanwhile, as happens while
// other hosts prune their backups in a shared directory.
func (h *Host) runReadScript(ctx context.Context, args []string) ([]engine.File, error) {
	const (
		maxOutput = 2*maxTotal + maxTotal/8 // An escaped byte takes two.
		attempts  = 20
	)
	for range attempts {
		out, err := h.queryScript(ctx, readScript, maxOutput, args...)
		if err != nil {
			return nil, err
		}
		files, err := parseFiles(out)
		if !errors.Is(err, errFilesChanged) {
			return files, err
		}
	}
	return nil, errFilesChanged
}

// nulEscapes restores the content of a file on a host whose awk cannot read a NUL.
var nulEscapes = strings.NewReplacer("\x01\x02", "\x01", "\x01\x03", "\x00")

// parseFiles parses the output of readAWK. Each line is a frame, and its first character says of which kind:
// F begins a file, + is a line of its content, X is an error, Y asks for another try, and Z is the end.
// addFrame has the other kinds. If the first frame is N, the content has nulEscapes.
func parseFiles(out []byte) ([]engine.File, error) {
	var files []engine.File
	var data []byte
	out, hasEscapes := bytes.CutPrefix(out, []byte("N\n"))
	for len(out) > 0 {
		line, rest, ok := cutLine(out)
		if !ok {
			return nil, fmt.Errorf("the output ends within a line")
		}
		out = rest
		if line[0] == '+' {
			if hasEscapes {
				line = []byte(nulEscapes.Replace(string(line)))
			}
			if data == nil && len(files) > 0 {
				expectedSize := files[len(files)-1].Size + 1
				data = make([]byte, 0, max(0, min(expectedSize, 64<<10)))
			}
			if len(data) <= engine.MaxFileSize+1 { // More is dropped, and dataFrame reports that the file is too large.
				data = append(append(data, line[1:]...), '\n')
			}
			continue
		}
		key, value, _ := strings.Cut(string(line), " ")
		switch key {
		case "X":
			return nil, fmt.Errorf("%s", value)
		case "Y":
			return nil, errFilesChanged
		case "Z":
			return files, nil
		case "F":
			if len(files) == maxFiles {
				return nil, fmt.Errorf("the output contains more than %d files", maxFiles)
			}
			files = append(files, engine.File{Path: value})
			data = nil
			continue
		}
		if len(files) == 0 {
			return nil, fmt.Errorf("unexpected output %.80q", line)
		}
		current := &files[len(files)-1]
		if err := addFrame(current, key, value, data); err != nil {
			return nil, fmt.Errorf("%s: %w", current.Path, err)
		}
	}
	return nil, fmt.Errorf("the output is incomplete")
}

// cutLine returns the first line. ok is false if that is empty or has no end.
func cutLine(b []byte) (line, rest []byte, ok bool) {
	i := bytes.IndexByte(b, '\n')
	if i < 0 {
		return nil, nil, false
	}
	return b[:i], b[i+1:], i > 0
}

// addFrame adds one frame of the output to a file. T has the target of a link, and S the output of stat. The
// last frame of a file is D, after its content, or E, with the reason why it has none.
func addFrame(f *engine.File, key, value string, data []byte) error {
	isLastFrame := key == "D" || key == "E"
	hadLastFrame := f.Data != nil || f.Err != ""
	if isLastFrame && hadLastFrame {
		return fmt.Errorf("unexpected output %.80q", key)
	}
	switch key {
	case "T":
		f.Target = value
	case "E":
		f.Err = reasons[value]
		if value == "s" {
			f.Err = TooLarge(f.Size)
		}
		if f.Err == "" {
			return fmt.Errorf("unexpected reason %.80q", value)
		}
	case "S":
		return statFrame(f, value)
	case "D":
		dataFrame(f, value == "0", data)
	default:
		return fmt.Errorf("unexpected output %.80q", key)
	}
	return nil
}

// dataFrame sets the content of a file. complete is set if the host has removed nothing
// from it.
func dataFrame(f *engine.File, complete bool, data []byte) {
	n := int64(len(data))
	switch {
	case n > engine.MaxFileSize+1:
		f.Err = TooLarge(f.Size)
		return
	case complete && n == f.Size+1:
		data = data[:n-1] // The last line of the file has no newline.
	case complete && n != f.Size:
		f.Err = "is not text, or changed while it was read"
		return
	}
	f.Data, _ = Redact(data)
	if f.Data == nil {
		f.Data = []byte{}
	}
}

// statFrame parses the output of stat: mode, user, group, size, modification time and, if it is
// known, the time of the last status change.
func statFrame(f *engine.File, value string) error {
	words := strings.Fields(value)
	hasAllWords := len(words) == 5 || len(words) == 6
	if !hasAllWords || parseStat(f, words) != nil {
		return display.Errorf("unexpected output of stat: %.80q; GNU coreutils are required", value)
	}
	return nil
}

func parseStat(f *engine.File, words []string) error {
	mode, err := strconv.ParseUint(words[0], 16, 32)
	if err != nil {
		return err
	}
	f.Mode = fs.FileMode(mode & 0o777)
	if f.UID, err = strconv.Atoi(words[1]); err != nil {
		return err
	}
	if f.GID, err = strconv.Atoi(words[2]); err != nil {
		return err
	}
	size, err := strconv.ParseUint(words[3], 10, 63)
	if err != nil {
		return err
	}
	f.Size = int64(size)
	if f.ModTime, err = parseTime(words[4]); err != nil {
		return err
	}
	if len(words) == 6 {
		f.ChangeTime, err = parseTime(words[5])
	}
	return err
}
