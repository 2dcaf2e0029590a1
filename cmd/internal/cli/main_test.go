package cli_test

import (
	"testing"

	"certbook/cmd/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, nil) }
