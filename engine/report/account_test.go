package report

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/engine"
)

func TestOverlayWithTheFileNameOfAnotherIsListed(t *testing.T) {
	given := &engine.Invocation{Overlays: []string{"/site/chat/overlay.yaml"}}
	for typed, want := range map[string][]string{
		"./chat/overlay.yaml":     {"overlay.yaml"},
		"/site/chat/overlay.yaml": {"overlay.yaml"},
		"../overlay.yaml":         {"../overlay.yaml", "overlay.yaml"}, // The log does not tell which of these the flag means.
	} {
		assert.Equal(t, want, otherDocuments(map[string]string{typed: "", "overlay.yaml": "", "<renew.yaml>": ""}, given))
	}
}
