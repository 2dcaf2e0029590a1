// Package contract_test holds the actions for users' playbooks to docs/reference/contract.md.
//
// Each action has a file of cases in testdata, whose keys the type testCase describes. Every case is planned, run,
// run again and rolled back with the program, on a sandbox of its own, and must keep the rules in rules_test.go.
// Each action that writes also has a target with other people's data in testdata/foreign.yaml. To run one case:
//
//	go test -tags full -run 'TestContract/copy-file/a_pattern' ./cmd/acceptance/contract
package contract_test

import (
	"testing"

	"certbook/cmd/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, nil) }
