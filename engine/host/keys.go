package host

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"os"
	"strconv"
	"strings"
	"syscall"

	"certbook/engine"

	"certbook/schema/display"
	"certbook/schema/lazy"
)

// ErrNoOpenSSL is returned if openssl is missing on a machine. Without it, private keys
// would have to be sent to the controller.
var ErrNoOpenSSL = display.WithFix(display.Errorf("openssl is not installed on the host, and private keys never leave it"),
	display.Message("install the package openssl"))

// maxKeys is the maximum number of users' keys that are read from one kubeconfig.
const maxKeys = 64

// PublicKeys implements engine.Probe.
func (h *Host) PublicKeys(ctx context.Context, paths ...string) (map[string][]byte, error) {
	for _, p := range paths {
		if err := checkPath(p); err != nil {
			return nil, fmt.Errorf("public keys: %w", err)
		}
	}
	if len(paths) == 0 {
		return map[string][]byte{}, nil
	}
	_, standsForRemoteHost := h.transport.(*expectedRequests)
	if h.direct && !standsForRemoteHost {
		return h.localKeys(paths), nil
	}
	files := make([]string, len(paths))
	for i, p := range paths {
		files[i] = h.resolve(p)
	}
	ask := func(how string) ([]byte, error) {
		args := []string{how, strconv.Itoa(engine.MaxFileSize), keysAWK, firstKeyAWK, publicAWK}
		out, err := h.queryScript(ctx, keysScript, engine.MaxOutput, append(args, files...)...)
		if err != nil {
			return nil, fmt.Errorf("public keys: %w", err)
		}
		return out, nil
	}
	// One call of openssl for all keys is fastest. If one of them is unusual, each needs a call of its own.
	out, err := ask("together")
	if err != nil {
		return nil, err
	}
	if string(out) == "none\n" {
		return nil, fmt.Errorf("public keys: %w", ErrNoOpenSSL)
	}
	if keys, ok := parseTogether(out, paths); ok {
		return keys, nil
	}
	if out, err = ask("each"); err != nil {
		return nil, err
	}
	return parseKeys(out, paths)
}

// parseTogether parses the output of keysScript for all keys together. ok is false if it does not
// have the public part of every key.
func parseTogether(out []byte, paths []string) (keys map[string][]byte, ok bool) {
	keys = make(map[string][]byte)
	var files []string // the file of each private key
	var public [][]byte
	for line := range strings.Lines(string(out)) {
		kind, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if kind == "key" {
			n, err := strconv.Atoi(value)
			if err != nil || n < 1 || n > len(paths) {
				return nil, false
			}
			files = append(files, paths[n-1])
			continue
		}
		der := publicPart(kind, value)
		if der == nil {
			return nil, false
		}
		public = append(public, der)
	}
	if len(files) != len(public) {
		return nil, false
	}
	for i, file := range files {
		keys[file] = append(keys[file], public[i]...)
	}
	return keys, true
}

// curves are the elliptic curves that kubeadm uses and that openssl names like this.
var curves = map[string]elliptic.Curve{"prime256v1": elliptic.P256(), "secp384r1": elliptic.P384(), "secp521r1": elliptic.P521()}

// publicPart returns the public key in a line of public.awk as DER, or nil if it is of another kind.
func publicPart(kind, value string) []byte {
	digits, exponent, _ := strings.Cut(value, " ")
	number, err := hex.DecodeString(digits)
	if err != nil {
		return nil
	}
	var key any
	if kind == "rsa" {
		e, err := strconv.Atoi(exponent)
		if err != nil {
			return nil
		}
		key = &rsa.PublicKey{N: new(big.Int).SetBytes(number), E: e}
	} else if curve := curves[kind]; curve != nil {
		if key, err = ecdsa.ParseUncompressedPublicKey(curve, number); err != nil {
			return nil
		}
	}
	der, err := x509.MarshalPKIXPublicKey(key)
	if err != nil {
		return nil
	}
	return der
}

// parseKeys parses the output of keysScript for each key.
func parseKeys(out []byte, paths []string) (map[string][]byte, error) {
	keys := make(map[string][]byte)
	for line := range bytes.Lines(out) {
		number, text, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte(","))
		n, err := strconv.Atoi(string(number))
		if err != nil || n < 1 || n > len(paths) {
			return nil, fmt.Errorf("public keys: unexpected output %.80q", line)
		}
		block, _ := pem.Decode(append(bytes.ReplaceAll(text, []byte(","), []byte("\n")), '\n'))
		if block == nil || block.Type != "PUBLIC KEY" {
			return nil, fmt.Errorf("public keys: %s: openssl printed no public key", paths[n-1])
		}
		keys[paths[n-1]] = append(keys[paths[n-1]], block.Bytes...)
	}
	return keys, nil
}

// localKeys reads the keys in this process, without openssl.
func (h *Host) localKeys(paths []string) map[string][]byte {
	keys := make(map[string][]byte)
	for _, p := range paths {
		f, err := os.OpenFile(h.resolve(p), os.O_RDONLY|syscall.O_NONBLOCK, 0) // A FIFO must not block the call.
		if err != nil {
			continue
		}
		data, err := readRegular(f)
		f.Close()
		if err != nil {
			continue
		}
		if pub := PublicKey(data); pub != nil {
			keys[p] = pub
		}
	}
	return keys
}

// readRegular reads a file, unless it is too large or is no regular file.
func readRegular(f *os.File) ([]byte, error) {
	fi, err := f.Stat()
	if err != nil || !fi.Mode().IsRegular() || fi.Size() > engine.MaxFileSize {
		return nil, fmt.Errorf("%s is not a regular file of at most %d bytes", f.Name(), engine.MaxFileSize)
	}
	return io.ReadAll(io.LimitReader(f, engine.MaxFileSize))
}

var (
	keyData  = lazy.Regexp(`client-key-data["']?[ \t]*:[ \t]*`)
	blockTop = lazy.Regexp(`^[|>]?[-+0-9]*[ \t\r]*$`)
	base64At = lazy.Regexp(`^["']?([A-Za-z0-9+/]+=*)`)
	onlyData = lazy.Regexp(`^[ \t]*([A-Za-z0-9+/]+=*)[ \t\r]*$`)
)

// PublicKey returns the public key of the first private key in a PEM file, or the
// public keys of all users in a kubeconfig, in the format of engine.Probe; nil if there
// are none.
func PublicKey(data []byte) []byte {
	if keyBegin().Match(data) {
		return firstKey(data)
	}
	var keys []byte
	for _, s := range clientKeyData(string(data)) {
		if b, err := base64.StdEncoding.DecodeString(s); err == nil {
			keys = append(keys, firstKey(b)...)
		}
	}
	return keys
}

// firstKey returns the public part of the first private key in PEM, or nil.
func firstKey(data []byte) []byte {
	for {
		var block *pem.Block
		block, data = pem.Decode(data)
		if block == nil {
			return nil
		}
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		key, ok := privateKey(block.Bytes).(crypto.Signer)
		if !ok {
			return nil
		}
		der, err := x509.MarshalPKIXPublicKey(key.Public())
		if err != nil {
			return nil
		}
		return der
	}
}

// clientKeyData returns the values of client-key-data in a kubeconfig, as keysAWK does on a host.
func clientKeyData(text string) []string {
	var keys []string
	inBlock := false // The last value continues on the following lines.
	for line := range strings.SplitSeq(text, "\n") {
		if m := onlyData().FindStringSubmatch(line); inBlock && m != nil {
			keys[len(keys)-1] += m[1]
			continue
		}
		inBlock = false
		for !inBlock && len(keys) < maxKeys { // A line of JSON may have several keys.
			name := keyData().FindStringIndex(line)
			if name == nil {
				break
			}
			line = line[name[1]:]
			inBlock = blockTop().MatchString(line)
			value := ""
			if m := base64At().FindStringSubmatch(line); m != nil && !inBlock {
				value = m[1]
			}
			keys = append(keys, value)
		}
	}
	return keys
}

// maxKeySize is larger than the largest RSA key that openssl accepts, in bytes. Parsing
// a key of 400 kB takes more than a minute and cannot be interrupted.
const maxKeySize = 16 << 10

// privateKey parses a key in any of the three usual formats, or returns nil.
func privateKey(der []byte) any {
	if len(der) > maxKeySize {
		return nil
	}
	if k, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return k
	}
	if k, err := x509.ParseECPrivateKey(der); err == nil {
		return k
	}
	if k, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		return k
	}
	return nil
}
