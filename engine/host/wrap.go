package host

import (
	"slices"
	"strconv"
)

// extraPath is searched after the PATH of a command. A login over SSH and sudo often
// omit the directories of kubeadm and crictl.
const extraPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/bin"

// ready is the marker that the wrapper prints first, on both streams, if requested.
// Everything before it is output of sudo or of startup files.
const ready = "\x01certbook-ready\n"

// readyArg returns the argument that tells a script whether to print the marker ready.
func readyArg(printsReady bool) string {
	if printsReady {
		return "1"
	}
	return ""
}

// wrap returns the call of wrapScript that runs the words of startProgram. Without an exitWord, that prints no markers.
// Without an id, the host does not keep the exit code. note may be "" too.
func (h *Host) wrap(words []string, stdinSize int64, exitWord, id, note string) scriptCall {
	args := []string{exitWord, strconv.FormatInt(stdinSize, 10), h.actAs, h.commandList(), id, note}
	return scriptCall{text: wrapScript, args: append(args, words...)}
}

// startProgram returns the words with which wrapScript starts a program.
func startProgram(argv, env []string) []string {
	return slices.Concat([]string{"start_program"}, env, []string{"--"}, argv)
}
