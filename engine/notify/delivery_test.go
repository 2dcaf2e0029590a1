package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

func serve(t *testing.T, handle http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(handle)
	t.Cleanup(s.Close)
	return s.URL
}

// TestRetryAfter has a server that refuses all that comes sooner than it has asked for.
func TestRetryAfter(t *testing.T) {
	t.Parallel()
	var open time.Time
	tries := 0
	url := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if tries++; tries == 1 {
			open = time.Now().Add(2 * time.Second)
		}
		if time.Now().Before(open) {
			w.Header().Set("Retry-After", "2")
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
	require.NoError(t, config(t, "- webhook: %s", url).Send(t.Context(), message)[0].Err)
	require.Equal(t, 2, tries)

	for _, later := range []string{"3600", time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)} {
		tries = 0
		url = serve(t, func(w http.ResponseWriter, _ *http.Request) {
			tries++
			w.Header().Set("Retry-After", later)
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		require.ErrorContains(t, config(t, "- webhook: %s", url).Send(t.Context(), message)[0].Err, "503")
		require.Equal(t, 1, tries, "that is for the next run")
	}
}

func TestRefusedWithStatus200(t *testing.T) {
	for answer, want := range map[string]string{
		"Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 413 with ContextId x": `"Microsoft Teams endpoint returned HTTP error 413"`,
		`{"ok": false, "error": "channel_not_found"}`:                                                                   `"channel_not_found"`,
		`{"errcode": 310000, "errmsg": "no keyword"}`:                                                                   `"errcode 310000: no keyword"`,
		`{"errcode": 0, "errmsg": "ok"}`:                                                                                "",
		`{"ok": true}`:                                                                                                  "", "ok": "", "1": "", "": "", `{"id": "x"}`: "",
	} {
		url := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) })
		err := config(t, "- webhook: %s", url).Send(t.Context(), message)[0].Err
		if want == "" {
			require.NoError(t, err, answer)
		} else {
			require.EqualError(t, err, "the server has not taken it: "+want)
		}
	}
}

func TestRefusedByLark(t *testing.T) {
	const bot, refused = "/open-apis/bot/v2/hook/0b7c1c6e", `{"code": 19024, "data": {}, "msg": "Key Words Not Found"}`
	send := func(path, answer string) error {
		url := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) })
		return config(t, "- webhook: %s", url+path).Send(t.Context(), message)[0].Err
	}
	require.EqualError(t, send(bot, refused), `the server has not taken it: "code 19024: Key Words Not Found"`)
	require.NoError(t, send(bot, `{"code": 0, "data": {}, "msg": "success"}`))
	require.NoError(t, send(bot, `{"StatusCode": 0, "StatusMessage": "success"}`))
	require.NoError(t, send("/hook?next="+bot, `{"code": 200, "msg": "ok"}`), "other services have other codes")
}

func numbered(n int) *Message {
	m := message
	m.ID = fmt.Sprint(n)
	return &m
}

// TestOutbox has a channel of each kind that fails once, beside one that works.
func TestOutbox(t *testing.T) {
	outbox, dir := t.TempDir(), t.TempDir()
	good, gotGood := server(t)
	bad, gotBad := server(t, 403)
	original := sendmail
	t.Cleanup(func() { sendmail = original })
	sendmail = script(t, "cd "+dir+" && [ -e up ] && cat >>mail")
	c := config(t, "- webhook: %s\n- webhook: %s/T0KEN\n- command: [%s]\n- mail: [ops@example.com]", good, bad, script(t, "cd "+dir+" && [ -e up ] && cat >>command"))
	results := c.Deliver(t.Context(), outbox, &message)
	require.Len(t, results, 4)
	for i, r := range results {
		require.Equal(t, i == 0, r.Err == nil, r.Channel)
	}
	kept, err := filepath.Glob(outbox + "/*/*")
	require.NoError(t, err)
	require.Len(t, kept, 3)
	require.NotContains(t, strings.Join(kept, " "), "T0KEN")

	require.NoError(t, os.WriteFile(dir+"/up", nil, 0o600))
	results = c.Deliver(t.Context(), outbox, nil)
	require.Len(t, results, 3)
	for _, r := range results {
		require.NoError(t, r.Err)
	}
	require.Len(t, gotGood(), 1, "it has the message")
	const late = "This message is from 24 Nov 2026, 06:15 UTC; it could not be delivered earlier."
	require.JSONEq(t, strings.Replace(string(gotGood()[0].body), "second line", `second line\n\n`+late, 1), string(gotBad()[1].body))
	for _, name := range []string{"mail", "command"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		require.Contains(t, string(text), "second line")
	}
	require.Empty(t, c.Deliver(t.Context(), outbox, nil))
}

// TestOutboxOrder keeps the last messages of runs that were stopped. One that is refused holds up
// no other.
func TestOutboxOrder(t *testing.T) {
	outbox := t.TempDir()
	url, got := server(t, 400)
	c := config(t, "- {webhook: %s, body: '${id}'}", url)
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	for n := range 12 {
		require.Error(t, c.Deliver(stopped, outbox, numbered(n))[0].Err)
	}
	c.Deliver(t.Context(), outbox, numbered(12))
	c.Deliver(t.Context(), outbox, nil)
	order := ""
	for _, r := range got() {
		order += strings.Trim(string(r.body), `"`) + " "
	}
	require.Equal(t, "2 3 4 5 6 7 8 9 10 11 12 2 ", order)

	require.NoError(t, c.Deliver(t.Context(), os.DevNull, &message)[0].Err, "without an outbox, as on a full disk")
	require.ErrorContains(t, c.Deliver(stopped, os.DevNull, &message)[0].Err, "cannot be kept for later")
}

func TestKey(t *testing.T) {
	key := func(channel string) string { return config(t, "- {webhook: https://x, %s}", channel).Key() }
	require.Equal(t, key("headers: {Authorization: wrong}"), key("headers: {Authorization: right}"))
	require.NotEqual(t, key("body: {topic: a}"), key("body: {topic: b}"))
	keys := config(t, "- webhook: https://x\n- webhook: https://x").keys()
	require.NotEqual(t, keys[0], keys[1])
}

func TestReach(t *testing.T) {
	var asked []string
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, r.Method+" "+r.URL.Path)
		w.WriteHeader(http.StatusNotFound)
	})
	proxy, _ := server(t, 407)
	results := config(t, "- webhook: %s/T0KEN\n- command: [/bin/false]\n- webhook: http://%s\n- webhook: %s\n- command: [/no/such]", url, hosttest.Refusing(t), proxy).Reach(t.Context())
	for i, r := range results {
		require.Equal(t, i < 2, r.Err == nil, "%s: %v", r.Channel, r.Err)
	}
	require.Equal(t, []string{"HEAD /"}, asked)
}

func page(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/unattended.md")
	require.NoError(t, err)
	reference, err := os.ReadFile("../../docs/reference/schedulers.md")
	require.NoError(t, err)
	return string(text) + string(reference)
}

// recipe returns the channel of docs/unattended.md with a word in its URL, led to another one.
func recipe(t *testing.T, word, url string) *Channel {
	t.Helper()
	_, block, _ := strings.Cut(page(t), "```yaml\nversion: 1\nchannels:\n")
	block, _, _ = strings.Cut(block, "\n```")
	for _, channel := range config(t, "%s", block).Channels {
		if strings.Contains(channel.Webhook.Value, word) {
			channel.Webhook.Value = url
			return &channel
		}
	}
	require.FailNow(t, "no recipe for "+word)
	return nil
}

// TestLimitsOfChats sends long messages by the recipes. Teams may count its 28 KB in UTF-16.
func TestLimitsOfChats(t *testing.T) {
	for _, filler := range []string{"x", "<", "인"} {
		long := message
		long.Text = "the title\n\n" + strings.Repeat("m1: "+strings.Repeat(filler, 100)+"\n    rm -r /one/two\n", 300) + "\nto finish the run: certbook resume 1"
		for service, most := range map[string]struct{ text, request int }{"slack": {4000, 16000}, "powerplatform": {14000, 14000}, "ntfy": {4095, 8191}} {
			url, got := server(t)
			require.NoError(t, recipe(t, service, url).send(t.Context(), long))
			require.LessOrEqual(t, len(got()[0].body), most.request, service)
			var text string
			require.NoError(t, json.Unmarshal(regexp.MustCompile(`"[^"]*the title\\n[^"]*"`).Find(got()[0].body), &text))
			require.LessOrEqual(t, len(text), most.text, service)
			text = strings.Trim(text, "`\n") // A recipe may put it into a code block.
			require.Regexp(t, `^the title\n\n(m1: .{100}\n    rm -r /one/two\n)+\nto finish the run: certbook resume 1\n\n\(shortened; .*\)$`, text)
		}
	}
	url, got := server(t)
	long := message
	long.Text = strings.Repeat("인<", 1000)
	require.NoError(t, config(t, "- {webhook: %s, body: '${text}', max_text: 200}", url).Send(t.Context(), long)[0].Err)
	require.LessOrEqual(t, len(got()[0].body), 200)
	require.Contains(t, string(got()[0].body), "인")
}

type alert struct {
	Labels map[string]string
	EndsAt time.Time
}

// requireAlerts sends warnings about two clusters by the recipe. Alertmanager knows an alert by its
// labels, and resolves it at endsAt, or else after five minutes.
func requireAlerts(t *testing.T, url string, list func() []alert) {
	t.Helper()
	m := message
	m.Time = time.Now()
	for _, m.Name = range []string{"prod", "test"} {
		require.NoError(t, recipe(t, "alertmanager", url).send(t.Context(), m))
	}
	alerts := list()
	require.Len(t, alerts, 2)
	require.NotEqual(t, alerts[0].Labels, alerts[1].Labels)
	for _, a := range alerts {
		require.True(t, a.EndsAt.After(m.Time.AddDate(0, 0, 7)), "it ends at %s, before it is repeated", a.EndsAt)
	}
}

func TestAlertmanagerRecipe(t *testing.T) {
	url, got := server(t)
	requireAlerts(t, url, func() (all []alert) {
		for _, r := range got() {
			var posted []alert
			require.NoError(t, json.Unmarshal(r.body, &posted))
			all = append(all, posted...)
		}
		return all
	})
	test := Message{Time: message.Time, Severity: "info"}
	require.Equal(t, 5*time.Minute, test.until().Sub(test.Time), "there is nothing to do")
}
