// Package host implements engine.Host for the local machine (Local) and for machines
// that are reached over SSH (Dial).
//
// Both use the same type, Host, which reads, writes and checks with POSIX shell scripts.
// The scripts are in the directory scripts and never change at run time: values are only
// passed as positional arguments and on standard input. Host uses a transport, which can
// only start a program and connect to an address. Host starts a program either directly
// (on the local machine) or through a wrapper, which sets the environment, ends the
// program if the connection is lost, and may be started with sudo. A playbook's command
// does not see that wrapper among the processes (load.go).
//
//	Host   ReadFiles WriteFile Install ReadSecret PublicKeys Exec Handshake Get
//	  |
//	wrapper (wrap.go), sudo (sudo.go, sealed.go); for read-only commands: persistent shells (shell.go)
//	  |
//	transport: local (os/exec) | ssh (x/crypto/ssh, one connection, limited sessions)
//
// A command that changes something has its own session. Read-only commands, which are
// most, share a few shells that last as long as the connection. Each such command saves a
// round trip, and sudo runs only once. The first shell also does what every connection
// begins with (ahead.go). Host.run chooses among these ways (run.go).
//
// Lock keeps a session open while the lock is held (lock.go). Its script ends when the
// connection ends or heartbeats stop, and so does the lock. The script needs no wrapper,
// because it watches its own input. The next lock ends old commands (lock_commands.go), and the
// engine can have a lost connection replaced (reconnect.go).
//
// A machine needs a POSIX sh, GNU coreutils, grep and any awk, and flock if it is
// changed. A machine behind SSH also needs openssl. Nothing is installed on it.
// Lock and CheckFit refuse a machine that lacks something (fitness.go).
//
// ReadFiles returns no private keys, tokens or passwords: the script removes them on the
// machine (readfiles.go), and the result is checked again on arrival (redact.go).
package host
