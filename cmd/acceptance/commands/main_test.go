// Package commands_test tests how the commands behave for a user: flags, output, terminals, signals, logs and the
// demo. Most cases are scripts in testdata/script.
package commands_test

import (
	"testing"

	"certbook/cmd/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, nil) }
