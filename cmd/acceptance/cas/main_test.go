//go:build full

// Package cas_test restores, extends and rotates CAs and the key of service accounts.
package cas_test

import (
	"testing"

	"certbook/cmd/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, nil) }
