// Package customizing_test tests what a site adds to Certbook: overlays, its own playbooks, plug-ins and Go programs.
package customizing_test

import (
	"testing"

	"certbook/cmd/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, nil) }
