package kube

import (
	"path"
	"strings"
)

// MovedCopies returns the patterns for a file of the certificates directory that somebody has moved aside: into a
// folder below its own or below the certificates directory, or with that directory, as in pki.bak.
func (l Layout) MovedCopies(file string) []string {
	below, isInside := strings.CutPrefix(file, l.CertificatesDir+"/")
	if !isInside {
		return nil
	}
	patterns := []string{
		path.Join(l.CertificatesDir, "*", below),
		path.Join(ConfigDir, "*", below),
		path.Join(ConfigDir, "*", path.Base(l.CertificatesDir), below),
	}
	if dir, name := path.Split(file); name != below { // The file is in etcd's subdirectory.
		patterns = append(patterns, path.Join(dir, "*", name))
	}
	return patterns
}
