package certs

import (
	"testing"

	"certbook/actions/kube"
	"certbook/actions/node"

	"github.com/stretchr/testify/require"
)

// TestUsed: only a valid certificate becomes stale or refused because of its process; the
// worst use wins, CAs are ignored, and the original is not modified.
func TestUsed(t *testing.T) {
	for _, c := range []struct {
		state string
		uses  []string
		want  string
		is    Urgency
	}{
		{"ok", nil, "ok", Fine},
		{"ok", []string{"current", "by-version", "not-proven"}, "ok", Fine},
		{"ok", []string{"stale"}, "stale", Needed},
		{"due", []string{"stale", "refused"}, "refused", Urgent},
		{"due", nil, "due", Needed},
		{"due", []string{"stale"}, "due", Needed},
		{"ok", []string{"refused", "stale"}, "refused", Urgent},
		{"ok", []string{"stale", "refused"}, "refused", Urgent},
		{"missing", []string{"stale"}, "missing", Needed},
		{"expired", []string{"stale"}, "expired", Urgent},
	} {
		found := Expiry{Certificates: []Certificate{{Path: "/a", State: c.state}, {Path: "/b", State: "ok"}, {Path: "/a", State: "ok", IsCA: true}}}
		var uses []node.Use
		for _, state := range c.uses {
			uses = append(uses, node.Use{Path: "/a", State: state})
		}
		used := found.WithUses(uses)
		require.Equal(t, c.want, used.Certificates[0].State, c)
		require.Equal(t, "ok", used.Certificates[1].State, "another file")
		require.Equal(t, "ok", used.Certificates[2].State, "the CA in the same file")
		require.Equal(t, c.is, used.Urgency(), c)
		require.Equal(t, c.state, found.Certificates[0].State)
	}
}

// TestUrgencyOfWhatOthersRenew: an expired certificate that nothing uses is harmless.
func TestUrgencyOfWhatOthersRenew(t *testing.T) {
	for want, c := range map[Urgency]Certificate{
		Fine:   {State: "expired", RenewedBy: kube.ByIssuer},
		Urgent: {State: "expired", RenewedBy: kube.ByIssuer, UsedBy: []string{"kube-apiserver"}},
	} {
		require.Equal(t, want, Expiry{Certificates: []Certificate{c}}.Urgency())
	}
	require.Equal(t, Urgent, Expiry{Certificates: []Certificate{{State: "expired", RenewedBy: kube.ByIssuer, External: true}}}.Urgency())
}

// TestUnproven omits uses that are current or known by version.
func TestUnproven(t *testing.T) {
	uses := []node.Use{{State: "current"}, {State: "stale"}, {State: "by-version"}, {State: "not-proven"}}
	require.Equal(t, []node.Use{{State: "stale"}, {State: "not-proven"}}, Unproven(uses))
	require.Equal(t, "current", uses[0].State)
}
