//go:build compat

package compat

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// listsHaproxy is an overlay with which only the certificates of haproxy are due. It takes the keys that say who signs them.
const listsHaproxy = `version: 1
name: services
vars:
  renew_before: 2d
  other_certificates:
  - {hosts: [m1, m2], file: /etc/haproxy/tls.pem, ca: /etc/site-ca/ca.crt, reload: haproxy, %s}
`

const (
	withHaproxy = " -f services.yaml" + hosts
	siteCA      = "box/m1/etc/site-ca/"
)

// haproxies is a sandbox in which m1 and m2 have a certificate that ends tomorrow, and m1 has the CA that has signed it.
type haproxies struct {
	*upgrade
	original string // the certificate and its key
}

func newHaproxies(u *upgrade, signer string) haproxies {
	u.masters("--try")
	u.write("services.yaml", fmt.Sprintf(listsHaproxy, signer))
	key := func() string { return openssl(u, "", "ecparam", "-genkey", "-noout", "-name", "prime256v1") }
	u.write(siteCA+"ca.key", key())
	u.write(siteCA+"ca.crt", openssl(u, "", "req", "-x509", "-subj", "/CN=site-ca", "-days", "3650", "-key", u.path(siteCA+"ca.key")))
	u.write("box/m2/etc/site-ca/ca.crt", read(u, u.dir, siteCA, "ca.crt"))

	h := haproxies{upgrade: u}
	u.write("tls.key", key())
	request := openssl(u, "", "req", "-new", "-subj", "/CN=www.example", "-key", u.path("tls.key"))
	h.original = h.sign(request, "1") + u.take("tls.key")
	u.write(h.file("m1"), h.original)
	u.write(h.file("m2"), h.original)
	return h
}

func (haproxies) file(master string) string { return "box/" + master + "/etc/haproxy/tls.pem" }

// sign returns the certificate for a request.
func (h haproxies) sign(request, days string) string {
	output := openssl(h, request, "x509", "-req", "-days", days, "-copy_extensions", "copy", "-CA", h.path(siteCA+"ca.crt"), "-CAkey", h.path(siteCA+"ca.key"))
	return pemBlock.FindString(output)
}

func (h haproxies) reloads(master string) int {
	return strings.Count(read(h, h.dir, "box", master, "run/demo/systemctl.log"), "haproxy")
}

// requireNew checks that a master has a new certificate of the CA, with its key.
func (h haproxies) requireNew(master string) {
	h.Helper()
	file := h.path(h.file(master))
	pair, err := tls.LoadX509KeyPair(file, file)
	require.NoError(h, err)
	require.Greater(h, time.Until(pair.Leaf.NotAfter), 360*24*time.Hour, master)
	openssl(h, "", "verify", "-no-CApath", "-CAfile", h.path(siteCA+"ca.crt"), file)
}

func TestOtherCertificatesRolledBack(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		h := newHaproxies(u, "ca_host: m1, validity: 365d")
		u.answersAlike("check --warn 2d" + withHaproxy)
		u.want(0, u.old, "run --yes"+withHaproxy)
		id, _ := u.lastRun()
		h.requireNew("m1")
		h.requireNew("m2")
		require.Contains(u, u.alike("status"), "/etc/haproxy/tls.pem")
		require.Contains(u, u.want(0, u.now, "report -o markdown "+id).stdout, "/etc/haproxy/tls.pem")

		u.want(0, u.now, "rollback --yes "+id)
		for _, master := range []string{"m1", "m2"} {
			require.Equal(u, h.original, read(u, u.dir, h.file(master)))
			require.Equal(u, 2, h.reloads(master), "once for the renewal, and once for the rollback")
		}
	})
}

// TestOtherCertificatesKilled kills the release when m2 has its new file, which haproxy has not read yet.
func TestOtherCertificatesKilled(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		h := newHaproxies(u, "ca_host: m1, validity: 365d")
		const systemctl = "box/m2/usr/bin/systemctl"
		original := read(u, u.dir, systemctl)
		u.write(systemctl, fmt.Sprintf("#!/bin/sh\ncase $* in *reload*haproxy*) kill -KILL \"$(cat '%s')\"; exit 1 ;; esac\n%s", u.path("pid"), original))
		require.Equal(u, -1, u.runExposed(u.old, "run --yes"+withHaproxy), read(u, u.dir, "output"))
		u.awaitAbandonedLocks(hosts)
		u.write(systemctl, original)
		h.requireNew("m2")
		finished := read(u, u.dir, h.file("m1"))

		u.want(0, u.now, "resume --yes")
		require.Equal(u, finished, read(u, u.dir, h.file("m1")))
		for _, master := range []string{"m1", "m2"} {
			h.requireNew(master)
			require.Equal(u, 1, h.reloads(master), master)
		}
		u.want(0, u.now, "check --warn 2d"+withHaproxy)
	})
}

// TestOtherCertificatesSignedElsewhere installs the answers to the requests of the release, with the keys that it has
// left on the hosts.
func TestOtherCertificatesSignedElsewhere(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		h := newHaproxies(u, "external: true")
		u.want(3, u.old, "run --yes"+withHaproxy)
		requests := glob(u, u.dir, "certbook-requests/*/*.csr")
		require.Len(u, requests, 2)
		for _, request := range requests {
			answer := strings.TrimSuffix(strings.TrimPrefix(request, u.dir), ".csr") + ".crt"
			u.write(answer, h.sign(read(u, request), "365"))
		}

		u.want(0, u.now, "run --yes"+withHaproxy)
		for _, master := range []string{"m1", "m2"} {
			h.requireNew(master)
			require.Equal(u, 1, h.reloads(master), master)
		}
	})
}
