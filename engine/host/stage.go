package host

import (
	"errors"
	"net"
	"syscall"

	"golang.org/x/crypto/ssh"

	"certbook/schema/display"
)

// Stage is a part of connecting to a machine. Dial goes through them in this order.
type Stage string

const (
	StageConnect Stage = "connection" // reach its SSH server, if necessary through jump hosts
	StageHostKey Stage = "host-key"   // verify its host key
	StageLogin   Stage = "login"      // log in, and run a first command
	StageSudo    Stage = "sudo"       // become root
)

// FailedStage returns the stage in which Dial has failed with err.
func FailedStage(err error) Stage {
	var failed *stageError
	switch {
	case errors.As(err, &failed):
		return failed.stage
	case errors.As(err, new(*hostKeyError)):
		return StageHostKey
	case errors.Is(err, ErrAuth):
		return StageLogin
	}
	return StageConnect
}

type stageError struct {
	error
	stage Stage
}

func (e *stageError) Unwrap() error { return e.error }

// failedAt adds to an error in which stage it occurred. nil stays nil.
func failedAt(stage Stage, err error) error {
	if err == nil {
		return nil
	}
	return &stageError{err, stage}
}

// explainedError has a text of its own, and keeps the cause for errors.Is.
type explainedError struct {
	text  string
	cause error
}

func (e *explainedError) Error() string { return e.text }
func (e *explainedError) Unwrap() error { return e.cause }

// explainDial says what to do if no connection to an address can be opened.
func explainDial(address string, err error) error {
	var dns *net.DNSError
	var refused *ssh.OpenChannelError
	var timeout net.Error
	var text, fix string
	switch {
	case errors.As(err, &dns) && dns.IsNotFound:
		text = display.Message("the name %s does not resolve", dns.Name)
		fix = display.Message("check it for typos, or set the host's address in the inventory")
	case errors.As(err, &dns):
		text = display.Message("cannot resolve the name %s (%s)", dns.Name, dns.Err)
		fix = display.Message("check DNS on this machine, or set the host's address in the inventory")
	case errors.Is(err, syscall.ECONNREFUSED):
		text = display.Message("%s: connection refused", address)
		fix = display.Message("check the address and port in the inventory, and that sshd is running")
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		text = display.Message("%s: no route to this address", address)
		fix = display.Message("check it in the inventory, and that the host is running")
	case errors.As(err, &timeout) && timeout.Timeout():
		text = display.Message("%s: connection timed out", address)
		fix = display.Message("check the address and port in the inventory, and firewalls")
	case errors.As(err, &refused) && refused.Reason == ssh.Prohibited:
		text = display.Message("the jump host before %s does not allow forwarding", address)
		fix = display.Message("enable it in its sshd_config: AllowTcpForwarding yes, PermitOpen any; " +
			"with OpenSSH 7.4 or older, also check that it can resolve and reach this address")
	case errors.As(err, &refused):
		text = display.Message("the jump host cannot connect to %s: %s", address, refused.Message)
		fix = display.Message("check the address and port in the inventory, and that sshd is running")
	default:
		return err
	}
	return display.WithFix(&explainedError{text, err}, fix)
}
