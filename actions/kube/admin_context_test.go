package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheAdministratorsContextIsExaminedWhicheverIsCurrent(t *testing.T) {
	const own = "kubernetes-admin@kubernetes"
	for name, c := range map[string]struct {
		current, wantOwnContext string
		wantWrongSettings       int
	}{
		"the administrator's":   {own, "", 0},
		"that of another user":  {"guest", own, 0},
		"one that is not there": {"gone", own, 1},
	} {
		t.Run(name, func(t *testing.T) {
			h := newSoundHost(t)
			h.edit(t, adminConf, "contexts:\n", "contexts:\n- {name: guest, context: {cluster: kubernetes, user: guest}}\n")
			h.edit(t, adminConf, "users:\n", "users:\n- {name: guest, user: {token: REDACTED}}\n")
			h.edit(t, adminConf, "current-context: "+own, "current-context: "+c.current)
			l, found := h.examined()
			require.Equal(t, "kubernetes-admin", Find(found, "admin.conf").Leaf().Subject.CommonName)
			require.Equal(t, c.wantOwnContext, l.OwnContext(adminConf))
			require.Len(t, WrongSettings(l, found), c.wantWrongSettings)
			require.Contains(t, string(h.data(adminConf)), "current-context: "+c.current, "the caller's file is not changed")
		})
	}
}

func TestOnlyKubeconfigsOfPeopleGetAnotherContext(t *testing.T) {
	const superAdminConf = "/etc/kubernetes/super-admin.conf"
	h := newSoundHost(t)
	for _, file := range []string{superAdminConf, schedulerConf} {
		h.edit(t, file, "current-context: ", "current-context: gone-")
	}
	l := Survey(h.files)
	require.Equal(t, "kubernetes-super-admin@kubernetes", l.OwnContext(superAdminConf))
	require.Empty(t, l.OwnContext(schedulerConf))
}
