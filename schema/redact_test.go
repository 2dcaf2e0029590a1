package schema_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/schema"
)

func TestRedactHidesThePasswordOfALogin(t *testing.T) {
	// The password is between < and >.
	for _, marked := range []string{
		"curl https://ops:<hunter2>@lb:8443/a@b",
		"https://kim@example.org:<p@ss:1>@lb/",
		"redis://:<a/b+c>@db",
		`{"url":"https://ops:<1>@lb","mail":"a@b"}`,
		"curl -u ops:<1> https://lb:1/",
		"curl -fsSu kim+ci@example.org:<hunter2>; true",
		"curl -uops:<hunter2>: exit status 7",
		"curl --user=ops:<hunter2> lb",
		"curl --proxy-user ops:<hunter2>",
		"curl '--user=ops:<two words>' lb",
		`curl -u 'ops:<it'\''s $mine>' lb`,
		`sh -c 'curl -u "ops:<two words>" lb'`,
		`sh -c 'curl -u '\''ops:<two words>'\'' lb'`,
		`sh -c 'curl -u ops:<'\''two words'\''> lb'`,
		`sh -c 'curl lb -u $USER:<hunter2>'`,
		`argv: [curl, -u, "ops:<hunter2>", lb]`,
		"curl -H 'Authorization: Token <hunter2>' lb",
		`curl -H "proxy-authorization:Basic <b3BzOjE=>" lb`,
		"kubectl -n kube-system exec etcd-m1 -- etcdctl --user root:<changeme> get /",
		"kubectl exec lb -- lbctl --user ops:<Plum7>",
		`curl -H "X-Host: $(uname -n | cut -d. -f1)" -u admin:<sunshine> lb`,
		"fetch.sh kubectl --user admin:<Plum7>",
		"lb.sh -u admin:<correct-horse-battery>",
		"kubectl get nodes; lbctl -u ops:<Plum7>",
		"/usr/bin/curl -o kubectl \\\n  -u system:<manager> lb",
		"ctr -n k8s.io images pull -u ops:<changeme> app",
		"crictl pull --creds ops:<changeme> app",
		"docker exec etcd etcdctl --user root:<hunter2> get /",
	} {
		before, rest, _ := strings.Cut(marked, "<")
		password, after, _ := strings.Cut(rest, ">")
		clean, hidden := schema.Redact("", before+password+after)
		assert.Equal(t, before+"REDACTED"+after, clean)
		assert.Equal(t, []string{password}, hidden)
		_, hidden = schema.Redact("", clean)
		assert.Empty(t, hidden, "a password is only counted once")
		_, found := schema.Scrub("", before+password+after)
		assert.Zero(t, found, "a file with %s can still be copied", marked)
	}
}

func TestRedactLeavesWhatOnlyResemblesALogin(t *testing.T) {
	for _, text := range []string{
		"date -u +%H:%M", "docker run --rm -u 1000:1000 app", "rsync -au m1:/etc/a .", "journalctl -u kubelet: exit status 1",
		"https://lb:8443/users/kim@example.org", "https://lb:8443?to=a@b", "https://[::1]:6443/a@b", "ssh://ops@m1:22",
		"kubectl config set-context a --user=system:kube-scheduler", "kubectl create rolebinding a --user oidc:Jane2",
		"curl lb && kubectl get nodes --user=oidc:jane", "grant.sh --user system:node:m1", "sh -c 'grant.sh --user=oidc:jane@example.org'",
		`argv: [kubectl, "--user=system:kube-scheduler"]`, "docker run --name a -u 1000:1000 app", "chpst -u app:app run",
		"authorization: mode Webhook", `curl -H "Authorization: Token $TOKEN"`,
		"docker://etcd:3.5@sha256:0a", "probe -u https://lb", `curl -u "ops:$PASSWORD" lb`, "curl -u ops:${vars.x}", "set -eu\na:b",
	} {
		clean, _ := schema.Redact("", text)
		assert.Equal(t, text, clean)
	}
}

func TestRedactKeepsTheOtherParametersOfAURL(t *testing.T) {
	for text, want := range map[string]string{
		"https://lb/?token=hunter2&action=disable":           "https://lb/?token=REDACTED&action=disable",
		"https://lb/?a=1&token=hunter2&b=2&password=hunter3": "https://lb/?a=1&token=REDACTED&b=2&password=REDACTED",
		"lb_password=hunter&two=2":                           "lb_password=REDACTED",
	} {
		clean, _ := schema.Redact("", text)
		assert.Equal(t, want, clean)
		clean, _ = schema.Redact("", clean)
		assert.Equal(t, want, clean)
	}
}

func TestRedactReturnsEveryValueThatItHides(t *testing.T) {
	clean, hidden := schema.Redact("", "curl -u ops:Plum7 https://kim:Pear8@lb/ --token Fig9")
	assert.Equal(t, "curl -u ops:REDACTED https://kim:REDACTED@lb/ --token REDACTED", clean)
	assert.Equal(t, []string{"Plum7", "Pear8", "Fig9"}, hidden)

	clean, hidden = schema.Redact("client_secret", "two words")
	assert.Equal(t, "REDACTED", clean)
	assert.Equal(t, []string{"two words"}, hidden)
}

func TestProgramBeforeAFlagDecidesWhetherItHasAPassword(t *testing.T) {
	for line, hasPassword := range map[string]bool{
		"curl -u 1000:1000":                    true,
		"etcdctl --user system:root":           true,
		"ctr images pull -u 1000:1000":         true,
		"ctr run -u 1000:1000":                 false,
		"lb.sh -u 1000:1000":                   false,
		"lb.sh -u 1000:Plum7":                  true,
		"lb.sh -u system:Plum7":                true,
		"lb.sh -U ops:Plum7":                   true,
		"lb.sh file-u ops:Plum7":               false,
		"docker run -u app:staff":              false,
		"docker run app lbctl -u app:staff":    true,
		"kubectl create x -- lb -u app:staff":  true,
		"curl lb; docker run -u app:staff":     false,
		"curl lb && docker run -u app:staff":   false,
		"curl lb | docker run -u app:staff":    false,
		"curl lb\ndocker run -u app:staff":     false,
		"curl lb \\\n  -u 1000:1000":           true,
		"lb.sh '--user=system:kube-scheduler'": false,
	} {
		_, hidden := schema.Redact("", line)
		assert.Equal(t, hasPassword, len(hidden) > 0, line)
	}
}

func TestSecretInAQueryEndsOnlyAtAnotherParameter(t *testing.T) {
	_, hidden := schema.Redact("", "https://lb/?token=hunter&two")
	assert.Equal(t, []string{"hunter&two"}, hidden)

	_, found := schema.Scrub("", "https://lb/?token=Plum7&password=Pear8&a=1")
	assert.Equal(t, 2, found)
}
