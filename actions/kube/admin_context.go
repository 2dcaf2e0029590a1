package kube

import (
	"path"
	"slices"

	"certbook/actions/kube/kubeconfig"
)

// selectAdminContexts makes the administrator's context the current one in the surveyed text of admin.conf and
// super-admin.conf. People add users and clusters to these files and switch to them; kubeadm then
// checks and renews the wrong certificate.
func (l *Layout) selectAdminContexts() {
	ca, _ := l.Chain(l.pki("ca.crt")) // Without the CA, only names are compared.
	for _, row := range issued {
		isForPeople := row.Kubeconfig() && row.Reader == "" // A component always uses the current context.
		if !isForPeople {
			continue
		}
		file := path.Join(ConfigDir, row.Name)
		config, _ := l.configs.Parse(l.data(file)) // A damaged file has no contexts.
		context := config.ContextOf(row.User, ca)
		if context == "" {
			continue
		}
		data, err := kubeconfig.WithContext(l.data(file), context)
		if err != nil {
			continue
		}
		l.files = slices.Clone(l.files) // The caller's files stay as they are.
		l.files[l.index[file]].Data = data
		l.switched = append(l.switched, file)
		if _, _, err := config.Current(); err != nil {
			l.contextless = append(l.contextless, file)
		}
	}
}

// OwnContext returns the administrator's context in admin.conf or super-admin.conf, if it is not
// the current one; otherwise "".
func (l Layout) OwnContext(file string) string {
	if !slices.Contains(l.switched, file) {
		return ""
	}
	config, _ := l.configs.Parse(l.data(file)) // selectAdminContexts has written this text.
	return config.CurrentContext
}
