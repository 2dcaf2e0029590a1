package foreign

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestExpand returns the hosts of a pattern.
func TestExpand(t *testing.T) {
	for pattern, want := range map[string]string{
		"m1": "m1", "m[1:3]": "m1 m2 m3", "m[0:1]": "m0 m1", "m[:1]": "m0 m1", "m[3:3]": "m3", "m[3:1]": "", "m[08:10]": "m08 m09 m10", "m[1:6:2]": "m1 m3 m5",
		"[a:a]": "a", "[a:c]": "a b c", "[a:e:2]x": "ax cx ex", "[y:B]": "y z A B", "m[1:2]-[a:b]": "m1-a m1-b m2-a m2-b", strings.Repeat("a", maxPattern): strings.Repeat("a", maxPattern),
	} {
		list, err := expand(pattern)
		require.NoError(t, err, pattern)
		require.Equal(t, want, strings.Join(list, " "), pattern)
	}
	list, err := expand("m[1:20000]")
	require.NoError(t, err)
	require.Len(t, list, maxRange)
	for pattern, want := range map[string]string{
		"m[1:": "a [ is not closed", "m[1:2]-[3": "a [ is not closed", "m[1:2:3:4]": "want a range", "m[1:]": "want a range", "m[01:3]": "the same number of digits",
		"m[c:a]": "[c:a] is not a valid range", "m[1:x]": "[1:x] is not a valid range", "m[x:1]": "[x:1] is not a valid range", "m[1:3:0]": "[1:3:0] is not a valid range", "m[1:3:x]": "[1:3:x] is not a valid range",
		"m[0:20000]": "it matches more than 20000 hosts", "m[1:99999999]": "[1:99999999] matches more than 20000 hosts", "m[99990000:99999999][1:3]": "it matches more than 20000 hosts",
		strings.Repeat("a", maxPattern+1): "it is longer than 1000 bytes",
	} {
		_, err := expand(pattern)
		require.ErrorContains(t, err, want, pattern)
	}
}

// TestShlex splits lines like Python's shlex.split.
func TestShlex(t *testing.T) {
	for line, want := range map[string][]string{
		`a 'b c' "d\"e\\f\g" x\ y #z`: {"a", "b c", `d"e\f\g`, "x y"},
		"a#b c":                       {"a"},
		"'' b":                        {"", "b"},
		`a'b'"c" "a #b"`:              {"abc", "a #b"},
		`"$a\$b" a\b`:                 {`$a\$b`, "ab"},
		"  a\tb  ":                    {"a", "b"},
		" ":                           nil,
	} {
		words, err := shlex(line, true)
		require.NoError(t, err, line)
		var got []string
		for _, w := range words {
			got = append(got, w.text)
		}
		require.Equal(t, want, got, line)
	}
	words, err := shlex("ä 'b' #c", false)
	require.NoError(t, err)
	require.Equal(t, []word{{"ä", 0}, {"b", 2}, {"#c", 6}}, words)
	for _, line := range []string{`a\`, "'a", `"a`, `"a\`, `"a\"`} {
		_, err := shlex(line, true)
		require.Error(t, err, line)
	}
}

// TestPythonNumbers formats numbers like Python's repr.
func TestPythonNumbers(t *testing.T) {
	for x, want := range map[float64]string{1.5: "1.5", 5: "5.0", 0.0001: "0.0001", 0.00001: "1e-05", 1e15: "1000000000000000.0", 1e16: "1e+16", 1.25e-7: "1.25e-07"} {
		require.Equal(t, want, pyRepr(x))
	}
}

// TestSSHArguments reads the arguments of ssh, where the first value of a setting applies.
func TestSSHArguments(t *testing.T) {
	for line, want := range map[string]sshLine{
		"-4Cq -p2222 -l ops -l late":               {port: "2222", user: "ops"},
		"'' -vCp 2222 -o User=ops -oUser=late":     {port: "2222", user: "ops"},
		`-o "User ops" -o "Port = 2222"`:           {port: "2222", user: "ops"},
		`-o 'HostName="10.0.0.1"' -o HostName=h`:   {hostname: "10.0.0.1"},
		"-i a -i b -o IdentityFile=c -c x -S none": {identity: []string{"a", "b", "c"}},
		"-J a,ops@b:22 -o ProxyJump=c -J d":        {jump: []string{"a", "ops@b:22"}},
		"-o ProxyCommand=none -J a":                {jump: []string{"none"}},
		"-o UserKnownHostsFile=/dev/null -o UserKnownHostsFile=none -o 'UserKnownHostsFile=a b' -o UserKnownHostsFile=c": {known: []string{"a", "b"}, ignored: []string{"userknownhostsfile"}},
	} {
		words, err := shlex(line, false)
		require.NoError(t, err)
		var got sshLine
		require.NoError(t, got.read(words, false), line)
		require.Equal(t, want, got, line)
	}
	for line, want := range map[string]sshLine{
		"-p 22 ops@h":         {port: "22", user: "ops", host: "h"},
		"h -W %h:%p -l ops":   {user: "ops", host: "h", forward: "%h:%p"},
		"ssh://ops@h:2222/":   {port: "2222", user: "ops", host: "h"},
		"-l a ssh://b@h":      {user: "a", host: "h"},
		"ops@realm@h:literal": {user: "ops@realm", host: "h:literal"},
	} {
		var got sshLine
		words, err := shlex(line, false)
		require.NoError(t, err)
		require.NoError(t, got.read(words, true), line)
		require.Equal(t, want, got, line)
	}
	for line, want := range map[string]string{
		"-p 22 h": `contains "h", which is not an option of ssh`, "-F x": "contains the ssh option -F", "-Cz": "contains the ssh option -z", "-D 1080": "contains the ssh option -D",
		"-o HostKeyAlias=x":            "contains the ssh setting hostkeyalias",
		"-o ProxyCommand='ssh -F x h'": "contains a ProxyCommand that contains the ssh option -F", "-o ProxyCommand='ssh -W %h:22 h'": "contains a ProxyCommand other than", "-o ProxyCommand=": "contains a ProxyCommand other than", "-J a -o ForwardAgent=yes -L 1": "contains the ssh option -L",
	} {
		words, err := shlex(line, false)
		require.NoError(t, err)
		require.ErrorContains(t, new(sshLine).read(words, false), want, line)
	}
	require.ErrorContains(t, new(sshLine).read([]word{{"h", 0}, {"reboot", 2}}, true), `contains "reboot"`)
}

// TestDeepLiterals limits how deep lists are nested, not how many there are.
func TestDeepLiterals(t *testing.T) {
	var list []any
	require.NoError(t, literal("["+strings.Repeat("[], ", 100)+"]").Decode(&list))
	require.Len(t, list, 100)
	deep := strings.Repeat("[", 60) + strings.Repeat("]", 60)
	require.Equal(t, deep, literal(deep).Value, fmt.Sprintf("%d brackets are text", len(deep)))
}
