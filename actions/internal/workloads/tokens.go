package workloads

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/pki"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// Kubernetes never signs the token in a Secret again by itself. No token is read here.

const (
	tokenSecrets = "--field-selector=type=kubernetes.io/service-account-token"
	signedBy     = "certbook/signed-by" // the annotation of a Secret that has got a new token, with the key's ID
)

// object is a name in a namespace.
type object struct{ namespace, name string }

func (o object) String() string { return o.namespace + "/" + o.name }

// oldTokens returns the Secrets whose token is older than the time since which a key signs. Without
// that time, no other key has ever signed.
func oldTokens(ctx context.Context, p engine.Probe, since string, key pki.Member) (old []object, err error) {
	if since == "" {
		return nil, nil
	}
	rows, err := listWith(ctx, p, []string{"secrets", tokenSecrets}, ".metadata.namespace", ".metadata.name", ".metadata.creationTimestamp", ".metadata.annotations."+signedBy)
	for _, row := range rows {
		if row[2] < since && row[3] != key.ID { // both are RFC 3339 in UTC
			old = append(old, object{row[0], row[1]})
		}
	}
	return old, err
}

// signAgain empties the tokens of Secrets, so that kube-controller-manager signs new ones.
func signAgain(ctx context.Context, h engine.Host, secrets []object, key pki.Member) error {
	patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}},"data":{"token":null}}`, signedBy, key.ID)
	for _, s := range secrets {
		if _, err := h.Exec(ctx, kubectl(h, "patch", "--type=merge", "--patch", patch, "--namespace="+s.namespace, "--", "secret/"+s.name)); err != nil {
			return err
		}
	}
	return nil
}

// newTokenSecrets gives each service account another Secret for its future pods. The old one stays
// valid for those that run; a new token in it would lock them out at once.
func newTokenSecrets(ctx context.Context, h engine.Host) error {
	rows, err := listWith(ctx, h, []string{"secrets", tokenSecrets}, ".metadata.namespace", ".metadata.name")
	if err != nil {
		return err
	}
	old := map[object]bool{}
	for _, row := range rows {
		old[object{row[0], row[1]}] = true
	}
	accounts := func(ctx context.Context) (map[object][]string, error) {
		rows, err := list(ctx, h, "serviceaccounts", ".metadata.namespace", ".metadata.name", ".secrets[*].name")
		secrets := map[object][]string{}
		for _, row := range rows {
			secrets[object{row[0], row[1]}] = strings.Fields(row[2])
		}
		return secrets, err
	}
	before, err := accounts(ctx)
	if err != nil {
		return err
	}
	for account, secrets := range before {
		before[account] = slices.DeleteFunc(secrets, func(name string) bool { return old[object{account.namespace, name}] })
		kept := []map[string]string{}
		for _, name := range before[account] {
			kept = append(kept, map[string]string{"name": name})
		}
		patch, _ := json.Marshal(map[string]any{"secrets": kept}) // texts only
		if _, err := h.Exec(ctx, kubectl(h, "patch", "--type=merge", "--patch", string(patch), "--namespace="+account.namespace, "--", "serviceaccount/"+account.name)); err != nil {
			return err
		}
	}
	return node.Poll(ctx, time.Second, func(ctx context.Context) (bool, string, error) {
		now, err := accounts(ctx)
		for account, secrets := range now {
			if len(secrets) <= len(before[account]) {
				return false, display.Message("the service account %s has no new token yet", account.String()), err
			}
		}
		return err == nil, "", err
	})
}
