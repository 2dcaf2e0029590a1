// Package temporal runs Temporal's development server on loopback, for the tests and the demo of
// certbook-fleet.
package temporal

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"certbook/lab/binaries"
)

// ErrMissing means that there is no server, and no way to install one.
var ErrMissing = errors.New("the program temporal is not in the PATH; install it, or micromamba, which gets it from conda-forge")

// Program returns the path of Temporal's command line, which contains the server: the one in the
// PATH, or else that of conda-forge.
func Program(ctx context.Context, progress io.Writer) (string, error) {
	if path, err := exec.LookPath("temporal"); err == nil {
		return path, nil
	}
	dir, err := binaries.Build(ctx, binaries.Source{Name: "temporal", Version: "1.7.0", Program: "temporal", Conda: []string{"temporalio-cli"}}, progress)
	if err != nil && !binaries.HasConda() {
		return "", ErrMissing
	}
	return filepath.Join(dir, "temporal"), err
}

// Server is a development server with a database in a directory.
type Server struct {
	Address string
	*Process

	program, dir string
}

// Start starts a server on a free port, and waits until it answers.
func Start(ctx context.Context, dir string, progress io.Writer) (*Server, error) {
	program, err := Program(ctx, progress)
	if err != nil {
		return nil, err
	}
	s := &Server{program: program, dir: dir}
	for range 3 { // the server needs a dozen ports, and another program may be faster to take one
		var l net.Listener
		if l, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return nil, err
		}
		s.Address = l.Addr().String()
		l.Close()
		if err = s.Restart(ctx); err == nil {
			return s, nil
		}
	}
	return nil, err
}

// Restart starts a server that has ended, with the same address and database.
func (s *Server) Restart(ctx context.Context) error {
	host, port, _ := net.SplitHostPort(s.Address)
	cmd := exec.Command(s.program, "server", "start-dev", "--headless", "--ip", host, "--port", port, "--disable-config-file",
		"--db-filename", filepath.Join(s.dir, "temporal.db"), "--sqlite-pragma", "journal_mode=WAL",
		"--dynamic-config-value", "frontend.enableServerVersionCheck=false")
	cmd.Env = append(os.Environ(), "TEMPORAL_VERSION_CHECK_DISABLED=1") // it would report to its makers
	var err error
	if s.Process, err = Spawn(cmd, filepath.Join(s.dir, "temporal.log")); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	if err := s.Await(ctx, "Server:"); err != nil {
		s.Kill()
		return err
	}
	return nil
}
