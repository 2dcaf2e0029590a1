// Package pages reads lists of the Kubernetes API that grow with the cluster, page by page. Each page
// has its own limits of time and size.
//
// A list that is selected by a name, or by the label of a component, is short. Without a limit in its
// path the API server sends it whole, so it needs only [node.QueryCluster].
package pages

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// most is the number of pages after which a list counts as endless.
const most = 1000

// List returns what parse finds in all pages of a list, from this host's API server. path has the
// parameter limit.
func List[T any](ctx context.Context, p engine.Probe, layout kube.Layout, path string, parse func([]byte) ([]T, error)) ([]T, error) {
	return Follow(path, parse, func(path string) ([]byte, error) {
		answers, err := node.QueryCluster(ctx, p, layout, path)
		if err != nil {
			return nil, err
		}
		return answers[0], nil
	})
}

// Follow is List with another way to get a page. With an error it returns what it has found before.
func Follow[T any](path string, parse func([]byte) ([]T, error), get func(path string) ([]byte, error)) (all []T, err error) {
	next := path
	for range most {
		page, err := get(next)
		if err != nil {
			return all, err
		}
		some, err := parse(page)
		if err != nil {
			return all, err
		}
		all = append(all, some...)
		token, err := continuation(page)
		if token == "" {
			return all, err
		}
		before := next
		if next = path + "&continue=" + url.QueryEscape(token); next == before {
			break
		}
	}
	return all, fmt.Errorf("the list %s does not end", path)
}

// continuation returns the token for the next page, or "" on the last one. Only this tells: a page
// with a selector may be short or empty. It stands before the items, which are not read again.
func continuation(page []byte) (string, error) {
	d := json.NewDecoder(bytes.NewReader(page))
	_, err := d.Token()
	for err == nil && d.More() {
		key, bad := d.Token()
		if key == "metadata" {
			var metadata struct{ Continue string }
			err = d.Decode(&metadata)
			return metadata.Continue, err
		}
		err = cmp.Or(bad, d.Decode(new(json.RawMessage)))
	}
	return "", err
}
