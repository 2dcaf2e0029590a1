package kube

import (
	"path"
	"slices"

	"certbook/actions/kube/kubeconfig"
)

// focus makes the administrator's context the current one in the surveyed text of admin.conf and
// super-admin.conf. People add users and clusters to these files and switch to them; kubeadm then
// checks and renews the wrong certificate.
func (l *Layout) focus() {
	ca, _ := l.Chain(l.pki("ca.crt")) // without it, only names are compared
	for _, row := range issued {
		file := path.Join(ConfigDir, row.Name)
		if !row.Kubeconfig() || row.Reader != "" { // a component uses the current context
			continue
		}
		k, _ := l.configs.Parse(l.data(file)) // a damaged one has no contexts
		context := k.ContextOf(row.User, ca)
		if context == "" {
			continue
		}
		if data, err := kubeconfig.WithContext(l.data(file), context); err == nil {
			l.files = slices.Clone(l.files)
			l.files[l.index[file]].Data = data
			l.switched = append(l.switched, file)
			if _, _, err := k.Current(); err != nil {
				l.contextless = append(l.contextless, file)
			}
		}
	}
}

// OwnContext returns the administrator's context in admin.conf or super-admin.conf, if it is not
// the current one; otherwise "".
func (l Layout) OwnContext(file string) string {
	if !slices.Contains(l.switched, file) {
		return ""
	}
	k, _ := l.configs.Parse(l.data(file)) // focus has written it
	return k.CurrentContext
}
