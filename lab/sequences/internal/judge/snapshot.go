package judge

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

const (
	configDir     = "etc/kubernetes/"
	pkiDir        = configDir + "pki/"
	kubeletDir    = "var/lib/kubelet/pki/"
	kubeletClient = kubeletDir + "kubelet-client-current.pem"
)

// These are the files of a service that a master may have beside those of kubeadm.
const (
	ServiceDir  = "etc/service/"
	ServiceCert = ServiceDir + "tls.crt"
	ServiceKey  = ServiceDir + "tls.key"
	ServiceCA   = ServiceDir + "ca.crt"
)

// Authority is a CA, or the key of service accounts.
type Authority struct {
	Name    string // as in the variable cas of the playbooks
	Trusted string // the file with the certificates or public keys that a master trusts
	Key     string // the file with the private key that signs
}

// Authorities are those of a kubeadm cluster.
var Authorities = []Authority{
	{"ca", pkiDir + "ca.crt", pkiDir + "ca.key"},
	{"etcd-ca", pkiDir + "etcd/ca.crt", pkiDir + "etcd/ca.key"},
	{"front-proxy-ca", pkiDir + "front-proxy-ca.crt", pkiDir + "front-proxy-ca.key"},
	{"sa", pkiDir + "sa.pub", pkiDir + "sa.key"},
}

// kubeconfigs have a client certificate, and the CAs with which that client verifies API servers.
var kubeconfigs = []string{
	configDir + "admin.conf", configDir + "controller-manager.conf", configDir + "scheduler.conf", configDir + "kubelet.conf",
}

// keyID is the beginning of the hash of a public key.
type keyID string

// place is a file on a master.
type place struct{ master, file string }

func (p place) String() string { return p.master + ":/" + p.file }

// snapshot has the files of all masters at one moment.
type snapshot struct {
	masters []string
	files   map[place][]byte  // what the components read
	secrets map[place][]keyID // the private keys in any file of a master
	disk    map[place][]byte  // all files below /etc, /root and /var
	links   map[place]string  // the file to which each symbolic link leads
}

// next reads some directories of the masters, each of which has its root directory below dir. A master without that
// directory is switched off, and keeps its files.
func (s *snapshot) next(dir string, trees ...string) (*snapshot, error) {
	next := &snapshot{masters: s.masters, files: map[place][]byte{}, secrets: map[place][]keyID{}}
	next.disk, next.links = map[place][]byte{}, map[place]string{}
	for _, master := range s.masters {
		root := filepath.Join(dir, master)
		if _, err := os.Stat(root); errors.Is(err, fs.ErrNotExist) {
			copyOfMaster(next.files, s.files, master)
			copyOfMaster(next.secrets, s.secrets, master)
			copyOfMaster(next.disk, s.disk, master)
			continue
		}
		for _, tree := range trees {
			if err := next.addTree(root, master, tree); err != nil {
				return nil, err
			}
		}
	}
	return next, nil
}

func copyOfMaster[T any](to, from map[place]T, master string) {
	for at, value := range from {
		if at.master == master {
			to[at] = value
		}
	}
}

// copies returns one place of each private key that is anywhere on a master.
func (s *snapshot) copies() map[keyID]place {
	copies := map[keyID]place{}
	for at, keys := range s.secrets {
		for _, key := range keys {
			copies[key] = at
		}
	}
	return copies
}

func (s *snapshot) addTree(root, master, tree string) error {
	return filepath.WalkDir(filepath.Join(root, tree), func(path string, entry fs.DirEntry, err error) error {
		file := strings.TrimPrefix(path, root+"/")
		switch {
		case errors.Is(err, fs.ErrNotExist): // A running command has just removed its scratch directory.
			return nil
		case err != nil:
			return err
		case file == "run/demo": // This is the memory of the sandbox's processes.
			return filepath.SkipDir
		case entry.IsDir():
			return nil
		}
		return s.add(root, place{master, file}, entry.Type()&fs.ModeSymlink != 0)
	})
}

func (s *snapshot) add(root string, at place, isLink bool) error {
	path := filepath.Join(root, at.file)
	if isLink {
		path = linkTarget(root, path)
		s.links[at] = strings.TrimPrefix(path, root+"/")
	}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) { // It is a link to a lost file.
		return nil
	}
	if err != nil {
		return err
	}
	s.secrets[at] = privateKeys(data)
	if isCredential(at.file) {
		s.files[at] = data
	}
	if tree, _, _ := strings.Cut(at.file, "/"); tree == "etc" || tree == "root" || tree == "var" {
		s.disk[at] = data
	}
	return nil
}

// linkTarget returns the file on this machine to which a symbolic link of a master leads.
func linkTarget(root, link string) string {
	target, err := os.Readlink(link)
	switch {
	case err != nil: // A running command has just replaced the link.
		return link
	case !filepath.IsAbs(target):
		return filepath.Join(filepath.Dir(link), target)
	case strings.HasPrefix(target, root):
		return target
	}
	return filepath.Join(root, target)
}

// isCredential reports whether a file is one that the components read.
func isCredential(file string) bool {
	if slices.Contains(kubeconfigs, file) || slices.Contains([]string{kubeletClient, ServiceCert, ServiceKey, ServiceCA}, file) {
		return true
	}
	return strings.HasPrefix(file, pkiDir) && slices.Contains([]string{".crt", ".key", ".pub"}, filepath.Ext(file))
}

// trustedPEM returns the certificates or public keys that the reader of a file trusts.
func (s *snapshot) trustedPEM(at place) []byte {
	if slices.Contains(kubeconfigs, at.file) {
		return embedded(s.files[at], "certificate-authority-data")
	}
	return s.files[at]
}

// keys returns the keys in a file, in their order: those that it trusts, or the private key.
func (s *snapshot) keys(at place) []keyID {
	if strings.HasSuffix(at.file, ".key") {
		return privateKeys(s.files[at])
	}
	var ids []keyID
	for _, block := range blocks(s.trustedPEM(at)) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			ids = append(ids, idOf(c.PublicKey))
			if c.IsCA {
				knownCAs.Store(idOf(c.PublicKey), c)
			}
		} else if public, err := x509.ParsePKIXPublicKey(block.Bytes); err == nil {
			ids = append(ids, idOf(public))
		}
	}
	return ids
}

// reliedOn returns the keys that a file trusts. For the certificate of the service, it is the key that has signed it.
func (s *snapshot) reliedOn(at place) []keyID {
	isTrusted := func(a Authority) bool { return at.file == a.Trusted }
	switch {
	case at.file == ServiceCA, slices.Contains(kubeconfigs, at.file), slices.ContainsFunc(Authorities, isTrusted):
		return s.keys(at)
	case at.file == ServiceCert:
		return signersOf(s.files[at])
	}
	return nil
}

// signersOf returns the key of the CA that has signed the first certificate of a text, if that CA was ever trusted.
func signersOf(text []byte) (signers []keyID) {
	all := blocks(text)
	if len(all) == 0 {
		return nil
	}
	leaf, err := x509.ParseCertificate(all[0].Bytes)
	if err != nil {
		return nil
	}
	for _, known := range knownCAs.Range {
		if ca := known.(*x509.Certificate); bytes.Equal(leaf.RawIssuer, ca.RawSubject) && leaf.CheckSignatureFrom(ca) == nil {
			signers = append(signers, idOf(ca.PublicKey))
		}
	}
	return signers
}

// isTrustedBy reports whether a key is among the authorities of a master.
func (s *snapshot) isTrustedBy(master string, key keyID) bool {
	return slices.ContainsFunc(Authorities, func(a Authority) bool { return slices.Contains(s.keys(place{master, a.Trusted}), key) })
}

// trusted returns the keys of CAs and of service accounts that any master trusts, each with one place where it does.
func (s *snapshot) trusted() map[keyID]place {
	all := map[keyID]place{}
	for _, master := range s.masters {
		for _, authority := range Authorities {
			at := place{master, authority.Trusted}
			for _, key := range s.keys(at) {
				all[key] = at
			}
		}
	}
	return all
}

// presented returns the chain that the user of a certificate file or a kubeconfig presents. It
// is empty if the certificate or its key is missing, or if they do not belong together.
func (s *snapshot) presented(at place) []*x509.Certificate {
	cert := s.files[at]
	key := s.files[place{at.master, strings.TrimSuffix(at.file, ".crt") + ".key"}]
	if slices.Contains(kubeconfigs, at.file) {
		config := s.files[at]
		cert = embedded(config, "client-certificate-data")
		key = embedded(config, "client-key-data")
		if strings.Contains(string(config), "client-certificate: /"+kubeletClient) {
			cert = s.files[place{at.master, kubeletClient}]
			key = cert
		}
	}
	return remember(&chains, string(cert)+string(key), func() []*x509.Certificate { return parsePair(cert, key) })
}

func parsePair(cert, key []byte) []*x509.Certificate {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil
	}
	chain, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	if err != nil {
		return nil
	}
	return chain
}

// embedded returns the decoded value of a field in a kubeconfig, or nil.
func embedded(kubeconfig []byte, field string) []byte {
	_, rest, _ := strings.Cut(string(kubeconfig), field+": ")
	value, _, _ := strings.Cut(rest, "\n")
	data, err := base64.StdEncoding.DecodeString(strings.Trim(value, `" `))
	if err != nil {
		return nil
	}
	return data
}

func blocks(data []byte) []*pem.Block {
	var all []*pem.Block
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, block)
	}
	return all
}

// privateKeys returns the private keys in a text with PEM blocks.
func privateKeys(data []byte) []keyID {
	var ids []keyID
	for _, block := range blocks(data) {
		if id := remember(&parsedKeys, string(block.Bytes), func() keyID { return idOfPrivateKey(block) }); id != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// idOfPrivateKey returns "" if the block is no private key.
func idOfPrivateKey(block *pem.Block) keyID {
	if key := parsePrivateKey(block); key != nil {
		return idOf(key.Public())
	}
	return ""
}

// parsePrivateKey returns nil if the block is no private key.
func parsePrivateKey(block *pem.Block) crypto.Signer {
	switch block.Type {
	case "PRIVATE KEY":
		if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
			signer, _ := key.(crypto.Signer)
			return signer
		}
	case "EC PRIVATE KEY":
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key
		}
	case "RSA PRIVATE KEY":
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key
		}
	}
	return nil
}

func idOf(public crypto.PublicKey) keyID {
	der, _ := x509.MarshalPKIXPublicKey(public) // The same package has parsed it.
	sum := sha256.Sum256(der)
	return keyID(hex.EncodeToString(sum[:6]))
}

// knownCAs has a certificate of each CA that was ever read, by the ID of its key.
var knownCAs sync.Map

// These caches have the results of cryptography by its input. Most files stay the same from one snapshot to the next.
var parsedKeys, chains, verdicts sync.Map

func remember[T any](cache *sync.Map, input string, compute func() T) T {
	key := sha256.Sum256([]byte(input))
	if known, ok := cache.Load(key); ok {
		return *known.(*T)
	}
	result := compute()
	cache.Store(key, &result)
	return result
}
