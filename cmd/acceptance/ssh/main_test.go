//go:build full

// Package ssh_test runs certbook against a real sshd: logins, sudo, passwords, and hosts that do not answer.
package ssh_test

import (
	"testing"

	"certbook/cmd/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, nil) }
