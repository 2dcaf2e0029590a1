package notify

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/schema"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/require"
)

const signingSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"

var message = Message{
	APIVersion: "certbook/v1", ID: "20261124T061500Z-3f9a2c", Time: time.Date(2026, 11, 24, 6, 15, 4, 0, time.UTC),
	About: []string{Renewed, Findings}, Severity: "warning", Title: `m1: "größe" needs attention`, Text: "first line\nsecond line",
	Cluster: map[string]any{"hosts": []string{"m1"}},
}

func config(t *testing.T, format string, args ...any) *Config {
	t.Helper()
	c, err := Parse("notify.yaml", fmt.Appendf(nil, "version: 1\nchannels:\n"+format, args...))
	require.NoError(t, err)
	return c
}

// received is what a server got.
type received struct {
	header http.Header
	body   []byte
}

// server answers with the given status codes, one after the other, and then with 200.
func server(t *testing.T, codes ...int) (url string, got func() []received) {
	t.Helper()
	var list []received
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		list = append(list, received{r.Header, body})
		if len(list) <= len(codes) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(codes[len(list)-1])
		}
	}))
	t.Cleanup(s.Close)
	return s.URL, func() []received { return list }
}

// TestWebhookIsSigned checks the signature with the standard's library, and by its formula.
func TestWebhookIsSigned(t *testing.T) {
	url, got := server(t)
	c := config(t, "- {webhook: %s/in, secret: %s, headers: {Authorization: Bearer x}}", url, signingSecret)
	require.Equal(t, []Result{{Channel: "webhook at " + strings.TrimPrefix(url, "http://")}}, c.Send(t.Context(), message))
	r := got()[0]
	require.Equal(t, "Bearer x", r.header.Get("Authorization"))
	require.Equal(t, "application/json", r.header.Get("Content-Type"))
	receiver, err := standardwebhooks.NewWebhook(signingSecret)
	require.NoError(t, err)
	require.NoError(t, receiver.Verify(r.body, r.header))

	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(signingSecret, "whsec_"))
	require.NoError(t, err)
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s.%s.%s", message.ID, r.header.Get("webhook-timestamp"), r.body)
	require.Equal(t, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)), r.header.Get("webhook-signature"))

	var sent map[string]any
	require.NoError(t, json.Unmarshal(r.body, &sent))
	require.Equal(t, message.Title, sent["title"])
	require.Equal(t, map[string]any{"hosts": []any{"m1"}}, sent["cluster"])
}

// TestWebhookTriesAgain repeats a request that the server could not take, with the same ID, and no
// other.
func TestWebhookTriesAgain(t *testing.T) {
	url, got := server(t, 503)
	c := config(t, "- {webhook: %s, secret: %s}", url, signingSecret)
	require.NoError(t, c.Send(t.Context(), message)[0].Err)
	require.Len(t, got(), 2)
	require.Equal(t, got()[0].header.Get("webhook-id"), got()[1].header.Get("webhook-id"))
	for code, text := range map[int]string{403: "the server answered 403 Forbidden", 307: "the server answered 307 Temporary Redirect"} {
		url, got = server(t, code)
		require.EqualError(t, config(t, "- webhook: %s", url).Send(t.Context(), message)[0].Err, text)
		require.Len(t, got(), 1)
	}
}

// TestErrorsHideTheURL keeps what is secret in a URL out of messages about it.
func TestErrorsHideTheURL(t *testing.T) {
	url, _ := server(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	result := config(t, "- webhook: %s/T0KEN", url).Send(ctx, message)[0]
	require.Error(t, result.Err)
	require.NotContains(t, result.Channel+result.Err.Error(), "T0KEN")
}

func TestOwnBody(t *testing.T) {
	url, got := server(t)
	c := config(t, `
- webhook: %s
  body:
    text: "*${title}*\n${text}"
    count: 3
    list: [{at: "${ time }", about: "${about}, ${severity}"}]
`, url)
	require.NoError(t, c.Send(t.Context(), message)[0].Err)
	require.JSONEq(t, `{"text": "*m1: \"größe\" needs attention*\nfirst line\nsecond line", "count": 3, "list": [{"at": "2026-11-24T06:15:04Z", "about": "renewed, findings, warning"}]}`, string(got()[0].body))
}

func TestTextCannotEndTheCodeBlockOfABody(t *testing.T) {
	url, got := server(t)
	failure := message
	failure.Text = "bad\n```\n[link](x) `````` ``"
	require.NoError(t, config(t, "- {webhook: %s, body: \"```\\n${text}\\n```\"}", url).Send(t.Context(), failure)[0].Err)
	require.JSONEq(t, "\"```\\nbad\\n'''\\n[link](x) '''''' ``\\n```\"", string(got()[0].body))
}

func TestOnlyWhatAChannelWants(t *testing.T) {
	url, got := server(t)
	c := config(t, "- {webhook: %s/failed, on: [failed, due]}\n- {webhook: %[1]s/due, on: [due]}\n- {webhook: %[1]s/findings, on: [findings]}", url)
	require.Len(t, c.Send(t.Context(), message), 1)
	require.Len(t, got(), 1)
}

func script(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "program")
	require.NoError(t, os.WriteFile(file, []byte("#!/bin/sh\n"+text+"\n"), 0o755))
	return file
}

func TestCommand(t *testing.T) {
	t.Setenv("CERTBOOK_TEST_TOKEN", "hunter2")
	out := filepath.Join(t.TempDir(), "out")
	c := config(t, "- command: [%s, %q]", script(t, `cat >"$1"; env >"$1.env"`), out)
	require.NoError(t, c.Send(t.Context(), message)[0].Err)
	text, err := os.ReadFile(out)
	require.NoError(t, err)
	want, err := json.Marshal(message)
	require.NoError(t, err)
	require.Equal(t, string(want), string(text))
	env, err := os.ReadFile(out + ".env")
	require.NoError(t, err)
	require.NotContains(t, string(env), "hunter2")

	c = config(t, "- command: [%s]", script(t, "echo no such user; exit 3"))
	require.Len(t, c.Programs(), 1)
	require.EqualError(t, c.Send(t.Context(), message)[0].Err, "exit status 3: no such user")
	c = config(t, "- command: [%s]", script(t, "exit 3"))
	require.EqualError(t, c.Send(t.Context(), message)[0].Err, "exit status 3")
	var output firstBytes
	for range 3 {
		_, err = output.Write(make([]byte, 1000))
		require.NoError(t, err)
	}
	require.Len(t, output, 1024, "a program may write without end")
}

// TestCommandThatHangs ends a command with what it has started when the time is over.
func TestCommandThatHangs(t *testing.T) {
	pid := filepath.Join(t.TempDir(), "pid")
	c := config(t, "- command: [%s, %q]", script(t, `sleep 600 & echo $! >"$1.new"; mv "$1.new" "$1"; wait`), pid)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for _, err := os.Stat(pid); err != nil; _, err = os.Stat(pid) {
			time.Sleep(10 * time.Millisecond)
		}
		cancel()
	}()
	require.EqualError(t, c.Send(ctx, message)[0].Err, "it took too long")
	text, err := os.ReadFile(pid)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		state, err := os.ReadFile("/proc/" + strings.TrimSpace(string(text)) + "/stat")
		return err != nil || strings.Contains(string(state), ") Z ")
	}, 10*time.Second, 10*time.Millisecond)
}

func TestMail(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	original := sendmail
	t.Cleanup(func() { sendmail = original })
	sendmail = script(t, `{ printf '%s\n' "$*"; cat; } >`+out)
	c := config(t, "- {mail: [ops@example.com, 'Night <night@example.com>'], from: certbook@m1}")
	require.NoError(t, c.Send(t.Context(), message)[0].Err)
	text, err := os.ReadFile(out)
	require.NoError(t, err)
	args, rest, _ := strings.Cut(string(text), "\n")
	require.Equal(t, "-i -t", args)
	m, err := mail.ReadMessage(strings.NewReader(rest))
	require.NoError(t, err)
	to, err := m.Header.AddressList("To")
	require.NoError(t, err)
	require.Len(t, to, 2)
	require.Equal(t, `=?utf-8?q?Certbook:_m1:_"gr=C3=B6=C3=9Fe"_needs_attention?=`, m.Header.Get("Subject"))
	body, err := io.ReadAll(m.Body)
	require.NoError(t, err)
	require.Equal(t, "first line\nsecond line\n", strings.ReplaceAll(string(body), "\r", ""))
	require.Equal(t, "certbook@m1", m.Header.Get("From"))

	c = config(t, "- mail: [ops@example.com]")
	require.NoError(t, c.Send(t.Context(), message)[0].Err)
	text, err = os.ReadFile(out)
	require.NoError(t, err)
	require.NotContains(t, string(text), "From:", "the mail server adds it")
	sendmail = script(t, "echo no such user; exit 67")
	require.EqualError(t, c.Send(t.Context(), message)[0].Err, "exit status 67: no such user")
}

func TestMistakes(t *testing.T) {
	for text, want := range map[string]string{
		"- {webhook: https://x, command: [/x]}":                      "notify.yaml:1:1: channel 1 needs one of webhook, command and mail",
		"- {on: [failed]}":                                           "notify.yaml:1:1: channel 1 needs one of",
		"- {webhook: 'x.example/T0KEN'}":                             "notify.yaml:3:14: want a URL that begins with https:// or http://",
		"- {webhook: https://x, secret: T0KEN}":                      "notify.yaml:3:32: want whsec_ and at least 24 bytes in base64",
		"- {webhook: https://x, secret: " + signingSecret[6:] + "}":  "notify.yaml:3:32: want whsec_",
		"- {webhook: https://x, secret: " + signingSecret[:30] + "}": "notify.yaml:3:32: want whsec_",
		"- {webhook: https://x, secret: " + signingSecret + "$}":     "notify.yaml:3:32: want whsec_",
		"- {webhook: https://x, on: [never]}":                        "notify.yaml:3:29: want one of renewed, failed, due, findings",
		"- {webhook: https://x, body: {a: '${vars.token}'}}":         "no such field; known are about, id, machine, name, severity, text, time, title, until",
		"- {command: []}":                                            "channel 1 has an empty list",
		"- {webhook: https://x, max_text: 9}":                        "want a max_text of at least 200",
		"- {command: [page]}":                                        "want the absolute path of the program",
		"- {mail: ['a@b.example, c@d.example']}":                     "want one address",
		"- {url: https://x/T0KEN}":                                   "unknown key",
	} {
		_, err := Parse("notify.yaml", []byte("version: 1\nchannels:\n"+text+"\n"))
		require.ErrorContains(t, err, want, text)
		require.NotContains(t, err.Error(), "T0KEN")
	}
	_, err := Parse("notify.yaml", []byte("version: 2\nchannels: []\n"))
	require.ErrorContains(t, err, "unknown version")
	require.ErrorAs(t, err, new(*schema.Diagnostic))
}

// TestDocumentedChannels sends a message by every channel in docs/unattended.md, each to this test.
func TestDocumentedChannels(t *testing.T) {
	page, err := os.ReadFile("../../docs/unattended.md")
	require.NoError(t, err)
	url, got := server(t)
	n := 0
	for _, block := range strings.Split(string(page), "```yaml\n")[1:] {
		block, _, _ = strings.Cut(block, "\n```")
		if !strings.Contains(block, "\nchannels:\n") {
			continue
		}
		c, err := Parse("unattended.md", []byte(block))
		require.NoError(t, err)
		for _, channel := range c.Channels {
			if channel.Webhook.Value == "" {
				continue
			}
			n++
			channel.Webhook.Value = url
			require.NoError(t, channel.send(t.Context(), message))
			require.True(t, json.Valid(got()[n-1].body))
			require.Contains(t, string(got()[n-1].body), "second line", "the text, which begins with the title")
		}
	}
	require.Equal(t, 5, n)
}
