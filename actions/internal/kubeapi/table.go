package kubeapi

import (
	"context"
	"strings"
)

// Selection says which objects to list, in all namespaces.
type Selection struct {
	Kinds string // One kind as kubectl takes it, or several with commas between them.
	Where string // A field selector, such as type=kubernetes.io/tls. It may be empty.
}

// Fields returns one row for each object, with one column for each JSONPath, such as .metadata.name.
// kubectl reads the objects page by page, and the rest of them stays on the host.
func (c Client) Fields(ctx context.Context, objects Selection, paths ...string) ([][]string, error) {
	columns := strings.Join(paths, `}{"\t"}{`)
	return c.table(ctx, objects, `jsonpath={range .items[*]}{`+columns+`}{"\t\n"}{end}`, len(paths))
}

// DistinctValues returns the namespace, the name and the value of one key for ConfigMaps or Secrets. It leaves out
// an object that has the same value as the one before it, since a large cluster has thousands of equal copies of its CA.
func (c Client) DistinctValues(ctx context.Context, objects Selection, key string) ([][]string, error) {
	template := `{{$last := ""}}{{range .items}}{{if .data}}` +
		`{{$value := or (index .data "` + key + `") ""}}` +
		`{{if ne $value $last}}{{$last = $value}}` +
		`{{.metadata.namespace}}{{"\t"}}{{.metadata.name}}{{"\t"}}{{$value}}{{"\t\n"}}` +
		`{{end}}{{end}}{{end}}`
	return c.table(ctx, objects, "go-template="+template, 3)
}

// AnnotatedWithoutKey returns, as NAMESPACE/NAME, the ConfigMaps or Secrets that have an annotation and no value for a
// key. No value leaves the host.
func (c Client) AnnotatedWithoutKey(ctx context.Context, objects Selection, annotation, key string) (names []string, err error) {
	template := `{{range .items}}{{if .metadata.annotations}}{{if index .metadata.annotations "` + annotation + `"}}` +
		`{{$has := false}}{{if .data}}{{if index .data "` + key + `"}}{{$has = true}}{{end}}{{end}}` +
		`{{if not $has}}{{.metadata.namespace}}/{{.metadata.name}}{{"\t\n"}}{{end}}` +
		`{{end}}{{end}}{{end}}`
	rows, err := c.table(ctx, objects, "go-template="+template, 1)
	for _, row := range rows {
		names = append(names, row[0])
	}
	return names, err
}

// table lists objects in a format that puts a tab after each column, and a line break after each row. A row
// thus ends with both, and a value such as a certificate may have line breaks of its own.
func (c Client) table(ctx context.Context, objects Selection, format string, columns int) ([][]string, error) {
	args := []string{"get", objects.Kinds}
	if objects.Where != "" {
		args = append(args, "--field-selector="+objects.Where)
	}
	command := c.Command(append(args, "--all-namespaces", "-o", format)...)
	command.Purpose = "list " + objects.Kinds
	out, err := c.Host.Query(ctx, command)
	var rows [][]string
	for line := range strings.SplitSeq(string(out.Stdout), "\t\n") {
		row := strings.Split(line, "\t")
		if line != "" && len(row) == columns {
			rows = append(rows, row)
		}
	}
	return rows, err
}
