package othercerts

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"certbook/actions/internal/record"
	"certbook/actions/kube"
	"certbook/actions/kube/kubeconfig"
	"certbook/engine"
	"certbook/schema/display"
)

// A new key would break every other certificate that uses the old one, such as cert.pem beside fullchain.pem.
// This file looks for those. A renewal keeps the key unless the search shows that there are none.

// neighbors is what the directories of a certificate and its key contain.
type neighbors struct {
	mayUseKey  bool     // Another file has a certificate for the key, or the search was not complete.
	sharing    []string // These files have such a certificate.
	unlisted   []string // No renewal replaces these among them.
	unsearched []string // These directories are too large to search, or cannot be read.
}

// findNeighbors sets c.neighbors. listed are all certificates of the host.
func (c *Certificate) findNeighbors(ctx context.Context, p engine.Probe, listed []*Certificate) error {
	c.neighbors = neighbors{}
	if c.Kind == kube.KindKubeconfig { // No other file can refer to the key in a kubeconfig.
		return nil
	}
	dirs, err := c.directories(ctx, p, listed)
	if err != nil {
		return err
	}
	var withKey []string
	for _, dir := range dirs {
		names, isComplete := certificatesWithKey(ctx, p, dir, c.Leaf().RawSubjectPublicKeyInfo)
		withKey = append(withKey, names...)
		if !isComplete {
			c.neighbors.mayUseKey = true
			c.neighbors.unsearched = append(c.neighbors.unsearched, dir)
		}
	}
	withKey = slices.DeleteFunc(withKey, func(name string) bool { return name == c.Path })
	if len(withKey) == 0 {
		return ctx.Err()
	}
	return c.addNeighbors(ctx, p, withKey, listed)
}

// directories returns those of the certificate and its key, and of the targets of their links. Entries with the same
// certificate may be links to the same files, so they all get the same directories.
func (c *Certificate) directories(ctx context.Context, p engine.Probe, listed []*Certificate) ([]string, error) {
	var paths []string
	for _, other := range listed {
		if c.Leaf().Equal(other.Leaf()) {
			paths = append(paths, other.Path, other.KeyPath)
		}
	}
	files, err := record.ReadFiles(ctx, p, paths)
	dirs := map[string]bool{}
	for name, f := range files {
		dirs[path.Dir(name)] = true
		dirs[path.Dir(realPath(f))] = true
	}
	return slices.Sorted(maps.Keys(dirs)), err
}

// addNeighbors notes some files that have a certificate for the key. A listed file and a symbolic link to it do not count.
// A hard link to a listed file is renewed with it, but it needs the old key unless that is linked in the same way.
func (c *Certificate) addNeighbors(ctx context.Context, p engine.Probe, names []string, listed []*Certificate) error {
	var listedPaths []string
	for _, other := range listed {
		listedPaths = append(listedPaths, other.Path)
	}
	targets, err := readTargets(ctx, p, slices.Concat(names, listedPaths, []string{c.KeyPath}))
	if err != nil {
		return err
	}
	isListedFile := map[string]bool{}
	isListedInode := map[string]bool{}
	for _, name := range listedPaths {
		if target, exists := targets[name]; exists {
			isListedFile[target.Path] = true
			isListedInode[inodeOf(target)] = true
		}
	}
	isReported := map[string]bool{} // by inode
	isKeyLinkedAlike := targets[c.KeyPath].Inode.Links == targets[c.Path].Inode.Links
	for _, name := range names {
		inode := inodeOf(targets[name])
		if isListedFile[targets[name].Path] || isKeyLinkedAlike && inode == inodeOf(targets[c.Path]) {
			continue
		}
		c.neighbors.mayUseKey = true
		c.neighbors.sharing = append(c.neighbors.sharing, name)
		if !isListedInode[inode] && !isReported[inode] {
			isReported[inode] = true
			c.neighbors.unlisted = append(c.neighbors.unlisted, name)
		}
	}
	return nil
}

// A directory with more certificates than this is too large to search. Each file in DER takes a command of its own.
const (
	maxFilesInPEM = 1000
	maxFilesInDER = 20
)

// certificatesWithKey returns the files directly in a directory that have a certificate for a public key. A file with
// a private key of its own does not count. Only files with certificates leave the host.
func certificatesWithKey(ctx context.Context, p engine.Probe, dir string, key []byte) (names []string, isComplete bool) {
	candidates, isComplete := findFiles(ctx, p, dir,
		"-exec", "grep", "-l", "-e", "-----BEGIN .*CERTIFICATE-----", "-e", "client-certificate-data", "--", "{}", "+")
	if len(candidates) > maxFilesInPEM {
		return nil, false
	}
	files, err := record.ReadFiles(ctx, p, candidates)
	if err != nil { // Together they are larger than a host may send.
		return nil, false
	}
	for _, name := range candidates {
		f, wasRead := files[name]
		if !wasRead || f.Err != "" {
			isComplete = false
		} else if hasCertificateFor(f.Data, key) && !HoldsPrivateKey(f) {
			names = append(names, name)
		}
	}
	inDER, isCompleteInDER := derCertificatesWithKey(ctx, p, dir, key)
	return slices.Sorted(slices.Values(append(names, inDER...))), isComplete && isCompleteInDER
}

// derCertificatesWithKey is certificatesWithKey for certificates in DER. A private key can have that form too, so
// only openssl on the host reads the files.
func derCertificatesWithKey(ctx context.Context, p engine.Probe, dir string, key []byte) (names []string, isComplete bool) {
	candidates, isComplete := findFiles(ctx, p, dir,
		"(", "-name", "*.der", "-o", "-name", "*.cer", "-o", "-name", "*.crt", ")",
		"!", "-exec", "grep", "-q", "-e", "-----BEGIN ", "--", "{}", ";", "-print")
	if len(candidates) > maxFilesInDER {
		return nil, false
	}
	for _, name := range candidates {
		out, err := p.Query(ctx, engine.Command{Argv: []string{"openssl", "x509", "-inform", "DER", "-in", p.Path(name), "-noout", "-pubkey"}})
		if err != nil && out.Code != 1 { // That code means that the file is no certificate.
			return names, false
		}
		if block, _ := pem.Decode(out.Stdout); block != nil && bytes.Equal(block.Bytes, key) {
			names = append(names, name)
		}
	}
	return names, isComplete
}

// findFiles returns the files directly in a directory that an expression of find prints. It leaves out those that are far
// too large for certificates.
func findFiles(ctx context.Context, p engine.Probe, dir string, expression ...string) (names []string, isComplete bool) {
	find := []string{"find", "-L", p.Path(dir), "-maxdepth", "1", "-type", "f", "-size", "-65536k"}
	out, err := p.Query(ctx, engine.Command{Argv: append(find, expression...)})
	for line := range strings.Lines(string(out.Stdout)) {
		names = append(names, path.Join(dir, path.Base(strings.TrimSuffix(line, "\n"))))
	}
	foundNothing := errors.As(err, new(*engine.ExitError)) && out.Code == 1 && len(out.Stderr) == 0 // grep fails then.
	return names, err == nil || foundNothing
}

// hasCertificateFor reports whether a PEM file or a kubeconfig has a certificate for a public key. The file may be a
// bundle of any length, with damaged certificates in it.
func hasCertificateFor(text, key []byte) bool {
	if config, err := kubeconfig.ParseKubeconfig(text); err == nil {
		if _, user, err := config.Current(); err == nil {
			text = user.CertData
		}
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, "CERTIFICATE") && bytes.Contains(block.Bytes, key) {
			return true
		}
	}
	return false
}

// reportNeighbors returns a finding for each certificate that a renewal of c leaves behind.
func (c *Certificate) reportNeighbors(keepsKey bool) (findings []engine.Finding) {
	for _, name := range c.neighbors.unlisted {
		what := display.Message("%s is not renewed, because no entry lists it; it shares its key with %s, so that key is kept", name, c.Path)
		cure := c.cureForNeighbor()
		if !keepsKey { // The request was made before this file was known.
			what = display.Message("%s does not match the new key in %s, for which the external CA has signed", name, c.KeyPath)
			cure = display.Message("if a service uses it, replace it by the new certificate in %s", c.Path)
		}
		findings = append(findings, engine.Finding{What: what, Cure: cure})
	}
	return findings
}

// cureForNeighbor says how another certificate stops using the key of c.
func (c *Certificate) cureForNeighbor() string {
	return display.Message("if it is a copy, replace it by a symbolic link to %s; if nothing uses it, remove it; "+
		"otherwise give it a copy of the key, and an entry in other_certificates", c.Path)
}

// refuseKeptKeys gives a problem to each certificate that the new CA of a rotation would have to sign for its old key,
// also in a renewal between the stages. That key may have leaked, and only another rotation could revoke the new certificate.
func refuseKeptKeys(ctx context.Context, p engine.Probe, certs []*Certificate, look Look) error {
	for _, c := range certs {
		if c.Problem != nil {
			continue
		}
		renewsWithNewCA := c.isDue(look) && !c.entry.External && c.ca.Cert != nil && !kube.Leads(c.Chain[:1], []*x509.Certificate{c.ca.Cert})
		if c.rotation == nil && !renewsWithNewCA {
			continue
		}
		if err := c.findNeighbors(ctx, p, certs); err != nil {
			return err
		}
		if len(c.neighbors.sharing) > 0 {
			why := display.Message("a rotation gives it a new key, but its key is also used by %s", record.Names(c.neighbors.sharing))
			c.Problem = &engine.Finding{What: display.Message("%s cannot be renewed: %s", c.Path, why), Cure: c.cureForNeighbor()}
		} else if len(c.neighbors.unsearched) > 0 {
			why := display.Message("a rotation gives it a new key, but %s cannot be searched for other certificates with the old one", record.Names(c.neighbors.unsearched))
			cure := display.Message("move the certificate and its key to a directory of their own, and correct their entry in other_certificates")
			c.Problem = &engine.Finding{What: display.Message("%s cannot be renewed: %s", c.Path, why), Cure: cure}
		}
	}
	return nil
}

// warnOfUnsearched says why a certificate keeps its key although no other one is known to use it.
func (c *Certificate) warnOfUnsearched() []string {
	if len(c.neighbors.unsearched) == 0 {
		return nil
	}
	return []string{display.Message("%s keeps its key, because %s is too large to search for other certificates with that key, or cannot be read",
		c.Path, record.Names(c.neighbors.unsearched))}
}
