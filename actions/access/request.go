// Package access keeps kubeconfigs on the controller working: certbook kubeconfig. It gives the
// operator's own file what a renewal has changed, and issues files for people and programs.
//
// Entries are recognized by the keys of their CA, never by names or addresses, which are the same in
// many clusters.
package access

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"certbook/schema"
	"certbook/schema/display"
)

// Request says which kubeconfig is wanted.
type Request struct {
	Files   []string // in the order in which kubectl reads them; if none has an entry of the cluster, the first gets them
	Context string   // the only context to update, or the name of a new one; may be ""
	Server  string   // URL of the API; "" keeps that of an entry, and takes the cluster's for a new one
	Cluster string   // name of a new entry for the cluster; may be ""

	User     string        // common name of a certificate to issue; "" copies that of admin.conf
	Groups   []string      // nil keeps those of the user's last certificate
	Validity time.Duration // 0 keeps that of the last certificate, or is a year

	Confirmed bool // Context may be changed even if it may be that of another cluster or user

	Flags string // what makes another command reach the same hosts, with a space in front
}

// shortest is the least validity, as in Kubernetes' own API for certificates.
const shortest = 10 * time.Minute

// Validate finds the mistakes that need no host: in the request, and in its files.
func (r Request) Validate() error {
	switch u, err := url.Parse(r.Server); {
	case r.User == "" && (r.Groups != nil || r.Validity != 0):
		return display.Errorf("--group and --validity are for a new certificate; say for whom with --user")
	case r.Validity != 0 && r.Validity < shortest:
		return display.Errorf("--validity %s: must be at least 10m (m is minutes); for six months, write 180d", schema.Duration(r.Validity))
	case r.Server != "" && (err != nil || u.Scheme != "https" || u.Hostname() == ""):
		return display.Errorf("--server %q: is not the URL of an API server; write it like https://api.example:6443", r.Server)
	case len(r.Files) == 0 || slices.Contains(r.Files, "-") || slices.Contains(r.Files, ""):
		return display.Errorf("no file for the kubeconfig; name one with --kubeconfig")
	}
	errs := []error{CheckName("--user", r.User, true), CheckName("--context", r.Context, true)}
	for _, group := range r.Groups {
		errs = append(errs, CheckName("--group", group, false))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	_, err := readFiles(r.Files)
	return err
}

// longest is the greatest length of a name in the subject of a certificate (RFC 5280).
const longest = 64

// CheckName returns an error if the value of a flag is not a name.
func CheckName(flag, name string, optional bool) error {
	printable := utf8.ValidString(name) && !strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
	long := flag != "--context" && utf8.RuneCountInString(name) > longest
	if name == "" && !optional || !printable || long || strings.TrimSpace(name) != name || strings.HasPrefix(name, "-") {
		return display.Errorf("%s %q: is not a name; use 1 to 64 printable characters, without a dash in front or spaces around them", flag, name)
	}
	return nil
}
