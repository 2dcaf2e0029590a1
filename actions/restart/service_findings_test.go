package restart

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReadsWithoutMatch(t *testing.T) {
	h, at := nodetest.TempHost(t)
	for _, name := range []string{"tls/app.crt", "tls/api.example.com.pem", "haproxy.cfg", "other"} {
		nodetest.Put(t, at("/srv/"+name), "x", 0o600)
	}
	require.NoError(t, os.Symlink("tls/app.crt", at("/srv/link")))
	for _, c := range []struct {
		reads   []string
		mistake string
	}{
		{[]string{"/srv/absent", "/opt/absent"}, "/opt/absent matches nothing"},
		{[]string{"/srv/other", "/srv/tls/app.cert"}, `did you mean "/srv/tls/app.crt"?`},
		{[]string{"/srv/other", "/srv/tsl/app.crt"}, `did you mean "/srv/tls/app.crt"?`},
		{[]string{"/srv/other", "/srv/tls/*.cert"}, `did you mean "/srv/tls/*.crt"?`},
		{[]string{"/srv/other", "/srv/haproxy.conf"}, `did you mean "/srv/haproxy.cfg"?`},
		{[]string{"/srv/other", "/srv/absent"}, ""},
		{[]string{"/srv/other", "/srv/tsl/absent"}, ""},
		{[]string{"/srv/other", "/srv/tls/www.example.com.pem"}, ""},
		{[]string{"/srv/tls/*.crt", "/srv/tls/app.cert"}, ""},
		{[]string{"/srv/tls", "/srv/tls/app.cert"}, ""},
		{[]string{"/srv/link", "/srv/tls/app.cert"}, ""},
	} {
		a, res := &RestartService{Name: "app", Reads: c.reads}, engine.Result{}
		err := a.judgeReads(t.Context(), h, &res)
		if c.mistake == "" {
			assert.NoError(t, err, c.reads)
			assert.Len(t, res.Warnings, 1, c.reads)
		} else {
			assert.ErrorContains(t, err, c.mistake, c.reads)
		}
	}

	for _, run := range []hostInRun{{Host: h, mustGoOn: true}, {Host: h, changes: []engine.Change{{Subject: "a command"}}}} {
		a, res := &RestartService{Name: "app", Reads: []string{"/srv/tls/app.cert"}}, engine.Result{}
		require.NoError(t, a.judgeReads(t.Context(), run, &res))
		require.Len(t, res.Findings, 1)
	}
}

func TestWrittenFileThatReadsJustMisses(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/srv/haproxy.cfg"), "x", 0o600)
	nodetest.Put(t, at("/srv/certs/site.pem"), "x", 0o600)
	run := hostInRun{Host: h, changes: []engine.Change{{Path: "/srv/certs/site.pem"}}}
	for reads, findings := range map[string]int{
		"/srv":                               1,
		"/srv/haproxy.cfg /srv/certs/*.crt":  1,
		"/srv/haproxy.cfg /srv/certs/*.env":  0,
		"/srv /srv/certs":                    0,
		"/srv/haproxy.cfg":                   0,
		"/srv/haproxy.cfg /srv/certs/absent": 0,
	} {
		a, res := &RestartService{Name: "app", Reads: strings.Fields(reads)}, engine.Result{}
		require.NoError(t, a.judgeReads(t.Context(), run, &res))
		assert.Len(t, res.Findings, findings, reads)
	}

	run.changes = append(run.changes, engine.Change{Subject: "app"})
	assert.Empty(t, (&RestartService{Name: "app", Reads: []string{"/srv"}}).filesBesideReads(run, nil), "it has been restarted since")
}

func TestFilesInADirectory(t *testing.T) {
	h, at := nodetest.TempHost(t)
	for _, name := range []string{"a.crt", ".env", "sub/b.crt"} {
		nodetest.Put(t, at("/srv/[tls]/"+name), "x", 0o600)
	}
	namesIn := func() (names []string) {
		files, err := filesIn(t.Context(), h, "/srv/[tls]")
		require.NoError(t, err)
		for _, f := range files {
			names = append(names, filepath.Base(f.Path))
		}
		return names
	}
	require.ElementsMatch(t, []string{"a.crt", ".env"}, namesIn())

	for i := range 4100 { // That is more than a host reads at once.
		require.NoError(t, os.Link(at("/srv/[tls]/.env"), at(fmt.Sprint("/srv/[tls]/", i))))
	}
	tomorrow := time.Now().Add(nodetest.Day)
	require.NoError(t, os.Chtimes(at("/srv/[tls]/a.crt"), tomorrow, tomorrow))
	require.True(t, slices.Contains(namesIn(), "a.crt"))
}

func TestHealthWithoutRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, failures := hosttest.NewFake(), 0
		f.Answer("http://127.0.0.1:8080/", func() (engine.Response, error) {
			if failures--; failures >= 0 {
				return engine.Response{Status: 503}, nil
			}
			return engine.Response{Status: 200}, nil
		})
		a := &RestartService{Name: "app", HealthURL: "http://127.0.0.1:8080/", Wait: schema.Duration(time.Minute)}
		for times, findings := range map[int]int{2: 0, 1000: 1} {
			var res engine.Result
			failures = times
			a.judgeHealth(t.Context(), f, &res)
			require.Len(t, res.Findings, findings, "after %d failures", times)
		}
	})
}
