package notify

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRefusalShowsNoValueOfTheBody(t *testing.T) {
	const channel = `- webhook: %s
  body:
    topic: ops7
    routing_key: R0uting0Key
    chat: 4711
    type: text
    parts: [{note: "for the team: key=Zq1-Zq2-Zq3 ${title}"}]`
	for answer, want := range map[string]string{
		"topic ops7 is reserved":  "topic *** is reserved",
		"unknown: id_R0uting0Key": "unknown: id_***",
		"no chat 4711":            "no chat ***",
		"Zq1-Zq2-Zq3 is revoked":  "*** is revoked",
		"no_text for the title":   "no_text for the title",
	} {
		address := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, answer)
		})
		require.ErrorContains(t, config(t, channel, address).Send(t.Context(), message)[0].Err, `: "`+want+`"`)
	}
}
