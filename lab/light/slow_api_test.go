//go:build e2e

package light_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestASlowAnswerIsNoAlarm has requests that take longer than a check waits for the host, but less than their own limit.
func TestASlowAnswerIsNoAlarm(t *testing.T) {
	m := startMaster(t)
	m.Write(t, "/root/slow/kubectl", []byte("#!/bin/sh\n: >/root/asked\nsleep 6\nexec /usr/local/bin/kubectl \"$@\"\n"))
	m.Must(t, "chmod +x slow/kubectl && PATH=/root/slow:$PATH certbook check")
	require.FileExists(t, m.Path("/root/asked"))
}
