//go:build full

package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

func TestRealAlertmanager(t *testing.T) {
	program, err := exec.LookPath("prometheus-alertmanager")
	if err != nil {
		t.Skip("there is no prometheus-alertmanager")
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, free.Close())
	dir, url := t.TempDir(), "http://"+free.Addr().String()+"/api/v2/alerts"
	require.NoError(t, os.WriteFile(dir+"/config.yaml", []byte("route: {receiver: none}\nreceivers: [{name: none}]\n"), 0o600))
	cmd := exec.CommandContext(t.Context(), program, "--config.file="+dir+"/config.yaml", "--storage.path="+dir, "--web.listen-address="+free.Addr().String(), "--cluster.listen-address=")
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	list := func() (alerts []alert, err error) {
		resp, err := http.Get(url)
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		err = json.Unmarshal(text, &alerts)
		return alerts, err
	}
	require.Eventually(t, func() bool { _, err := list(); return err == nil }, time.Minute, 50*time.Millisecond)
	requireAlerts(t, url, func() []alert {
		alerts, err := list()
		require.NoError(t, err)
		return alerts
	})
}

// TestMailOfAnotherUser runs a stand-in for Postfix as systemd runs a service with the documented
// settings. Only the group postdrop may write to the queue, and NoNewPrivileges= keeps the setgid
// program postdrop from getting that group.
func TestMailOfAnotherUser(t *testing.T) {
	hosttest.Needs(t, "root", "setpriv")
	const postdrop = 64123
	dir := t.TempDir()
	require.NoError(t, os.Chown(dir, 0, postdrop))
	require.NoError(t, os.Chmod(dir, 0o730|os.ModeSticky))
	original := sendmail
	t.Cleanup(func() { sendmail = original })
	send := func(settings string) error {
		groups := "--clear-groups"
		if strings.Contains(settings, "\nSupplementaryGroups=postdrop\n") {
			groups = fmt.Sprint("--groups=", postdrop)
		}
		sendmail = script(t, "cd "+dir+" && exec setpriv --no-new-privs --reuid=65534 --regid=65534 "+groups+" tee queued >/dev/null")
		return config(t, "- mail: [ops@example.com]").Send(t.Context(), message)[0].Err
	}
	require.ErrorContains(t, send(""), "Permission denied")
	require.NoError(t, send(page(t)))
	require.FileExists(t, dir+"/queued")
}

// TestCommandsSurviveMarkdown lets the reference implementation of CommonMark render what a chat gets.
func TestCommandsSurviveMarkdown(t *testing.T) {
	if _, err := exec.LookPath("cmark"); err != nil {
		t.Skip("there is no cmark")
	}
	m := message
	m.Text = "the title\n\nfirst line\n" + `warning: run 'awk "/^ *a/ {sub(/: .*/, \": \" new[\$1])} 1" <in && printf "{\"data\":{}}"'`
	url, got := server(t)
	require.NoError(t, recipe(t, "slack", url).send(t.Context(), m))
	var post struct{ Text string }
	require.NoError(t, json.Unmarshal(got()[0].body, &post))

	render := exec.CommandContext(t.Context(), "cmark")
	render.Stdin = strings.NewReader(post.Text)
	rendered, err := render.Output()
	require.NoError(t, err)
	require.Equal(t, "<pre><code>"+m.Text+"\n</code></pre>\n", html.UnescapeString(string(rendered)))
}

// TestSlowWebhook has three messages that take 12 seconds each. The last one ends after the first 30 seconds.
func TestSlowWebhook(t *testing.T) {
	t.Parallel()
	var copies atomic.Int32
	c := config(t, "- webhook: %s", serve(t, func(http.ResponseWriter, *http.Request) {
		copies.Add(1)
		time.Sleep(12 * time.Second)
	}))
	outbox := t.TempDir()
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	for n := range 3 {
		require.Error(t, c.Deliver(stopped, outbox, numbered(n))[0].Err)
	}
	for _, result := range c.Deliver(t.Context(), outbox, nil) {
		require.NoError(t, result.Err)
	}
	require.EqualValues(t, 3, copies.Load())
}
