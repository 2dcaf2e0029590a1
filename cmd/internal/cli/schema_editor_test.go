//go:build full

package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/textproto"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// editor is a client of a YAML language server, as an editor is.
type editor struct {
	t           *testing.T
	in          io.Writer
	out         *textproto.Reader
	calls       int
	diagnostics map[string][]diagnostic // by URI; what the server has published
}

type position struct {
	Line      int `json:"line"`      // from 0
	Character int `json:"character"` // from 0
}

type diagnostic struct {
	Range   struct{ Start position }
	Message string
}

type message struct {
	ID     json.RawMessage `json:"id,omitempty"`
	Method string          `json:"method,omitempty"`
	Params any             `json:"params,omitempty"`
	Result any             `json:"result,omitempty"`
}

// openEditor starts a server, which ends with the test, or after three minutes.
func openEditor(t *testing.T) *editor {
	t.Helper()
	hosttest.Needs(t, "node", "yaml-language-server")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	cmd := exec.CommandContext(ctx, "yaml-language-server", "--stdio")
	cmd.Stderr = t.Output()
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait()
	})
	e := &editor{t: t, in: in, out: textproto.NewReader(bufio.NewReader(out)), diagnostics: map[string][]diagnostic{}}
	e.call("initialize", map[string]any{"processId": os.Getpid(), "rootUri": nil, "capabilities": map[string]any{}}, nil)
	e.send(message{Method: "initialized", Params: map[string]any{}})
	for e.read().Method != "workspace/configuration" {
	}
	return e
}

func (e *editor) send(m message) {
	e.t.Helper()
	text, err := json.Marshal(struct {
		Version string `json:"jsonrpc"`
		message
	}{"2.0", m})
	require.NoError(e.t, err)
	_, err = fmt.Fprintf(e.in, "Content-Length: %d\r\n\r\n%s", len(text), text)
	require.NoError(e.t, err)
}

// read returns the next message. It answers requests of the server, and keeps diagnostics.
func (e *editor) read() message {
	e.t.Helper()
	header, err := e.out.ReadMIMEHeader()
	require.NoError(e.t, err, "the server has ended, or does not answer")
	size, err := strconv.Atoi(header.Get("Content-Length"))
	require.NoError(e.t, err)
	text := make([]byte, size)
	_, err = io.ReadFull(e.out.R, text)
	require.NoError(e.t, err)
	var m message
	require.NoError(e.t, json.Unmarshal(text, &m))
	switch m.Method {
	case "workspace/configuration":
		offline := map[string]any{"schemaStore": map[string]any{"enable": false}, "validate": true, "hover": true, "completion": true}
		e.send(message{ID: m.ID, Result: []any{offline, nil, nil, nil}})
	case "textDocument/publishDiagnostics":
		var published struct {
			Params struct {
				URI         string
				Diagnostics []diagnostic
			}
		}
		require.NoError(e.t, json.Unmarshal(text, &published))
		e.diagnostics[published.Params.URI] = published.Params.Diagnostics
	}
	return m
}

func (e *editor) call(method string, params, result any) {
	e.t.Helper()
	e.calls++
	id := json.RawMessage(strconv.Itoa(e.calls))
	e.send(message{ID: id, Method: method, Params: params})
	m := e.read()
	for m.Method != "" || string(m.ID) != string(id) {
		m = e.read()
	}
	text, err := json.Marshal(m.Result)
	require.NoError(e.t, err)
	if result != nil {
		require.NoError(e.t, json.Unmarshal(text, result))
	}
}

// address returns the URI of a file.
func (e *editor) address(file string) string {
	e.t.Helper()
	file, err := filepath.Abs(file)
	require.NoError(e.t, err)
	return "file://" + file
}

// open opens a document, which need not exist.
func (e *editor) open(file, text string) {
	e.t.Helper()
	e.send(message{Method: "textDocument/didOpen", Params: map[string]any{
		"textDocument": map[string]any{"uri": e.address(file), "languageId": "yaml", "version": 1, "text": text},
	}})
}

// diagnose returns what is wrong with an open document, as soon as the server has said it.
func (e *editor) diagnose(file string) []diagnostic {
	e.t.Helper()
	for {
		if list, published := e.diagnostics[e.address(file)]; published {
			return list
		}
		e.read()
	}
}

// at is the parameter of a question about a place in a document. Lines and columns begin with 0.
func (e *editor) at(file string, line, column int) map[string]any {
	return map[string]any{"textDocument": map[string]any{"uri": e.address(file)}, "position": position{line, column}}
}

// complete returns what can be written at a place, each as "KEY: DESCRIPTION".
func (e *editor) complete(file string, line, column int) []string {
	e.t.Helper()
	var answer struct {
		Items []struct{ Label, Documentation string }
	}
	e.call("textDocument/completion", e.at(file, line, column), &answer)
	var list []string
	for _, item := range answer.Items {
		list = append(list, item.Label+": "+item.Documentation)
	}
	return list
}

// hover returns what is shown for a place.
func (e *editor) hover(file string, line, column int) string {
	e.t.Helper()
	var answer struct{ Contents struct{ Value string } }
	e.call("textDocument/hover", e.at(file, line, column), &answer)
	return answer.Contents.Value
}

// TestEditor opens documents in the YAML language server that VS Code, Neovim and others use.
func TestEditor(t *testing.T) {
	e := openEditor(t)
	shipped, err := filepath.Glob("../../../playbooks/*.yaml")
	require.NoError(t, err)
	examples, err := filepath.Glob("../../../playbooks/examples/*/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, examples)
	for _, file := range append(shipped, examples...) {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		e.open(file, string(text))
	}

	dir := t.TempDir()
	code, _, _ := certbook(t, "init", "-i", "127.0.0.1:1", "--dir", dir)
	require.Equal(t, 1, code, "nothing listens there")
	own := []string{filepath.Join(dir, "inventory.yaml"), filepath.Join(dir, "site.yaml")}
	for _, file := range own {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		e.open(file, string(text))
	}
	mistakes := map[string]string{}
	for i, d := range brokenDocuments {
		file := filepath.Join(dir, fmt.Sprint(i, ".yaml"))
		mistakes[file] = schemaLine(dir, d.kind) + d.text
		e.open(file, mistakes[file])
	}

	for _, file := range slices.Concat(shipped, examples, own) {
		require.Empty(t, e.diagnose(file), file)
	}
	for file, text := range mistakes {
		got := e.diagnose(file)
		for i, line := range strings.Split(text, "\n") {
			_, want, _ := strings.Cut(line, " #! ")
			at := slices.IndexFunc(got, func(d diagnostic) bool { return d.Range.Start.Line == i })
			if want == "" {
				require.Negative(t, at, "line %d of\n%s\n%v", i+1, text, got)
				continue
			}
			require.GreaterOrEqual(t, at, 0, "line %d of\n%s\n%v", i+1, text, got)
			require.Contains(t, got[at].Message, want)
		}
	}

	file := filepath.Join(dir, "new.yaml")
	e.open(file, schemaLine(dir, schema.KindPlaybook)+`version: 1
name: new
plays:
- name: new
  hosts: masters
  steps:
  - id: reload
    action: run-command
    with:
      argv: [systemctl, reload, haproxy]
      
  - id: next
    action: 
`)
	require.Contains(t, e.complete(file, 11, 6), "env: additional environment variables, NAME=value")
	require.NotContains(t, e.complete(file, 11, 6), "keep_for: ", "it is an argument of another action")
	require.Contains(t, e.complete(file, 13, 12), "backup-dir: back up a directory tree, verified by hash")
	require.Regexp(t, "^the program and its arguments, run without a shell\n\nExample:\n\n```yaml\n- systemctl\n", e.hover(file, 10, 7))
}

// brokenDocuments have mistakes. A comment with #! is what the editor says about its line.
var brokenDocuments = []struct{ kind, text string }{
	{schema.KindPlaybook, `
version: 2 #! Value must be 1.
nmae: typo #! Property nmae is not allowed.
name: typo
plays:
- {name: a, hosts: masters, on_failure: rolback, steps: []} #! Valid values: "rollback", "isolate"
`},
	{schema.KindPlaybook, `
version: 1
name: steps
plays:
- name: a
  hosts: masters
  serial: most #! want a number from 1, a percentage or all
  steps:
  - id: a
    action: restart-contaner #! Value is not accepted.
  - id: Not-A-Name #! want lower case letters, digits and _
    action: preflight
    timeout: 5 minutes #! not a duration; write 90s, 5m, 12h, 30d or 2w
  - id: b #! Missing property "with".
    action: run-command
`},
	{schema.KindPlaybook, `
version: 1
name: arguments
plays:
- name: a
  hosts: masters
  steps:
  - id: a
    action: run-command
    with:
      argv: systemctl reload haproxy #! want a list, not a command line
      envv: [A=b] #! Property envv is not allowed.
  - id: b
    action: restart-container
    with:
      method: contaner #! Valid values: "auto", "container"
      wait: 3 minutes #! not a duration
`},
	{schema.KindOverlay, `
version: 1
name: nothing to insert
insert:
- before: renew #! Missing property "steps".
`},
	{schema.KindOverlay, `
version: 1
name: no reason
steps:
- id: renew
  off: true #! Incorrect type. Expected one of string, number.
`},
	{schema.KindSteps, `
version: 1
steps:
- action: preflight #! Missing property "id".
`},
	{schema.KindInventory, `
version: 1
hosts:
  m1: 10.0.0.1 #! Incorrect type.
  m2: {adress: 10.0.0.2} #! Property adress is not allowed.
  m3: {ssh: {port: 65536}} #! Value is above the maximum of 65535.
`},
	{schema.KindInventory, `
version: 1
hosts: [m1, m2] #! Incorrect type.
`},
	{schema.KindInventory, `
version: 1
hosts:
  m1:
groups:
  masters: [m1] #! Incorrect type.
`},
	{schema.KindSecrets, `
version: 1
sudo_pasword: secret #! Property sudo_pasword is not allowed.
`},
}
