//go:build bench

package bench_test

import (
	"fmt"
	"strings"
	"testing"
)

// TestInventories reads ten times as many hosts, which should take ten times as long. The memory
// that it prints is at least that of this test, which holds the texts.
func TestInventories(t *testing.T) {
	certbook, dir := build(t, "certbook/cmd/certbook"), t.TempDir()
	each := func(n int, format string) string {
		var text strings.Builder
		for i := range n {
			fmt.Fprintf(&text, format, i)
		}
		return text.String()
	}
	for name, text := range map[string]func(n int) string{
		"own.yaml": func(n int) string {
			return "version: 1\nhosts:\n" + each(n-1, "  n%d: {address: a%[1]d, ssh: {user: ops}}\n") + "  last: {address: end}\n"
		},
		"hosts.ini": func(n int) string {
			return "[nodes]\n" + each(n-1, "n%d ansible_host=a%[1]d\n") + "last ansible_host=end\n[all:vars]\n" + each(400, "v%d=x\n")
		},
		"list.json": func(n int) string {
			return `{"_meta": {"hostvars": {` + each(n-1, `"n%d": {`+each(120, `"a_setting_of_kubespray_%d": "/the/value/that/it/has", `)+`"ansible_host": "a%[1]d"}, `) +
				`"last": {"ansible_host": "end"}}}, "nodes": {"hosts": [` + each(n-1, `"n%d", `) + `"last"]}}`
		},
	} {
		var clients []client
		for _, n := range []int{2_000, 20_000} {
			clients = append(clients, client{name: fmt.Sprint(n, " hosts"), argv: []string{certbook, "inventory", write(t, dir, fmt.Sprint(n, name), text(n))}, want: "address: end"})
		}
		race(t, name, 1, clients)
	}
}
