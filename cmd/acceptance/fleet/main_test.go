// Package fleet_test rolls playbooks out to several clusters with 'certbook fleet'.
package fleet_test

import (
	"testing"

	"certbook/cmd/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, nil) }
