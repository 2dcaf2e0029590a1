package documents

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func TestHostsThatAreThisMachine(t *testing.T) {
	type row struct {
		entry, config string
		want          bool
	}
	rows := []row{
		{"address: localhost", "", true},
		{"address: 'ops@127.0.0.2:22'", "", true},
		{"address: '::1'", "", true},
		{"address: localhost, ssh: {jump: [none]}", "ProxyJump bastion", true},
		{"address: '127.0.0.1:2222'", "", false},
		{"address: localhost, ssh: {jump: [bastion]}", "", false},
		{"address: localhost", "Port 2222", false},
		{"address: localhost", "ProxyJump bastion", false},
		{"address: localhost", "HostName m1.example.com", false},
		{"address: m1.example.com", "", false},
	}
	for _, ip := range ownAddresses() {
		rows = append(rows, row{"address: '" + ip.String() + "'", "", true})
	}
	for _, c := range rows {
		inventory, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("{version: 1, hosts: {m1: {" + c.entry + "}}}")})
		require.NoError(t, err)
		config := filepath.Join(t.TempDir(), "config")
		require.NoError(t, os.WriteFile(config, []byte(c.config+"\n"), 0o600))
		l := Loaded{Inventory: inventory, request: Request{SSHConfig: config}}
		assert.Equal(t, c.want, l.isThisMachine("m1"), c)
	}
}
