package judge

import (
	"fmt"
	"slices"
	"strings"
)

// Impersonations returns the certificates with which a master could pass for another one.
func (j *Judge) Impersonations() []string {
	var found []string
	for _, master := range j.now.masters {
		for _, h := range handshakes() {
			at := place{master, h.presented}
			for _, name := range j.now.namesIn(at) {
				if name != master && slices.Contains(j.now.masters, name) {
					found = append(found, fmt.Sprintf("%s is a certificate for %s", at, name))
				}
			}
		}
	}
	return found
}

// namesIn returns the names of hosts for which the certificate in a file is valid.
func (s *snapshot) namesIn(at place) []string {
	chain := s.presented(at)
	if len(chain) == 0 {
		return nil
	}
	subject := strings.TrimPrefix(chain[0].Subject.CommonName, "system:node:")
	return append([]string{subject}, chain[0].DNSNames...)
}

// loadedBy has the files with which each process proves to others who it is.
var loadedBy = map[string][]string{
	"etcd": {pkiDir + "etcd/peer.crt", pkiDir + "etcd/server.crt"},
	"kube-apiserver": {
		pkiDir + "apiserver.crt", pkiDir + "apiserver-etcd-client.crt", pkiDir + "apiserver-kubelet-client.crt",
		pkiDir + "front-proxy-client.crt", pkiDir + "sa.key",
	},
	"kube-controller-manager": {configDir + "controller-manager.conf", pkiDir + "sa.key"},
	"kube-scheduler":          {configDir + "scheduler.conf"},
	"kubelet":                 {configDir + "kubelet.conf"},
}

// RefusedFiles returns the files of a process that the other masters refuse, and none of them accepts. A master that
// was restored, or that has lost the file with which it verifies, has no say.
func (j *Judge) RefusedFiles(master, process string) []string {
	return slices.DeleteFunc(slices.Clone(loadedBy[process]), func(file string) bool {
		var verdicts []bool
		for _, peer := range j.now.masters {
			for _, verifier := range verifyingFiles(file) {
				a := acceptance{place{peer, verifier}, place{master, file}}
				if peer != master && !j.restored[peer] && j.now.isComplete(a) {
					verdicts = append(verdicts, j.accepted[a])
				}
			}
		}
		return len(verdicts) == 0 || slices.Contains(verdicts, true)
	})
}

// verifyingFiles returns the files with which a master verifies a certificate, or the tokens of sa.key.
func verifyingFiles(presented string) []string {
	for _, h := range handshakes() {
		if h.presented == presented {
			return h.verifiers
		}
	}
	return []string{pkiDir + "sa.pub"}
}
