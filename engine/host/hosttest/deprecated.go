package hosttest

import (
	"syscall"
)

// Stop ends the server and all its sessions at once.
//
// Deprecated: a server ends with its test.
func (s *Server) Stop() { signalTree(s.pid, syscall.SIGKILL) }
