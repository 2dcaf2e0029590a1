// A program that was written against this release, with names that the next one moved or dropped.
package main

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"os"
	"time"

	"certbook/actions"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/schema"
)

var (
	_ engine.Keeper   = &actions.LockCluster{}
	_ engine.Waiter   = &actions.WaitReady{}
	_ engine.Preparer = &actions.SignCerts{}
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// certificate is the same in every run.
func certificate(name string) []byte {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c := &x509.Certificate{SerialNumber: big.NewInt(77), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: true, BasicConstraintsValid: true}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: must(x509.CreateCertificate(nil, c, c, key.Public(), key))})
}

func kubeconfig(name string) []byte {
	return fmt.Appendf(nil, `apiVersion: v1
kind: Config
current-context: x
contexts: [{name: x, context: {cluster: c, user: u}}]
clusters:
- name: c
  cluster:
    server: https://m1:6443 # stays
    certificate-authority-data: %s
users:
- name: u
  user:
    client-certificate-data: %[1]s
    client-key-data: %s
`, base64.StdEncoding.EncodeToString(certificate(name)), kube.Redacted)
}

func main() {
	c := must(kube.ParseChain(certificate("one")))[0]
	fmt.Println(kube.Serial(c), kube.Subject(c), kube.SANs(c), kube.Fingerprint(c), kube.KeyAlgorithm(c))
	one := kubeconfig("one")
	fmt.Printf("%s%s%s%s", must(kube.SetServer(one, "", "https://lb")), must(kube.SetCA(one, "c", certificate("two"))),
		must(kube.PointToPEM(one, "/kubelet.pem")), must(kube.MergeUser(one, kubeconfig("two"), kube.MergeOptions{User: "u", SetCA: true})))
	_, err := kube.MergeUser(one, one, kube.MergeOptions{User: "nobody"})
	fmt.Println(errors.Is(err, kube.ErrNoUser))
	for minor := 18; minor <= 20; minor++ {
		fmt.Println(kube.GenerateCSRArgv(kube.Version{Major: 1, Minor: minor}, "/pki", "/conf", ""))
	}
	container := must(kube.ParseCrictlPS([]byte(`{"containers": [{"id": "0123456789ab", "state": "CONTAINER_RUNNING", "createdAt": "5"}]}`)))[0]
	fmt.Println(container.CreatedAt, container.State == kube.Running, kube.DockerExecArgv("id", "a", "b"))
	fmt.Println(kube.Others([]kube.EtcdMember{{Name: "a"}, {Name: "b"}}, "a").Spare(), kube.Span(90*time.Minute), engine.Ago(time.Hour))
	fmt.Println(engine.Scrub("password", "hunter2"))

	inventory := must(schema.ParseInventory(&schema.Source{Name: "i", Data: []byte("version: 1\nhosts: {a: {}, b: {}, c: {}, d: {}}")}))
	for _, serial := range []string{"all", "2", "50%"} {
		book := must(schema.ParsePlaybook(&schema.Source{Name: "p", Data: []byte(
			"version: 1\nname: p\nplays: [{name: p, hosts: all, serial: " + serial + ", steps: [{id: s, action: check-expiry}]}]")}))
		s := &book.Plays[0].Serial
		fmt.Println(s, s.Count, s.Percent, s.Size(6), inventory.Locked())
		s.Count, s.Percent = 3, 0
		plan := must(engine.Compiler{Registry: actions.Registry(actions.Context{}), Playbook: book, Inventory: inventory}.Compile())
		fmt.Println(plan.Without(map[string][]string{"p": {"b"}}).Plays[0].Batches)
	}

	ctx, root := context.Background(), os.Args[1]
	for _, dir := range []string{"/backup", "/etc"} {
		check(os.Mkdir(root+dir, 0o700))
		check(os.WriteFile(root+dir+"/file", []byte(dir), 0o600))
	}
	h := must(host.Local(ctx, host.LocalOptions{Root: root}))
	defer h.Close()
	restore := &actions.RestoreDir{Src: "/backup", Dest: "/etc", Save: "/saved/run/step"}
	must(restore.Check(ctx, h))
	check(restore.Apply(ctx, h))
	fmt.Printf("%s %s\n", must(os.ReadFile(root+"/etc/file")), must(os.ReadFile(root+"/saved/run/step/etc/file")))
}
