package host

import "strconv"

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

// wrap returns the argv that runs argv through wrapScript. Without an exitWord, that prints no markers. Without an id,
// the host does not keep the exit code.
func (h *Host) wrap(argv, env []string, stdinSize int64, exitWord, id string) []string {
	w := []string{"sh", "-c", wrapScript, "sh", exitWord, strconv.FormatInt(stdinSize, 10), h.actAs, h.commandList(), id}
	w = append(w, env...)
	w = append(w, "--")
	return append(w, argv...)
}
