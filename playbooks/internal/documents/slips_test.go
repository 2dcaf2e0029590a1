package documents

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/actions"
	"certbook/playbooks"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const threeMasters = `version: 1
hosts: {m1, m2, m3, w1, w2}
groups: {masters: {hosts: [m1, m2, m3]}, workers: {hosts: [w1, w2]}}
`

// sample is a playbook with one play. Its first step is called ask, and runs a command.
type sample struct {
	play  string // These are the keys of the play; by default it is for m1.
	vars  string
	steps []string
	set   string
	limit string
}

// with returns a sample with some steps, which get the IDs a, b and so on.
func with(steps ...string) sample { return sample{play: "hosts: m1", steps: steps} }

func (s sample) andVars(vars string) sample { s.vars = vars; return s }
func (s sample) andSet(set string) sample   { s.set = set; return s }
func (s sample) in(play string) sample      { s.play = play; return s }
func (s sample) only(limit string) sample   { s.limit = limit; return s }

func (s sample) text() string {
	indent := func(text, prefix string) string { return strings.ReplaceAll(text, "\n", "\n"+prefix) }
	text := "version: 1\nname: mine\nvars:\n  port: 8443\n  " + indent(s.vars, "  ") + "\nplays:\n- name: mine\n  " + indent(s.play, "  ") +
		"\n  steps:\n  - {id: ask, action: run-command, with: {argv: [echo, frozen], read_only: true}}\n"
	for i, step := range s.steps {
		text += "  - id: " + string(rune('a'+i)) + "\n    " + indent(step, "    ") + "\n"
	}
	return text
}

func (s sample) request(t *testing.T) Request {
	r := request(t, writeTemp(t, "mine.yaml", s.text()), threeMasters)
	r.Set, r.Limit = strings.Fields(s.set), s.limit
	return r
}

func errorOf(t *testing.T, r Request) error {
	t.Helper()
	docs := mustLoad(t, r)
	_, err := docs.Compile(docs.Actions(actions.Context{}), NewDryRun())
	return err
}

// assertRefused asserts that a new run is refused, and that a repair and a resumed run only get a warning.
func assertRefused(t *testing.T, s sample, want string) {
	t.Helper()
	r := s.request(t)
	if !assert.ErrorContains(t, errorOf(t, r), want, s.text()) {
		return
	}
	repair, resumed := r, r
	repair.IsRepair, resumed.AcceptSlips = true, true
	assert.Contains(t, warningsFor(t, repair), want, s.text())
	assert.Contains(t, warningsFor(t, resumed), want, s.text())
}

func assertAccepted(t *testing.T, samples ...sample) {
	t.Helper()
	for _, s := range samples {
		assert.NoError(t, errorOf(t, s.request(t)), s.text())
	}
}

func postponing(when string) string {
	return "action: postpone\nwith: {reason: frozen}\nwhen: |-\n  " + when
}
func asserting(that string) string { return "action: assert\nwith:\n  that: |-\n    ${" + that + "}" }
func writing(text string) string   { return "action: write-file\nwith:\n  dest: /etc/x\n  text: " + text }
func running(with string) string   { return "action: run-command\nwith: {" + with + "}" }
func scripting(script string) string {
	return "action: run-command\nwith:\n  argv:\n  - sh\n  - -c\n  - |-\n    " + script
}

func TestGateThatCannotCloseIsRefused(t *testing.T) {
	const (
		never  = "cannot close the gate in step a"
		vars   = "first: m1\nstage: 3\nheld: ['3']\ndays: [Monday]\ntypo: ${\"mastres\" in host.groups}"
		window = "action: maintenance-window\nwith:\n  zone: UTC\n  freezes: [{from: 2020-12-20}]\n  open:"
	)
	for condition, meant := range map[string]string{
		`steps.ask.stdout == "frozen"`:             `string(steps.ask.stdout)`,
		`not (steps.ask.stdout != "frozen")`:       `string(steps.ask.stdout)`,
		`steps.ask.stdout matches "^frozen$"`:      `string(steps.ask.stdout)`,
		`"mastres" in host.groups`:                 `string("mastres")`,
		`"all" in host.groups`:                     `string("all")`,
		`vars.port > 0 && host.name == "masters"`:  `string(host.name)`,
		`host.name in ["m2", "M1"]`:                `string(host.name)`,
		`host.name == "${vars.first}"`:             `string("${vars.first}")`,
		`host.name in (groups.mastres ?? [])`:      "",
		`vars.stage in vars.held`:                  "",
		`date(run.started).Weekday() in vars.days`: "",
		`any(["x"], "mastres" in host.groups)`:     "",
		`vars.typo`:                                "",
	} {
		assertRefused(t, with(postponing(condition)).andVars(vars), never)
		assertRefused(t, with(asserting("not ("+condition+")")).andVars(vars), never)
		assertRefused(t, with("action: assert\nwith: {that: false}\nwhen: |-\n  "+condition).andVars(vars), never)

		// The same doubt is only a warning if the gate stays closed, and in any other step.
		assertAccepted(t, with(postponing("not ("+condition+")"), asserting(condition), postponing(condition)+"\non_error: warn",
			writing("x")+"\nwhen: |-\n  "+condition).andVars(vars))
		if meant != "" {
			assertRefused(t, with(postponing(condition)).andVars(vars), "if you mean it, write "+meant)
			operand := strings.TrimSuffix(strings.TrimPrefix(meant, "string("), ")")
			assertAccepted(t, with(postponing(strings.Replace(condition, operand, meant, 1))).andVars(vars))
		}
	}
	assertRefused(t, with(postponing("host.name in (groups.mastres ?? [])")), `write get(groups, "mastres")`)
	assertRefused(t, with(postponing("host.name == item")+"\neach: groups.masters"), "write ${groups.masters}")
	assertRefused(t, with(running(`argv: [date], read_only: true, changed_when: stdout == "x"`), postponing("steps.a.changed")), "write trim(stdout)")
	assertRefused(t, with(window), "if you mean it, write null")
	assertRefused(t, with(window+"\n  - # {days: [sat]}"), "open is empty")
	assertRefused(t, with(postponing("host.name in vars.held")).andVars("held: [m1 m2]"), "put a comma")
	assertRefused(t, with(postponing("host.name in vars.held")).andVars("held:\n- m1\n  - m2"), "indented further")
	assertAccepted(t,
		with(window+" null"),
		with(window+"\n  - null"),
		with(postponing("trim(steps.ask.stdout) in vars.states || vars.site == 'a'")).andVars("states: [on hold, frozen]\nsite: b #ours"),
		with(postponing(`host.name in (get(groups, "mastres") ?? [])`)),
		with(postponing(`"proxies" in host.groups || "etcd" in host.groups || host.name == "m4"`)),
		with(postponing("vars.frozen || host.name in vars.held")).andVars("frozen: false\nheld: []"),
		with(running("argv: [kubectl, get, cm, '${vars.as}'], read_only: true"), postponing(`steps.a.stdout == "true"`)).
			andVars("as: -ojsonpath={.data.frozen}"),
	)
}

func TestGateOnAnUntrimmedOutputDependsOnTheCommand(t *testing.T) {
	gate := func(script string) sample {
		return with(scripting(script)+"\n  read_only: true", postponing(`steps.a.stdout == "frozen"`))
	}
	for _, script := range []string{
		"cat /etc/templates/state", "cat /etc/curl/state", "curl -s x | jq -r .state", "curl -s x | jq --raw-output '.a | .b'",
	} {
		assertRefused(t, gate(script), "cannot close")
	}
	for _, script := range []string{
		"/usr/bin/curl -s x", "curl -s x | jq -r -j .state", "curl -s x | jq -r .state | base64 -d", `curl "$(cat x | jq -r .url)"`,
		`printf %s "$(curl x | jq -r .state)"`, "kubectl get cm x -o go-template={{.data.a}}", "kubectl get cm x --template {{.data.a}}",
	} {
		assertAccepted(t, gate(script))
	}
}

func TestTextThatIsNotReplacedIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		`'server {{ inventory_hostname }}'`: "write ${host.name}",
		`'{{instance}}'`:                    `write ${"{{instance}}"}`,
		`'{{ hostvars[x].ip }}'`:            "write ${hosts}",
		`'{{ .Name }} {{ port }}'`:          "write ${vars.port}",
		`'{{ lookup("env", "A") }}'`:        "cannot read the controller's environment",
		`'port $vars.port'`:                 `write ${"$vars.port"}`,
		`'port {vars.port}'`:                `write ${"{vars.port}"}`,
		`vars.port`:                         "write ${vars.port}",
		`'echo ${1}'`:                       "write $${1}",
		`ticket #42`:                        "ends at the #",
		`see the channel #ops for help`:     "ends at the #",
		`m1 #42`:                            "ends at the #",
		`color #fff`:                        "ends at the #",
	} {
		assertRefused(t, with(writing(text)), want)
		assertRefused(t, with(writing("${vars.outer}")).andVars("outer: a ${vars.inner}\ninner: "+text), want)
		assertRefused(t, with(writing("${item}")+"\neach:\n- "+text), want)

		lenient := with(writing(text)+"\non_error: warn", "action: print\nwith:\n  message: ${vars.shown}").andVars("shown: " + text)
		assert.Contains(t, warningsFor(t, lenient.request(t)), "mine.yaml:5:", text)
	}
	for _, code := range []string{"{{ port + 1 }}", "{{ a if b else c }}", "{{ lookup('file', '/x') }}", "{% if a %}", "{%- endfor %}"} {
		assertRefused(t, with(writing(`"`+code+`"`)), code+" is not replaced")
	}
	assertRefused(t, with(writing(`"host=$host.name\nport=1"`)), "write ${host.name}")
	assertRefused(t, with(scripting("helm --set host=a; echo $host.name")), "write ${host.name}")
	assertAccepted(t,
		with(scripting("run=x; cp a /tmp/$run.id"), scripting("export host=$(hostname) && dig $host.addr.example.com")),
		with(scripting("cat $host.name")+"\n  env: [host=a]", scripting("awk '{{print($1)}}'")),
		with(writing(`'{{ if(eq 1 2) }}{{ else if true }}{{ add 1 -2 }}{{/* a + b */}}{{ printf "%d + 1" 2 }}{{ end }} {%s} %{if}'`)),
	)
	assertRefused(t, with(running(`argv: [touch, "/etc/{{ inventory_hostname }}"]`)), "write ${host.name}")
	assertRefused(t, with(running(`argv: [sh, -c, "echo ${1}", sh, a]`)), "write $${1}")
	assertAccepted(t,
		with(writing(`'{{ $labels.instance }} {{ range $host := .hosts }}{{ $host.name }}{{ end }} {{ externalURL }}'`)),
		with(writing(`'echo $1 $${1} ${"{{instance}}"} ${"$vars.port"}'`)),
		with(writing(`'${replace(vars.form, "{{name}}", host.name)}'`)).andVars("form: 'a {{name}}'"),
		with(writing("ticket # a comment"), writing("haproxy #our own proxy"), writing("/etc/x #old")),
		with("action: restart-service\nwith:\n  name: haproxy #proxy"),
		with(running(`argv: [kubectl, get, nodes, -o, 'go-template={{range .items}}{{.metadata.name}}{{end}}']`)),
		with(running(`argv: [grafana, --legend, '{{instance}} {{host}}', --field, host.name]`)),
		with(running(`argv: [ansible, all, -a, 'echo {{ inventory_hostname }}']`)),
		with(running(`argv: [sh, -c, 'for host in a b; do cat $host.name; done']`)),
	)
}

func TestBracesInAPasswordAreNoSlip(t *testing.T) {
	step := writing(`"${vars.db_password} ${vars.url}"`)
	assertAccepted(t, with(step).andVars(`db_password: "ab{{cd}}ef12345"`+"\nurl: x"))
	assertRefused(t, with(step).andVars(`db_password: abcdef12345`+"\nurl: 'https://ops:abcdef12345@{{ port }}'"), "${vars.port}")
}

func TestSlipInAnIncludedFileIsRefused(t *testing.T) {
	r := with(writing("{include: x.cfg}")).request(t)
	require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(r.Playbook), "x.cfg"), []byte("a\nserver {{ name }}\n"), 0o600))
	assert.ErrorContains(t, errorOf(t, r), "{{ name }} is not replaced")
}

func TestSlipOnlyCountsInAStepThatRuns(t *testing.T) {
	hook := writeTemp(t, "site.yaml", "version: 1\nvars:\n  note: ticket #42\ninsert:\n- at: after_host\n  steps:\n"+
		"  - {id: note, action: write-file, with: {dest: /etc/x, text: '{{ a }} ${vars.note}'}}\n")
	disabled := writeTemp(t, "off.yaml", "version: 1\nsteps: [{id: note, off: not here}]")
	compile := func(playbook string, overlays ...string) error {
		r := request(t, playbook, threeMasters)
		r.SiteOverlays = overlays
		return errorOf(t, r)
	}
	assert.ErrorContains(t, compile("renew", hook), "{{ a }} is not replaced")
	assert.ErrorContains(t, compile("renew", hook), "ends at the #")
	assert.NoError(t, compile("check", hook))
	assert.NoError(t, compile("renew", hook, disabled))
}

func TestAllSlipsAreFoundBesideOtherErrors(t *testing.T) {
	err := errorOf(t, with(postponing(`steps.ask.stdout == "a"`), writing("${vars.prot}"), writing("'{{ a }}'"),
		running("argv: [rm, /a/*]"), "action: restart-container").in("hosts: masters").request(t))
	for _, want := range []string{"cannot close", "prot", "{{ a }}", "wildcard", "serial: 1"} {
		assert.ErrorContains(t, err, want)
	}
}

func TestCommandThatDoesSomethingElseIsRefused(t *testing.T) {
	const restart = "argv: [systemctl, restart, app], undo: "
	assertRefused(t, with(running("argv: [rm, -f, /a/*.key]")), "no shell expands")
	for _, argv := range []string{"gzip, /a/*.key", "tar, czf, /x.tgz, /a/*.key", "tar, -C, /, -cf, x, a/*", `rm, 'a${"*"}', /b/*`} {
		assertRefused(t, with(running("argv: ["+argv+"]")), "no shell expands")
	}
	for _, argv := range []string{"[docker, restart, app]", "[nginx, -s, reload]"} {
		assertRefused(t, with(running("argv: "+argv+", undo: "+argv)), "repeat the command in finally")
	}
	assertRefused(t, with(running("argv: [shred, '${item}']")+"\neach: ['*.key']"), "no shell expands")
	assertRefused(t, with(running(restart+"[systemctl, restart, app]")), "undo runs before the old files are back")
	assertRefused(t, with(writing("x"), running(restart+"[sh, -c, 'systemctl daemon-reload && systemctl reload app']")), "restart-service")
	assertRefused(t, with(writing("x"), running("argv: '${vars.load}', undo: '${vars.load}'")).andVars("load: [service, app, reload]"), "reload: true")
	assertAccepted(t,
		with(running(`argv: [rm, -f, '${"/a/*.key"}']`), running("argv: [rm, /a/*]")+"\non_error: warn"),
		with(running("argv: [find, /a, -name, '*.pem']"), running("argv: [grep, 'a.*', /a]"), running("argv: [rsync, --exclude, '/*.key', /a, /b]"),
			running("argv: [kubectl, get, nodes, '-ojsonpath={.items[*].kind}']"), running("argv: [cp, /a, '/certs.d/[fd00::1]:5000']")),
		with(writing("x"), running(restart+`[systemctl, '${"restart"}', app]`), running(restart+"[systemctl, stop, app]"),
			running(restart+"[sh, -c, 'cp /old /new; systemctl restart app']")),
		with(running(restart+"[sh, -c, 'systemctl unset-environment A && systemctl restart app']"),
			running("argv: [docker, restart, app], undo: [docker, stop, app]")),
		with(running("argv: [tar, czf, x, --exclude, '*.key', '--exclude=*.crt', /a]"), running("argv: [tar, xf, x, --wildcards, -C, c, 'a/*']")),
		with(running("argv: [rm, '${string(vars.port > 1 ? \"a/*\" : \"b\")}']")),
		with(running(`argv: [rm, '/a/${fromJSON(steps.ask.stdout ?? "{}")?.name ?? "x"}']`),
			running(`argv: [rm, '/a/${filter(split(steps.ask.stdout, " "), {# != ""})[0]}']`)),
	)
}

// In each sample, the part between « and » is replaced by what the error offers.
func TestMarkThatAnErrorOffersWorks(t *testing.T) {
	const restart = "argv: [systemctl, restart, app], undo: "
	offer := regexp.MustCompile(`(?m)(?:as it is, write|replace the \S+ at \S+ by) (.*?)(, with single quotes around the whole text)?$`)
	marked := regexp.MustCompile(`«.*»`)
	for _, s := range []sample{
		with(running(`argv: [rm, "a/${host.name}/x«[»1]"]`)),
		with(running(`argv: [rm, 'a/${steps.ask.stdout}/«*»']`)),
		with(running(`argv: [rm, ‹/a/«*».key›]`)),
		with(running(`argv: [rm, "/a/${vars.name}"]`)).andVars("name: ‹a«*»b›"),
		with(running(`argv: "${vars.command}"`)).andVars(`command: [rm, "a«?»"]`),
		with(running(`argv: [rm, "${item}"]`) + "\neach: [a, '«*».key']"),
		with(running(restart + `[sh, -c, "systemctl daemon-reload; systemctl «reload» ${host.name}"]`)),
		with(running(restart + `"${vars.command}"`)).andVars("command: [systemctl, ‹«restart»›, app]"),
		with(writing(`"legend: «{{instance}}»"`)),
		with(writing(`'«{{ lookup(''file'', "/x") }}»'`)),
		with(writing(`"«{{ a + »${vars.port} }}"`)),
		with("action: write-file\nwith: {dest: /etc/x, text: ‹port «$vars.port»›}"),
	} {
		errorFor := func(text, quote string) error {
			text = strings.NewReplacer("«", "", "»", "", "‹", quote, "›", quote).Replace(text)
			return errorOf(t, request(t, writeTemp(t, "mine.yaml", text), threeMasters))
		}
		err := errorFor(s.text(), "")
		require.Error(t, err, s.text())
		match := offer.FindStringSubmatch(err.Error())
		require.NotNil(t, match, err.Error())
		assert.Equal(t, strings.Contains(s.text(), "‹"), match[2] != "", err.Error())
		assert.NoError(t, errorFor(marked.ReplaceAllLiteralString(s.text(), match[1]), "'"))
	}
	assertRefused(t, with(running(`argv: [rm, '${host.name + "/*"}']`)), "put the expression that gives the * into string()")
}

func TestValueThatChangesSilentlyIsRefused(t *testing.T) {
	mode := func(mode string) string { return writing("x") + "\n  mode: " + mode }
	const units = "units: [{name: a, reload: True}]"
	assertRefused(t, with(writing("v${vars.v}")).andVars("v: 1.29").andSet("v=1.30"), "1.30 becomes 1.3")
	assertRefused(t, with(writing(`${"v" + string(vars.w)}`)).andVars("v: 1.29\nw: ${vars.v}").andSet("v=2.0"), "2.0 becomes 2")
	assertRefused(t, with(writing("${len(groups.masters) // 2 + 1}")), "write floor(A / B)")
	assertRefused(t, with(postponing("vars.port // len(groups.masters)\n  > 1")), "write floor(A / B)")
	assertRefused(t, with(mode("${0o640}")), `write "0640"`)
	assertRefused(t, with(mode("${item.mode ?? 0o640}")+"\neach: [{mode: 600}, {name: a}]"), `write "0640"`)
	assertRefused(t, with(writing("${count(vars.units, .reload == true)}")).andVars(units), `write true, or "True" for the text`)
	assertRefused(t, with(writing("'${any(vars.flags, # != False)}'")).andVars("flags: [no]"), `write false, or "no" for the text`)
	assertRefused(t, with(writing("${count(item.units, .reload == true)}")+"\neach: [{"+units+"}]"), "True is a text here")
	assertAccepted(t,
		with(writing("v${vars.v}")).andVars("v: '1.29'").andSet("v=1.30"),
		with(writing("v${vars.v}")).andVars("v: 1.29").andSet("v=1.3"),
		with(writing("v${vars.v}")).andVars("v: {default: 1.29, type: number}").andSet("v=1.30"),
		with(writing("${vars.share * 100}")).andVars("share: 0.5").andSet("share=0.50"),
		with(postponing("vars.port > 1 // 2 would be too few"), writing(`${"http://1" + string(floor(3 / 2)) /* // 2 */}`)),
		with(mode(`${"0640"}`), writing("${bitand(vars.port, 0o777)}")),
		with(writing(`${count(vars.units, .reload == "True")}`)).andVars(units),
		with(writing(`${count(vars.units, .reload == true)}`)).andVars("units: [{reload: true, status: True}, {reload: 'True'}]"),
	)
}

func TestCanaryThatDoesNotGoFirstIsRefused(t *testing.T) {
	step := with(writing("x"))
	assertRefused(t, step.in("hosts: [m3, m1, m2]\nserial: 1"), "write hosts: [m1, m2, m3]")
	assertRefused(t, step.in("hosts: [m3, masters, '!m2']\nserial: [1, all]"), `write hosts: [masters, m3, "!m2"]`)
	assertAccepted(t,
		step.in("hosts: [m1, m2, m3]\nserial: 1"),
		step.in("hosts: [masters, m3, '!m2']\nserial: [1, all]"),
		step.in("hosts: [m3, m1, m2]"),
		step.in("hosts: [m2, m1, m3]\nserial: 2"),
		step.in("hosts: [m3, m1, m2]\nserial: 1").only("m3"),
	)
	assert.Contains(t, warningsFor(t, step.in("hosts: [workers, masters]\nserial: 1").request(t)), "m1 comes before w1")
}

func TestRestartOfTheControlPlaneNeedsSerial(t *testing.T) {
	const (
		want    = "give it serial: 1, or serial: all for a recovery"
		restart = "action: restart-container"
	)
	for _, step := range []string{
		restart,
		restart + "\nwith: {components: [kube-scheduler]}",
		restart + "\nwith: {components: '${split(steps.ask.stdout, \",\")}'}",
		restart + "\nwhen: steps.ask.rc == 0",
		"action: restart-etcd",
		"action: restart-service\nwith: {name: '${item}'}\neach: [haproxy, kube-apiserver.service]",
		"action: write-file\nwith: {dest: /etc/kubernetes/manifests/etcd.yaml, text: x}",
		"action: renew-other-certs\nwith: {certificates: [{file: /a.crt, key: /a.key, ca: ca, restart: etcd}]}",
		running("argv: [systemctl, restart, etcd]"),
		running("argv: [timeout, '60', systemctl, restart, etcd]"),
		scripting("systemctl restart 'etcd'"),
		"action: restart-service\nwith: {name: docker}",
	} {
		s := with(step)
		assertRefused(t, s.in("hosts: masters"), want)
		assertAccepted(t, s, s.in("hosts: masters\nserial: 1"), s.in("hosts: masters\nserial: all"), s.in("hosts: masters").only("m2"))
	}
	assertRefused(t, with(restart+"\nwhen: host.name == 'm1'", restart+"\nwhen: host.name == 'm2'").in("hosts: masters"), want)
	for _, step := range []string{
		restart + "\nonce: true",
		"action: restart-service\nwith: {name: docker, reload: true}",
		restart + "\nwhen: host.name == groups.masters[0] && steps.ask.rc == 0",
		restart + "\nwhen: vars.port == 0",
		restart + "\nwith: {method: none}",
		restart + "\nwith: {components: [kube-vip]}",
		"action: restart-service\nwith: {name: '${item}'}\neach: [kubelet, etcd-backup, etcd]\nwhen: item != 'etcd'",
	} {
		assertAccepted(t, with(step).in("hosts: masters"))
	}
	assertAccepted(t, with(restart).in("hosts: [m1, workers]"))
	registries := with(running("argv: [systemctl, restart, docker]")).in("hosts: all").text()
	assert.NoError(t, errorOf(t, request(t, writeTemp(t, "mine.yaml", registries), "version: 1\nhosts: {r1, r2}")))
}

func TestRestartThatAnOverlayAddsNeedsSerial(t *testing.T) {
	const restart = "steps: [{id: again, action: restart-container}]"
	compile := func(overlay string) error {
		r := request(t, "renew", threeMasters)
		r.Overlays = []string{writeTemp(t, "site.yaml", "version: 1\n"+overlay)}
		return errorOf(t, r)
	}
	assert.ErrorContains(t, compile("insert: [{after: renew, plays: [{name: more, hosts: masters, "+restart+"}]}]"), `the play "more" can restart`)
	assert.ErrorContains(t, compile("insert: [{finally: survey, "+restart+"}]"), "write plays: [{name: survey, serial: 1}]")
	assert.NoError(t, compile("insert: [{finally: survey, "+restart+"}]\nplays: [{name: survey, serial: 1}]"))
	assert.NoError(t, compile("insert: [{at: after_host, "+restart+"}]"))
}

func TestCopiesOfBuiltInPlaybooksHaveNoSlips(t *testing.T) {
	for _, name := range playbooks.Names() {
		source, err := playbooks.Source(name)
		require.NoError(t, err)
		inventory := strings.Replace(threeMasters, "groups: {", "groups: {etcd: {hosts: [m1, m2, m3]}, ", 1)
		assert.NoError(t, errorOf(t, request(t, writeTemp(t, "copy.yaml", string(source.Data)), inventory)), name)
	}
}
