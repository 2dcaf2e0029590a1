package sandbox

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"

	"certbook/schema/display"

	"github.com/spf13/pflag"
)

// An emulated program answers as the real one does, or says that the command is not emulated. A wrong answer would let
// a step pass a rehearsal, and fail on a real master. So only the commands in this file run: any other operand, flag
// or value of a flag is refused. The function that runs a command can refuse more, such as a unit that it does not know.
//
// The tests of compatibility run earlier releases of Certbook against these programs. So keep a command or a flag even
// if today's Certbook no longer uses it.

// command is one thing that an emulated program can do.
type command struct {
	operands string // a regular expression for all arguments that are no flags, joined by spaces
	flags    []option
	run      func(call) error
}

// option is a flag of a command.
type option struct {
	name, short string
	values      string // a regular expression for the values that are emulated, or noValue
}

const (
	noValue  = "" // The flag is a switch, such as --quiet.
	anyValue = ".+"

	// switchedOn is the value that a switch has when it is given.
	switchedOn = "true"

	// userName has at least one character that is no digit. getent takes a number for a user's ID, which is not emulated.
	userName = `\S*[^\s\d]\S*`

	unitNames = `( [\w@:.-]+)+`
)

var (
	rootfsFlag     = option{"rootfs", "", anyValue}
	configFlag     = option{"config", "", anyValue}
	kubeconfigFlag = option{"kubeconfig", "", anyValue}
	serverFlag     = option{"server", "s", "https://.+"}
	timeoutFlag    = option{"request-timeout", "", `\d+[smh]?`}
	rawFlag        = option{"raw", "", "/.*"}
	quietFlag      = option{"quiet", "q", noValue}
	noPagerFlag    = option{"no-pager", "", noValue}
)

// commands has the commands of each program. docs/reference/language.md lists those that are of use in a playbook.
var commands = map[string][]command{
	"kubeadm": {
		{"version", []option{{"output", "o", "short|json|yaml"}}, printVersion},
		{"certs check-expiration", nil, checkExpiration},
		{`certs renew \S+`, []option{rootfsFlag, configFlag, kubeconfigFlag, {"cert-dir", "", anyValue}}, renewCertificates},
		{"kubeconfig user", []option{rootfsFlag, configFlag, {"client-name", "", anyValue}, {"org", "", anyValue}}, kubeconfigUser},
	},
	"kubectl": {
		{"get (nodes|node|no)", []option{kubeconfigFlag, serverFlag, timeoutFlag, {"no-headers", "", noValue}}, getNodes},
		{"get (nodes|node|no) m[123]", []option{kubeconfigFlag, {"output", "o", `jsonpath=\{\.spec\.unschedulable\}`}}, getUnschedulable},
		{"get", []option{kubeconfigFlag, serverFlag, timeoutFlag, rawFlag}, rawRequest},
		{"create|replace", []option{kubeconfigFlag, serverFlag, timeoutFlag, rawFlag, {"validate", "", "false"}, {"filename", "f", "-"}}, rawRequest},
		{
			"get", objectFlags(ignoreNotFoundFlag, option{"output", "o", "json|name"}, option{"show-managed-fields", "", noValue}),
			objectRequest("ignore-not-found", "output"),
		},
		{
			"apply", objectFlags(jsonFlag, fieldManagerFlag,
				option{"server-side", "", noValue}, option{"force-conflicts", "", noValue}, option{"dry-run", "", "server"}),
			objectRequest("output", "server-side", "force-conflicts", "dry-run"),
		},
		{"create", objectFlags(jsonFlag, fieldManagerFlag, option{"validate", "", "false"}), objectRequest("output")},
		{
			"patch", objectFlags(jsonFlag, fieldManagerFlag, option{"type", "", "merge"}, option{"patch-file", "", anyValue}),
			objectRequest("output", "type", "patch-file"),
		},
		{"delete", objectFlags(ignoreNotFoundFlag), objectRequest("ignore-not-found")},
	},
	"crictl": {
		{"ps", []option{quietFlag, {"name", "", anyValue}, {"output", "o", "json|table"}}, listContainers},
		{`stop( \S+)+`, []option{{"timeout", "t", `\d{1,6}`}}, stopContainers},
	},
	"systemctl": {
		{"(start|stop|restart|try-restart|reload|reload-or-restart|try-reload-or-restart)" + unitNames, []option{quietFlag, noPagerFlag}, controlUnits},
		{"is-active" + unitNames, []option{quietFlag, noPagerFlag}, isActive},
		{`show [\w@:.-]+`, []option{noPagerFlag, {"property", "p", anyValue}, {"value", "", noValue}}, showUnit},
		{"reset-failed" + unitNames, nil, func(call) error { return nil }}, // No unit of the sandbox ever fails.
		{"daemon-reload", nil, func(call) error { return nil }},
		{"list-unit-files", []option{noPagerFlag, {"type", "t", "service"}, {"no-legend", "", noValue}, {"plain", "", noValue}}, listUnits},
	},
	"getent": {
		{"passwd " + userName, nil, lookUpUser},
	},
}

// call is a command line on a master.
type call struct {
	root     string
	args     []string
	operands []string
	flags    map[string][]string // the values of the flags that were given, by their long names

	in        io.Reader
	out, errs io.Writer
}

// flag returns the last value of a flag, or "".
func (c call) flag(name string) string {
	values := append([]string{""}, c.flags[name]...)
	return values[len(values)-1]
}

// run runs the command of a program that accepts the whole command line.
func (c call) run(program string) error {
	args := c.args
	if program == "crictl" {
		args = withoutEndpoint(args)
	}
	for _, candidate := range commands[program] {
		if c.parse(candidate, args) {
			return candidate.run(c)
		}
	}
	return c.notEmulated()
}

// parse sets the operands and the flags, and reports whether a command accepts them all.
func (c *call) parse(candidate command, args []string) bool {
	c.flags = map[string][]string{}
	valuesAreKnown := true
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SetOutput(io.Discard)
	for _, o := range candidate.flags {
		accepted := cmp.Or(o.values, switchedOn) // --quiet=false is not emulated.
		set.FuncP(o.name, o.short, "", func(value string) error {
			c.flags[o.name] = append(c.flags[o.name], value)
			valuesAreKnown = valuesAreKnown && matchesAll(accepted, value)
			return nil
		})
		if o.values == noValue {
			set.Lookup(o.name).NoOptDefVal = switchedOn
		}
	}
	err := set.Parse(args)
	c.operands = set.Args()
	return err == nil && valuesAreKnown && matchesAll(candidate.operands, strings.Join(c.operands, " "))
}

func matchesAll(pattern, text string) bool {
	matches, _ := regexp.MatchString("^(?:"+pattern+")$", text) // The patterns are constants of this package.
	return matches
}

// notEmulated returns the error for a command line that the sandbox cannot answer.
func (c call) notEmulated() error {
	return display.Errorf("%s is not emulated; docs/reference/language.md#commands-in-the-sandbox lists what is", strings.Join(c.args, " "))
}

// exitStatus is the error of a program that answers with its exit status, and prints no message.
type exitStatus int

func (s exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }
