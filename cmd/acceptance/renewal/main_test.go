// Package renewal_test checks, renews, repairs and rolls back the certificates of masters and workers. Most
// of its tests run the real kubeadm, on nodes with the layouts, damage and failures that occur in practice.
package renewal_test

import (
	"testing"

	"certbook/cmd/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, nil) }
