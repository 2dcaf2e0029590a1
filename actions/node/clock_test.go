package node

import (
	"crypto/x509"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestClock checks expiry against the later of two clocks that differ.
func TestClock(t *testing.T) {
	const h = time.Hour
	for name, c := range map[string]struct {
		clock  Clock
		latest time.Duration // after the host's time
		what   string
	}{
		"right":                    {Clock{Ahead: time.Minute}, 0, ""},
		"ahead":                    {Clock{Ahead: 2 * h}, 0, "the clock is 2h ahead of the controller's: it says 2026-06-01 12:00 UTC, not 2026-06-01 10:00 UTC"},
		"behind":                   {Clock{Ahead: -2 * h}, 2 * h, "the clock is 2h behind the controller's: it says 2026-06-01 12:00 UTC, not 2026-06-01 14:00 UTC"},
		"a slow connection":        {Clock{Ahead: -2 * h, doubt: 2 * h}, 0, ""},
		"another server is behind": {Clock{Other: "m2:6443", Apart: 3 * h}, 0, "the clock is 3h ahead of that of the API server m2:6443"},
	} {
		c.clock.host = kubetest.Noon
		require.Equal(t, kubetest.Noon.Add(c.latest), c.clock.Latest(), name)
		findings := c.clock.Findings()
		if c.what == "" {
			require.Empty(t, findings, name)
			continue
		}
		require.Len(t, findings, 1, name)
		require.Contains(t, findings[0].What, c.what)
	}
}

// TestReadClock halves the time that reading the host's clock takes.
func TestReadClock(t *testing.T) {
	n := nodetest.NewNode(t)
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	controller := now.Add(-time.Hour)
	c, err := ReadClock(t.Context(), n, func() time.Time { controller = controller.Add(4 * time.Second); return controller })
	require.NoError(t, err)
	require.Equal(t, Clock{host: now, Ahead: time.Hour - 6*time.Second, doubt: 2 * time.Second}, c)
	c, err = ReadClock(t.Context(), n, nil)
	require.NoError(t, err)
	require.Equal(t, Clock{host: now}, c)
}

// TestCompareServers believes a clock with which another server agrees.
func TestCompareServers(t *testing.T) {
	n, _ := nodetest.Serving(t)
	layout, now, err := SurveyNow(t.Context(), n)
	require.NoError(t, err)
	require.Equal(t, []string{"kubernetes:6443"}, layout.OtherServers())
	for ahead, want := range map[time.Duration]string{time.Hour: "kubernetes:6443", -time.Hour: "kubernetes:6443", time.Second: ""} {
		n.Answer("https://kubernetes:6443/readyz", func() (engine.Response, error) { return engine.Response{Status: 200, Date: now.Add(-ahead)}, nil })
		var c Clock
		c.CompareServers(t.Context(), n, layout)
		require.Equal(t, want, c.Other, ahead)
		require.Equal(t, want != "", c.Apart == ahead, ahead)
	}
	n.Answer("https://kubernetes:6443/readyz", func() (engine.Response, error) { return engine.Response{Status: 200}, nil })
	var c Clock
	c.CompareServers(t.Context(), n, layout)
	require.Empty(t, c.Other, "the response has no date")
}

// TestImpossibleClock has a clock that was reset, as after a failure of its battery.
func TestImpossibleClock(t *testing.T) {
	ca := &x509.Certificate{NotBefore: kubetest.Noon}
	found := []kube.Found{{Cert: kube.Cert{Kind: kube.KindCA, Path: "/ca.crt"}, Chain: []*x509.Certificate{ca}}}
	reset := Clock{host: kubetest.Noon.Add(-time.Hour)}
	findings := reset.Impossible(kube.Layout{}, found)
	require.Len(t, findings, 1)
	require.Equal(t, "the clock says 2026-06-01 11:00 UTC, but the CA in /ca.crt is valid from 2026-06-01 12:00 UTC", findings[0].What)
	require.Contains(t, findings[0].Cure, "timedatectl set-ntp true")
	require.Contains(t, findings[0].Cure, "if it is right: its key is elsewhere")
	require.Empty(t, Clock{host: kubetest.Noon}.Impossible(kube.Layout{}, found))
	reset.Other = "m2:6443"
	require.Empty(t, reset.Impossible(kube.Layout{}, found), "it is already reported")

	layout := kube.Survey([]kube.File{{Path: "/etc/kubernetes/admin.conf", ModTime: kubetest.Noon}})
	require.Empty(t, Clock{host: kubetest.Noon.Add(-25 * time.Hour)}.Impossible(layout, nil), "the machine was installed with the wrong day")
	findings = Clock{host: kubetest.Noon.Add(-49 * time.Hour)}.Impossible(layout, nil)
	require.Len(t, findings, 1)
	require.Contains(t, findings[0].What, "/etc/kubernetes/admin.conf was written at 2026-06-01 12:00 UTC")
}
