package notify

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRefusalShowsTheStartOfTheAnswer(t *testing.T) {
	const refused = "the server answered 400 Bad Request"
	for answer, want := range map[string]string{
		"no_text":                  refused + `: "no_text"`,
		"invalid_token":            refused + `: "invalid_token"`,
		" \n":                      refused,
		"one\r\n  two\x1b[2J\xff":  refused + `: "one two\x1b[2J\xff"`,
		strings.Repeat("no ", 900): refused + `: "` + strings.Repeat("no ", 65) + `no..."`,
	} {
		address := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, answer)
		})
		require.EqualError(t, config(t, "- webhook: %s/t/x?token=T0KEN", address).Send(t.Context(), message)[0].Err, want)
	}
}

func TestRefusalShowsNoSecret(t *testing.T) {
	const channel = "- {webhook: '%s/Zq1/Zq2Path?key=Zq3%%2Fquery&Zq4Flag', headers: {Authorization: Bearer Zq5Token, X-Pin: Zq6}}"
	for name, repeat := range map[string]func(r *http.Request) string{
		"the URL":        func(r *http.Request) string { return r.URL.String() },
		"escaped":        func(r *http.Request) string { return url.QueryEscape(r.URL.String()) },
		"as PHP's JSON":  func(r *http.Request) string { return strings.ReplaceAll(r.URL.Path, "/", `\/`) },
		"parts":          func(*http.Request) string { return "Zq1 (Zq2Path) Zq3/query Zq4Flag Zq5Token, Zq6" },
		"the headers":    func(r *http.Request) string { return fmt.Sprint(r.Header) },
		"across the cut": func(*http.Request) string { return strings.Repeat(".", maxExcerpt-10) + "Zq5Token and more" },
		"in base64":      func(*http.Request) string { return base64.StdEncoding.EncodeToString([]byte("Zq5Token")) },
	} {
		for _, status := range []int{http.StatusOK, http.StatusForbidden} {
			address := serve(t, func(w http.ResponseWriter, r *http.Request) {
				w.WriteHeader(status)
				if status == http.StatusOK {
					fmt.Fprint(w, "Webhook message delivery failed with error: ")
				}
				fmt.Fprint(w, "why "+repeat(r))
			})
			err := config(t, channel, address).Send(t.Context(), message)[0].Err
			require.ErrorContains(t, err, `"why `, name)
			require.ErrorContains(t, err, "***", name)
			require.NotContains(t, err.Error(), "Zq", name)
		}
	}
}

func shortenConnectLimit(t *testing.T, to time.Duration) {
	t.Helper()
	original := connectLimit
	t.Cleanup(func() { connectLimit = original })
	connectLimit = to
}

func TestWebhookThatDoesNotAnswerGetsOneCopy(t *testing.T) {
	shortenConnectLimit(t, 500*time.Millisecond)
	var copies atomic.Int32
	address := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		copies.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	require.ErrorContains(t, config(t, "- webhook: %s", address).Send(ctx, message)[0].Err, "no response within")
	require.EqualValues(t, 1, copies.Load())
}

func TestRequestIsRepeatedAfterALostConnection(t *testing.T) {
	for name, linger := range map[string]int{"closed": -1, "reset": 0} {
		var copies atomic.Int32
		address := serve(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			if copies.Add(1) > 1 {
				return
			}
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_ = conn.(*net.TCPConn).SetLinger(linger)
				conn.Close()
			}
		})
		require.NoError(t, config(t, "- webhook: %s", address).Send(t.Context(), message)[0].Err, name)
		require.EqualValues(t, 2, copies.Load(), name)
	}
}

// TestRequestThatWasNeverSentIsRepeated has a server that never answers a TLS handshake.
func TestRequestThatWasNeverSentIsRepeated(t *testing.T) {
	shortenConnectLimit(t, 500*time.Millisecond)
	server, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		for range 2 {
			if conn, err := server.Accept(); err == nil {
				context.AfterFunc(t.Context(), func() { conn.Close() })
			}
		}
	}()
	err = config(t, "- webhook: https://%s", server.Addr()).Send(ctx, message)[0].Err
	require.ErrorIs(t, err, context.Canceled, "the second connection ends the test")
}

func TestStatusCountsWithoutTheRestOfTheAnswer(t *testing.T) {
	address := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "100") })
	require.NoError(t, config(t, "- webhook: %s", address).Send(t.Context(), message)[0].Err)
}
