//go:build full

package services

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// objectSite has the hosts e1, e2 and e3, whose kubectl and API server are real.
type objectSite struct {
	site
	api   kubeadm.API
	admin string // It is the path of the kubeconfig.
}

// TestObjects runs kube-object with the oldest kubectl that it supports, and with one that takes over applied fields.
func TestObjects(t *testing.T) {
	for _, version := range []string{"1.18.8", kubeadm.Usual} {
		t.Run(version, func(t *testing.T) {
			tree := kubeadm.Layout(t, kubeadm.Options{Version: kubeadm.Usual, ECDSA: true, Endpoint: "-"})
			api := tree.StartAPI(t, version)
			for name, test := range map[string]func(objectSite){
				"applied Secret":  appliedSecret,
				"several hosts":   severalHosts,
				"later release":   laterRelease,
				"new objects":     newObjects,
				"deleted objects": deletedObjects,
				"Service":         serviceGetsNodePort,
				"custom resource": customResource,
				"replaced pod":    replacedPod,
				"output of get":   outputOfGet,
				"nulls":           nullsInSecrets,
			} {
				t.Run(name, func(t *testing.T) { test(newObjectSite(t, api, tree.CertFile("super-admin.conf"))) })
			}
		})
	}
}

func newObjectSite(t *testing.T, api kubeadm.API, admin string) objectSite {
	s := objectSite{site: newSite(t), api: api, admin: admin}
	hosts := []string{"e1", "e2", "e3"}
	s.inventory(hosts, "")
	for _, host := range hosts {
		s.put(host+"/usr/local/bin/kubectl", fmt.Sprintf("#!/bin/sh\necho \"$*\" >>%s/arguments\nexec %s \"$@\"\n", s.dir, api.Kubectl))
		s.put(host+"/pki/key", "key of "+host)
		s.sh("mkdir -p %[1]s/etc/kubernetes; cp %[2]s %[1]s/etc/kubernetes/admin.conf", host, admin)
	}
	return s
}

// kubectl acts as somebody else.
func (s objectSite) kubectl(args string) string {
	s.t.Helper()
	return s.sh("%s", s.kubectlLine(args))
}

func (s objectSite) kubectlLine(args string) string {
	return fmt.Sprintf("HOME=%s NO_PROXY='*' %s --kubeconfig %s %s", s.dir, s.api.Kubectl, s.admin, args)
}

func (s objectSite) apply(manifest string) {
	s.t.Helper()
	s.put("manifest.yaml", "---\n"+manifest)
	s.kubectl("apply -f manifest.yaml")
}

func (s objectSite) get(object, template string) string {
	s.t.Helper()
	return s.kubectl("get " + object + " -o 'go-template=" + template + "'")
}

// data returns the keys and values of a Secret.
func (s objectSite) data(name string) string {
	s.t.Helper()
	return strings.TrimSpace(s.get("secret "+name, `{{range $key, $value := .data}}{{$key}}={{base64decode $value}}; {{end}}`))
}

// book writes a playbook with a step of kube-object for each set of arguments.
func (s objectSite) book(play string, arguments ...string) {
	text := "version: 1\nname: mine\nplays:\n- name: mine\n  " + play + "\n  steps:\n"
	for i, with := range arguments {
		text += fmt.Sprintf("  - {id: step%d, action: kube-object, with: {%s}}\n", i, with)
	}
	s.put("mine.yaml", text)
}

const (
	runBook     = "run mine.yaml --yes"
	lastApplied = `{{index .metadata.annotations "kubectl.kubernetes.io/last-applied-configuration"}}`
)

func appliedSecret(s objectSite) {
	const identity = "apiVersion: v1, kind: Secret, metadata: {name: applied"
	s.apply("{" + identity + ", labels: {team: ops}}, type: kubernetes.io/tls, stringData: {tls.crt: old, tls.key: old, other: kept}}")
	annotation := s.get("secret applied", lastApplied)
	s.book("hosts: e1", "manifest: {"+identity+"}}, files: {tls.key: /pki/key}", "manifest: {"+identity+"}, stringData: {tls.crt: new}}")
	run := runID(s.certbook(0, runBook))
	require.Equal(s.t, "other=kept; tls.crt=new; tls.key=key of e1;", s.data("applied"))
	require.Contains(s.t, s.certbook(0, runBook), "nothing to change")

	s.kubectl(`patch secret applied -p '{"stringData": {"later": "kept", "tls.crt": "theirs"}}'`)
	require.Contains(s.t, s.certbook(1, "rollback --yes "+run), "somebody has changed data.tls.crt of Secret applied")
	require.Equal(s.t, "later=kept; other=kept; tls.crt=theirs; tls.key=key of e1;", s.data("applied"))
	require.Contains(s.t, s.certbook(0, "rollback --yes --force "+run), "their version is in")
	require.Equal(s.t, "later=kept; other=kept; tls.crt=old; tls.key=old;", s.data("applied"))
	require.Equal(s.t, "ops "+annotation, s.get("secret applied", "{{.metadata.labels.team}} "+lastApplied))

	for _, value := range []string{"key of e1", "theirs"} {
		code, found := s.try(fmt.Sprintf("grep -r -e '%s' -e '%s' arguments runs", value, base64.StdEncoding.EncodeToString([]byte(value))))
		require.Equal(s.t, 1, code, found)
	}
}

func severalHosts(s objectSite) {
	s.kubectl("create secret generic shared --from-literal last=old")
	const with = `manifest: {apiVersion: v1, kind: Secret, metadata: {name: shared}}, files: {last: /pki/key, "${host.name}": /pki/key}`
	s.book("hosts: all\n  serial: all", with)
	run := runID(s.certbook(0, runBook))
	require.Contains(s.t, s.data("shared"), "e1=key of e1; e2=key of e2; e3=key of e3; last=key of e")
	s.certbook(0, "rollback --yes "+run)
	require.Equal(s.t, "last=old;", s.data("shared"))

	s.put("mine.yaml", s.text("mine.yaml")+"  - {id: fail, action: assert, with: {that: false}}\n")
	require.Contains(s.t, s.certbook(1, runBook), "all changes were rolled back")
	require.Equal(s.t, "last=old;", s.data("shared"))
}

// deployment returns the manifest of a Deployment whose pods have this spec.
func deployment(name, pod string) string {
	return fmt.Sprintf("{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s}, "+
		"spec: {selector: {matchLabels: {app: %[1]s}}, template: {metadata: {labels: {app: %[1]s}}, spec: {%s}}}}", name, pod)
}

func laterRelease(s objectSite) {
	s.apply(deployment("web", "containers: [{name: app, image: 'app:1', args: [a, b]}, {name: proxy, image: proxy}]"))
	const state = "{{with .spec.template.spec}}{{(index .containers 0).args}}{{range .containers}} {{.image}}{{range .env}},{{.name}}{{end}}{{end}}{{end}}"
	s.book("hosts: e1", "manifest: "+deployment("web", "containers: [{name: app, args: [a], env: [{name: OURS, value: x}]}]"))
	run := runID(s.certbook(0, runBook))
	require.Equal(s.t, "[a] app:1,OURS proxy", s.get("deployment web", state))

	s.kubectl("set image deployment/web app=app:2")
	s.kubectl("set env deployment/web -c app THEIRS=x")
	require.NoError(s.t, s.api.Send("PATCH", "/apis/apps/v1/namespaces/default/deployments/web/status", `{"status": {"replicas": 1}}`))
	s.certbook(0, "rollback --yes "+run)
	require.Equal(s.t, "[a b] app:2,THEIRS proxy", s.get("deployment web", state))
}

func newObjects(s objectSite) {
	s.api.StartControllers(s.t, "deployment")
	s.book("hosts: e1", "manifest: {apiVersion: v1, kind: Namespace, metadata: {name: new}}",
		"manifest: "+deployment("new", "containers: [{name: app, image: app}]"))
	run := runID(s.certbook(0, runBook))
	for deadline := time.Now().Add(2 * time.Minute); !strings.Contains(s.get("deployment new", "{{.metadata.annotations}}"), "revision"); {
		require.True(s.t, time.Now().Before(deadline), "the controller does not see the Deployment")
		time.Sleep(time.Second)
	}
	require.Contains(s.t, s.certbook(0, "rollback --yes "+run), "the new Namespace new stays")
	require.Empty(s.t, s.kubectl("get deployment new --ignore-not-found"))
	require.Equal(s.t, "Active", s.get("namespace new", "{{.status.phase}}"))
}

func deletedObjects(s objectSite) {
	const account = "{apiVersion: v1, kind: ServiceAccount, metadata: {name: ci}}"
	s.apply(account)
	s.kubectl("label serviceaccount ci later=kept")
	before := s.get("serviceaccount ci", "{{.metadata.labels}}"+lastApplied)
	s.book("hosts: e1", "verb: delete, manifest: "+account)
	const warning = "deleting ServiceAccount ci revokes its tokens for good"
	require.Contains(s.t, s.certbook(0, "plan mine.yaml"), warning)
	out := s.certbook(0, runBook)
	require.Contains(s.t, out, warning)
	require.Empty(s.t, s.kubectl("get serviceaccount ci --ignore-not-found"))
	require.Contains(s.t, s.certbook(0, "rollback --yes "+runID(out)), "its old tokens stay revoked")
	require.Equal(s.t, before, s.get("serviceaccount ci", "{{.metadata.labels}}"+lastApplied))
}

// serviceGetsNodePort needs a port that only a real request can allocate.
func serviceGetsNodePort(s objectSite) {
	const service = "{apiVersion: v1, kind: Service, metadata: {name: dns}, spec: {%s}}"
	s.apply(fmt.Sprintf(service, "ports: [{name: tcp, port: 53, protocol: TCP}, {name: udp, port: 53, protocol: UDP}]"))
	const state = "{{.spec.type}}{{range .spec.ports}} {{.nodePort}}{{end}}"
	before := s.get("service dns", state)
	s.book("hosts: e1", "manifest: "+fmt.Sprintf(service, "type: NodePort"))
	run := runID(s.certbook(0, runBook))
	require.Regexp(s.t, `^NodePort 3\d{4} 3\d{4}$`, s.get("service dns", state))
	s.certbook(0, "rollback --yes "+run)
	require.Equal(s.t, before, s.get("service dns", state))
}

func customResource(s objectSite) {
	s.apply(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: geese.example.org},
spec: {group: example.org, scope: Cluster, names: {kind: Goose, plural: geese}, versions: [{name: v1, served: true, storage: true,
schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, additionalProperties: {type: integer}}}}}}]}}`)
	s.kubectl("wait --for=condition=established --timeout=1m crd/geese.example.org")
	s.sh("rm -rf .kube") // kubectl has cached the kinds.
	const goose = "{apiVersion: example.org/v1, kind: Goose, metadata: {name: one}, spec: {%s}}"
	s.apply(fmt.Sprintf(goose, "age: 1, large: 9007199254740993"))
	s.book("hosts: e1", "manifest: "+fmt.Sprintf(goose, "age: 2"))
	before := s.get("goose one", "{{.spec}}")
	run := runID(s.certbook(0, runBook))
	require.Equal(s.t, strings.Replace(before, "age:1", "age:2", 1), s.get("goose one", "{{.spec}}"))
	s.certbook(0, "rollback --yes "+run)
	require.Equal(s.t, before, s.get("goose one", "{{.spec}}"))
}

// replacedPod deletes the pod of a StatefulSet. Its controller makes a new one, with other volumes and annotations.
func replacedPod(s objectSite) {
	s.api.StartControllers(s.t, "statefulset")
	s.kubectl("create serviceaccount db")
	manifest := strings.Replace(deployment("db", "serviceAccountName: db, automountServiceAccountToken: false, containers: [{name: db, image: db}]"),
		"Deployment", "StatefulSet", 1)
	s.apply(strings.Replace(manifest, "spec: {selector", "spec: {serviceName: db, selector", 1))
	s.put("await-pod", "for i in $(seq 600); do "+s.kubectlLine("get pod db-0")+" && exit; sleep .2; done; exit 1")
	s.sh("sh await-pod")
	s.kubectl("annotate pod db-0 address=old")
	s.put("e1/usr/local/bin/kubectl", fmt.Sprintf("#!/bin/sh\n%s \"$@\" || exit\ncase $* in *delete*) sh %s/await-pod >/dev/null ;; esac\n", s.api.Kubectl, s.dir))

	s.book("hosts: e1", "verb: delete, manifest: {apiVersion: v1, kind: Pod, metadata: {name: db-0}}")
	run := runID(s.certbook(0, runBook))
	s.kubectl("annotate pod db-0 address=new")
	s.certbook(0, "rollback --yes "+run)
	require.Equal(s.t, "new", s.get("pod db-0", "{{.metadata.annotations.address}}"))
}

// outputOfGet copies a value as the manual shows it. The log lacks that value, and no argument would put it there.
func outputOfGet(s objectSite) {
	s.kubectl("create configmap original --from-literal key=value")
	s.book("hosts: e1", "verb: get, manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: original}}",
		`manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: copy}, data: {key: "${fromJSON(steps.step0.json).items[0].data.key}"}}`)
	require.Contains(s.t, s.certbook(0, "plan mine.yaml"), "missing, will be created")
	run := runID(s.certbook(0, runBook))
	require.Equal(s.t, "value", s.get("configmap copy", "{{.data.key}}"))
	out := s.certbook(5, "rollback --yes "+run)
	require.Contains(s.t, out, "it needs json of step step0 on e1, which is not in the log")
	require.NotContains(s.t, out, "log_output")
}

// TestObjectsOfNewerServers has what Kubernetes 1.18 lacks.
func TestObjectsOfNewerServers(t *testing.T) {
	tree := kubeadm.Layout(t, kubeadm.Options{Version: kubeadm.Usual, ECDSA: true, Endpoint: "-"})
	api := tree.StartAPI(t, kubeadm.Usual, dualStack)
	for name, test := range map[string]func(objectSite){
		"dual stack":     serviceBecomesDualStack,
		"empty values":   emptyValues,
		"whole mappings": wholeMappings,
	} {
		t.Run(name, func(t *testing.T) { test(newObjectSite(t, api, tree.CertFile("super-admin.conf"))) })
	}
}

func serviceBecomesDualStack(s objectSite) {
	s.kubectl("create service clusterip web --tcp 80")
	before := s.get("service web", "{{.spec}}")
	s.book("hosts: e1", "manifest: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ipFamilyPolicy: PreferDualStack}}")
	run := runID(s.certbook(0, runBook))
	require.Contains(s.t, s.get("service web", "{{.spec.clusterIPs}}"), " fd00:")
	s.certbook(0, "rollback --yes "+run)
	require.Equal(s.t, before, s.get("service web", "{{.spec}}"))
}

func emptyValues(s objectSite) {
	s.apply(deployment("web", "hostPID: true, nodeSelector: {a: b}, serviceAccountName: web, tolerations: [{key: a}], "+
		"containers: [{name: app, image: app, args: [a], env: [{name: A, value: a}], resources: {limits: {cpu: 1}}, "+
		"imagePullPolicy: Never, livenessProbe: {httpGet: {port: 80}}}]"))
	s.apply(deployment("plain", "containers: [{name: app, image: app, env: [{name: A}]}]"))
	const pod = "{{.spec.template.spec}}"
	before := s.get("deployment web", pod)
	s.book("hosts: e1", "manifest: "+deployment("web", "hostPID: false, nodeSelector: null, serviceAccountName: null, tolerations: [], "+
		"containers: [{name: app, args: [], env: [{name: A, value: ''}], resources: null, imagePullPolicy: null, livenessProbe: null}]"))
	run := runID(s.certbook(0, runBook))
	require.Equal(s.t, s.get("deployment plain", pod), s.get("deployment web", pod))
	require.Contains(s.t, s.certbook(0, runBook), "nothing to change")
	s.certbook(0, "rollback --yes "+run)
	require.Equal(s.t, before, s.get("deployment web", pod))

	s.book("hosts: e1", "manifest: "+deployment("web", "containers: [{name: app, args: [a, null]}]"))
	require.Contains(s.t, s.certbook(1, "plan mine.yaml"), "containers[app].args[] is null")
}

// nullsInSecrets has nulls of which a server-side apply makes empty strings. All hosts remove the same keys at once.
func nullsInSecrets(s objectSite) {
	s.kubectl("create secret generic nulls --from-literal a=1 --from-literal b=2 --from-literal c=3")
	s.kubectl("annotate secret nulls paused=yes")
	s.book("hosts: all\n  serial: all",
		"manifest: {apiVersion: v1, kind: Secret, metadata: {name: nulls, annotations: null}, data: {a: null, d: null}, stringData: {b: null}}",
		"manifest: {apiVersion: v1, kind: Secret, metadata: {name: fresh, labels: {a: null}}, stringData: {a: null, b: new}}")
	run := runID(s.certbook(0, runBook))
	require.Equal(s.t, "c=3;", s.data("nulls"))
	require.Equal(s.t, "<no value>", s.get("secret nulls", "{{.metadata.annotations}}"))
	require.Equal(s.t, "b=new;", s.data("fresh"))
	require.Equal(s.t, "<no value>", s.get("secret fresh", "{{.metadata.labels}}"))
	require.Contains(s.t, s.certbook(0, runBook), "nothing to change")

	s.certbook(0, "rollback --yes "+run)
	require.Equal(s.t, "a=1; b=2; c=3;", s.data("nulls"))
	require.Equal(s.t, "yes", s.get("secret nulls", "{{.metadata.annotations.paused}}"))

	s.book("hosts: e1", "manifest: {apiVersion: v1, kind: Secret, metadata: {name: nulls}, data: {a: null}, misspelled: true}")
	require.Contains(s.t, s.certbook(1, "plan mine.yaml"), "misspelled")
}

func wholeMappings(s objectSite) {
	const variable = "containers: [{name: app, image: app, env: [{name: A, valueFrom: {secretKeyRef: {name: s, key: k%s}}}]}]"
	s.apply(deployment("pinned", "nodeSelector: {pool: payments}, tolerations: [{key: a, effect: NoExecute, tolerationSeconds: 5}], "+
		fmt.Sprintf(variable, ", optional: true")))
	const state = "{{with .spec.template.spec}}{{.nodeSelector}} {{.tolerations}}{{end}}"
	before := s.get("deployment pinned", state)
	pinned := func(pod string) string { return "manifest: " + deployment("pinned", pod) }
	const other = "manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: other}}"
	for pod, key := range map[string]string{
		"nodeSelector: {disk: ssd}": "nodeSelector.pool",
		"nodeSelector: {}":          "nodeSelector.pool",
		fmt.Sprintf(variable, ""):   "containers[app].env[A].valueFrom.secretKeyRef.optional",
	} {
		s.book("hosts: e1", other, pinned(pod))
		for _, command := range []string{"plan mine.yaml", runBook} {
			require.Contains(s.t, s.certbook(1, command), "would lose spec.template.spec."+key)
		}
	}
	require.Equal(s.t, before, s.get("deployment pinned", state))

	// The second step is only right after the first one.
	s.book("hosts: e1", pinned("nodeSelector: {disk: ssd, pool: null}"), pinned("nodeSelector: {disk: ssd}, tolerations: [{key: a, effect: NoExecute}]"))
	s.certbook(0, "plan mine.yaml")
	run := runID(s.certbook(0, runBook))
	require.Equal(s.t, "map[disk:ssd] [map[effect:NoExecute key:a]]", s.get("deployment pinned", state))
	s.certbook(0, "rollback --yes "+run)
	require.Equal(s.t, before, s.get("deployment pinned", state))

	s.kubectl("create service nodeport pinned --tcp 80")
	const service = "manifest: {apiVersion: v1, kind: Service, metadata: {name: pinned}, spec: {%s}}"
	s.book("hosts: e1", fmt.Sprintf(service, "selector: {tier: web}"))
	require.Contains(s.t, s.certbook(1, "plan mine.yaml"), "would lose spec.selector.app")
	s.book("hosts: e1", fmt.Sprintf(service, "type: ClusterIP"))
	s.certbook(0, runBook)
	require.Equal(s.t, "ClusterIP", s.get("service pinned", "{{.spec.type}}"))
}
