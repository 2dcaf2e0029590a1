package advice

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema/display"
)

func TestOtherMastersGetOnlyTheUsualPath(t *testing.T) {
	message := display.Message("on that master: sudo certbook check; journalctl -u kubelet")
	installed, downloaded := Scope{program: "sudo /usr/local/bin/certbook"}, Scope{program: "sudo ./certbook"}
	require.Contains(t, installed.Text(display.English, message), ": sudo /usr/local/bin/certbook check;")
	require.Equal(t, message, downloaded.Text(display.English, message))
}
