package judge

import (
	"crypto/x509"
	"fmt"
	"slices"
)

// handshake names a certificate that a master presents, and the files with which every master verifies it.
type handshake struct {
	presented string
	usage     x509.ExtKeyUsage
	verifiers []string
}

func handshakes() []handshake {
	const client, server = x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth
	clusterCA := []string{pkiDir + "ca.crt"}
	etcdCA := []string{pkiDir + "etcd/ca.crt"}
	list := []handshake{
		{pkiDir + "etcd/peer.crt", client, etcdCA},
		{pkiDir + "etcd/server.crt", server, etcdCA},
		{pkiDir + "etcd/healthcheck-client.crt", client, etcdCA},
		{pkiDir + "apiserver-etcd-client.crt", client, etcdCA},
		{pkiDir + "front-proxy-client.crt", client, []string{pkiDir + "front-proxy-ca.crt"}},
		{pkiDir + "apiserver-kubelet-client.crt", client, clusterCA},
		{pkiDir + "apiserver.crt", server, kubeconfigs},
	}
	for _, kubeconfig := range kubeconfigs {
		list = append(list, handshake{kubeconfig, client, clusterCA})
	}
	return list
}

// acceptance says that the reader of one file accepts the certificate, or the tokens, of another.
type acceptance struct{ verifier, presented place }

func (a acceptance) String() string {
	return fmt.Sprintf("%s no longer accepts %s", a.verifier, a.presented)
}

// acceptances returns who accepts whom, among all masters.
func (s *snapshot) acceptances() map[acceptance]bool {
	all := map[acceptance]bool{}
	list := handshakes()
	for _, master := range s.masters {
		for _, h := range list {
			presented := place{master, h.presented}
			for _, verifier := range s.verifiersOf(s.presented(presented), h) {
				all[acceptance{verifier, presented}] = true
			}
		}
		tokens := place{master, pkiDir + "sa.key"}
		signs := s.keys(tokens)
		for _, peer := range s.masters {
			verifier := place{peer, pkiDir + "sa.pub"}
			if len(signs) > 0 && slices.Contains(s.keys(verifier), signs[0]) {
				all[acceptance{verifier, tokens}] = true
			}
		}
	}
	return all
}

// Refusals returns who does not accept whom now. It is empty if every master accepts all certificates and tokens
// of every master.
func (j *Judge) Refusals() []string {
	var refusals []string
	require := func(verifier, presented place) {
		if !j.accepted[acceptance{verifier, presented}] {
			refusals = append(refusals, fmt.Sprintf("refused: %s does not accept %s", verifier, presented))
		}
	}
	for _, master := range j.now.masters {
		for _, peer := range j.now.masters {
			for _, h := range handshakes() {
				for _, file := range h.verifiers {
					require(place{peer, file}, place{master, h.presented})
				}
			}
			require(place{peer, pkiDir + "sa.pub"}, place{master, pkiDir + "sa.key"})
		}
	}
	return refusals
}

// isComplete reports whether both sides have all the files that they need to accept each other.
func (s *snapshot) isComplete(a acceptance) bool {
	if len(s.keys(a.verifier)) == 0 {
		return false
	}
	if a.presented.file == pkiDir+"sa.key" {
		return len(s.keys(a.presented)) > 0
	}
	return len(s.presented(a.presented)) > 0
}

// verifiersOf returns the files, on all masters, whose readers accept a chain.
func (s *snapshot) verifiersOf(chain []*x509.Certificate, h handshake) []place {
	var accepting []place
	if len(chain) == 0 {
		return nil
	}
	for _, peer := range s.masters {
		for _, file := range h.verifiers {
			cas := s.trustedPEM(place{peer, file})
			question := fmt.Sprint(h.usage, len(chain)) + string(chain[0].Raw) + string(chain[len(chain)-1].Raw) + string(cas)
			if remember(&verdicts, question, func() bool { return verifies(cas, chain, h.usage) }) {
				accepting = append(accepting, place{peer, file})
			}
		}
	}
	return accepting
}

func verifies(cas []byte, chain []*x509.Certificate, usage x509.ExtKeyUsage) bool {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	if !options.Roots.AppendCertsFromPEM(cas) {
		return false
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(options)
	return err == nil
}
