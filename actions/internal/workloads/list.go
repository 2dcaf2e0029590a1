package workloads

import (
	"context"
	"strings"

	"certbook/engine"
)

// list returns some fields of all objects of some kinds. The rest of them stays on the host, where
// kubectl reads them page by page.
func list(ctx context.Context, p engine.Probe, kinds string, fields ...string) ([][]string, error) {
	return listWith(ctx, p, []string{kinds}, fields...)
}

// listWith is list with a kind and flags.
func listWith(ctx context.Context, p engine.Probe, what []string, fields ...string) ([][]string, error) {
	return table(ctx, p, what, `jsonpath={range .items[*]}{`+strings.Join(fields, `}{"\t"}{`)+`}{"\t\n"}{end}`, len(fields))
}

// distinct returns namespace, name and a key of the data of ConfigMaps or Secrets. Of neighbours with
// the same value, only the first is sent.
func distinct(ctx context.Context, p engine.Probe, what []string, key string) ([][]string, error) {
	return table(ctx, p, what, `go-template={{$last := ""}}{{range .items}}{{if .data}}{{$value := or (index .data "`+key+`") ""}}{{if ne $value $last}}{{$last = $value}}`+
		`{{.metadata.namespace}}{{"\t"}}{{.metadata.name}}{{"\t"}}{{$value}}{{"\t\n"}}{{end}}{{end}}{{end}}`, 3)
}

// table lists objects in a format that puts a tab after each column, and a line break after each row.
func table(ctx context.Context, p engine.Probe, what []string, format string, columns int) (rows [][]string, err error) {
	get := kubectl(p, append(append([]string{"get"}, what...), "--all-namespaces", "-o", format)...)
	get.Purpose = "list " + what[0]
	out, err := p.Query(ctx, get)
	for text := range strings.SplitSeq(string(out.Stdout), "\t\n") {
		if row := strings.Split(text, "\t"); text != "" && len(row) == columns {
			rows = append(rows, row)
		}
	}
	return rows, err
}
