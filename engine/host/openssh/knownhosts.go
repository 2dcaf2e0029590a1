package openssh

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the format of hashed names
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"

	"certbook/schema/display"
)

// maxKnown is the maximum size of a known_hosts file in bytes.
const maxKnown = 64 << 20

// Recorded is a host key in a known_hosts file.
type Recorded struct {
	Key       ssh.PublicKey
	File      string
	Line      int  // in that file, from 1
	Authority bool // it is a CA that signs host keys
}

// KnownHosts contains the lines of known_hosts files.
type KnownHosts []knownLine

// knownLine is one line. Its key is only parsed if the line matches the host, because
// the file of a large fleet has thousands of lines.
type knownLine struct {
	text     []byte
	marker   string // "@cert-authority", "@revoked" or ""
	patterns string
	file     string
	number   int
}

// ReadKnownHosts reads the files that exist. Like OpenSSH it ignores invalid lines,
// unless they revoke a key. Errors begin with "known hosts: ".
func ReadKnownHosts(files ...string) (KnownHosts, error) {
	var all KnownHosts
	for _, name := range files {
		info, err := os.Stat(name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			return nil, fmt.Errorf("known hosts: %w", err)
		case !info.Mode().IsRegular():
			return nil, fmt.Errorf("known hosts: %s is not a regular file", name)
		case info.Size() > maxKnown:
			return nil, fmt.Errorf("known hosts: %s is larger than 64 MiB", name)
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("known hosts: %w", err)
		}
		n := 0
		for text := range bytes.Lines(data) {
			n++
			line := knownLine{text: bytes.TrimRight(text, "\r\n"), file: name, number: n}
			first, rest := word(line.text)
			if strings.HasPrefix(first, "@") {
				line.marker = first
				first, _ = word(rest)
			}
			line.patterns = first
			switch line.marker {
			case "@revoked":
				if _, ok := line.read(); !ok {
					return nil, display.WithFix(display.Errorf("known hosts: %s:%d revokes an invalid key", name, n),
						display.Message("fix or remove the line"))
				}
			case "", "@cert-authority":
			default:
				continue
			}
			if first != "" && first[0] != '#' {
				all = append(all, line)
			}
		}
	}
	return all, nil
}

// word splits off the first word of a line.
func word(line []byte) (string, []byte) {
	line = bytes.TrimLeft(line, " \t")
	if i := bytes.IndexAny(line, " \t"); i >= 0 {
		return string(line[:i]), line[i:]
	}
	return string(line), nil
}

// read parses the key of a line.
func (l knownLine) read() (Recorded, bool) {
	_, _, key, _, _, err := ssh.ParseKnownHosts(l.text)
	return Recorded{Key: key, File: l.file, Line: l.number, Authority: l.marker == "@cert-authority"}, err == nil
}

// HostName is the name of a host in these files.
type HostName struct {
	Host string
	Port int // 0 for a HostKeyAlias, which has none
}

func (n HostName) String() string {
	if n.Port == 0 || n.Port == 22 {
		return n.Host
	}
	return "[" + n.Host + "]:" + strconv.Itoa(n.Port)
}

// Keys returns the keys and CAs that are recorded for a host.
func (k KnownHosts) Keys(name HostName) []Recorded {
	return k.find(name.String(), false)
}

// Elsewhere returns the keys that are recorded for the host without its port. A match
// makes a key on another port trusted, but a mismatch is not an error.
func (k KnownHosts) Elsewhere(name HostName) []Recorded {
	if name.Port == 0 || name.Port == 22 {
		return nil
	}
	return k.find(name.Host, false)
}

// Revoked returns the line that revokes a key or the CA that signed it, or nil.
func (k KnownHosts) Revoked(name HostName, key ssh.PublicKey) *Recorded {
	for _, called := range []string{name.String(), name.Host} {
		for _, r := range k.find(called, true) {
			cert, signed := key.(*ssh.Certificate)
			if Same(r.Key, key) || signed && (Same(r.Key, cert.SignatureKey) || Same(r.Key, cert.Key)) {
				return &r
			}
		}
	}
	return nil
}

// Same reports whether two public keys are equal.
func Same(a, b ssh.PublicKey) bool { return bytes.Equal(a.Marshal(), b.Marshal()) }

func (k KnownHosts) find(name string, revoked bool) []Recorded {
	name = strings.ToLower(name)
	var found []Recorded
	for _, line := range k {
		if (line.marker == "@revoked") != revoked || !line.names(name) {
			continue
		}
		if r, ok := line.read(); ok {
			found = append(found, r)
		}
	}
	return found
}

// names reports whether a line matches a host.
func (l knownLine) names(name string) bool {
	if strings.HasPrefix(l.patterns, "|1|") {
		return hashed(l.patterns, name)
	}
	return matches(name, strings.Split(strings.ToLower(l.patterns), ","))
}

// hashed compares a name with a hashed one, |1|salt|hash.
func hashed(pattern, name string) bool {
	parts := strings.Split(pattern, "|")
	if len(parts) != 4 {
		return false
	}
	salt, err := base64.StdEncoding.DecodeString(parts[2])
	if err != nil {
		return false
	}
	sum := hmac.New(sha1.New, salt)
	sum.Write([]byte(name))
	return base64.StdEncoding.EncodeToString(sum.Sum(nil)) == parts[3]
}
