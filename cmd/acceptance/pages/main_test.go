// Package pages_test runs the commands that the pages of the manual show, and compares their output.
package pages_test

import (
	"testing"

	"certbook/cmd/internal/clitest"
)

// programs are what this test binary can act as, besides certbook. The full tests add to them.
var programs = clitest.Programs{}

func TestMain(m *testing.M) { clitest.Main(m, programs) }
