package access

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"certbook/engine"
	"certbook/schema/display"
)

const extension = ".kubeconfig"

// FileOf returns the default file for a user's kubeconfig, in the current directory. It is NAME.kubeconfig.
//
// Several users can have the same NAME, because some characters are not allowed in a file's name. If that
// file has another user, the default is NAME-2.kubeconfig, and so on.
func FileOf(user string) string {
	stem := stemOf(user)
	for _, name := range filesWith(stem) {
		if users := usersIn(name); len(users) == 1 && users[0] == user {
			return name
		}
	}
	name := stem + extension
	for n := 2; len(usersIn(name)) > 0; n++ {
		name = fmt.Sprintf("%s-%d%s", stem, n, extension)
	}
	return name
}

func stemOf(user string) string { return strings.TrimLeft(strings.Map(safeInFileName, user), ".-") }

// filesWith returns NAME.kubeconfig, and those of its numbered variants that exist.
func filesWith(stem string) []string {
	numbered, _ := filepath.Glob(stem + "-[0-9]*" + extension) // The stem has no special characters, so the pattern is valid.
	return append([]string{stem + extension}, numbered...)
}

// warnOfPassedOverFiles names the files that have a certificate of the user, and are not the default because they have other users too.
func (p *planner) warnOfPassedOverFiles() {
	if p.User == "" || !slices.Equal(p.Files, []string{FileOf(p.User)}) {
		return
	}
	for _, name := range filesWith(stemOf(p.User)) {
		if users := usersIn(name); len(users) > 1 && slices.Contains(users, p.User) {
			p.warn(display.Message("%s has other users besides %q, so %s is used in its place; to renew the certificate in it, add %s",
				name, p.User, p.Files[0], engine.Command{Argv: []string{"--kubeconfig", name}}.Line()))
		}
	}
}

func safeInFileName(r rune) rune {
	if unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("@._-", r) {
		return r
	}
	return '_'
}

// usersIn returns whom the certificates in a file are for, each once. A user without a certificate is "".
func usersIn(name string) []string {
	f, _ := readFile(name) // Request.Validate reports a file that cannot be read.
	var users []string
	for _, u := range f.Users {
		users = append(users, commonName(f.leaf(u)))
	}
	slices.Sort(users)
	return slices.Compact(users)
}
