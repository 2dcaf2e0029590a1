package host_test

import (
	"testing"

	"go.uber.org/goleak"

	"certbook/engine/host/hosttest"
)

func TestMain(m *testing.M) {
	isolate()
	hosttest.Together(6)
	goleak.VerifyTestMain(m)
}
