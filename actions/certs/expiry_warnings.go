package certs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/actions/node"
	"certbook/actions/replaced"
	"certbook/engine"
)

// homeConfigs reads the kubeconfigs in home directories, each with the rights of the
// directory's owner. Root only checks that there is a .kube directory: the trailing slash
// prevents opening anything else that a user has put there.
func homeConfigs(ctx context.Context, p engine.Probe, homes []string) ([]engine.File, error) {
	timeoutCtx, cancel := context.WithTimeout(ctx, replaced.HomeTimeout)
	defer cancel()
	var inside []string
	for _, h := range homes {
		inside = append(inside, path.Join(h, ".kube")+"/")
	}
	dirs, err := p.ReadFiles(timeoutCtx, slices.Concat(homes, inside)...)
	have := map[string]engine.File{}
	for _, d := range dirs {
		have[d.Path] = d
	}
	configs := map[string][]string{} // by owner; "" is root
	for _, home := range dirs {
		dir, ok := have[path.Join(home.Path, ".kube")+"/"]
		owner := ""
		if uid := cmp.Or(home.UID, dir.UID); uid != 0 {
			owner = strconv.Itoa(uid)
		}
		if !ok || owner == "" && (home.Mode|dir.Mode)&0o002 != 0 { // anybody could put a link there
			continue
		}
		configs[owner] = append(configs[owner], path.Join(home.Path, ".kube/config"))
	}
	owners := slices.Sorted(maps.Keys(configs))
	found := make([][]engine.File, len(owners))
	var read []func() error
	for i, owner := range owners {
		read = append(read, func() (err error) {
			found[i], err = p.LookAs(owner).ReadFiles(timeoutCtx, configs[owner]...)
			if owner != "" {
				return timeoutCtx.Err() // a copy that its owner cannot read is of no use
			}
			return err
		})
	}
	if err = errors.Join(err, node.Parallel(read...)); err != nil {
		err = fmt.Errorf("cannot look for copies of admin.conf in %s: %w", strings.Join(homes, ", "), err)
	}
	return slices.Concat(found...), err
}

// olderCopies finds copies of admin.conf with an older certificate or CA, and returns
// their paths and a warning for each.
func olderCopies(files []engine.File, found []kube.Found, now time.Time) (paths, warnings []string) {
	admin := kube.Find(found, "admin.conf")
	if admin.Leaf() == nil {
		return nil, nil
	}
	for _, f := range files {
		config, err := kubeconfig.ParseKubeconfig(f.Data)
		if err != nil {
			continue
		}
		for _, leaf := range config.Older(admin.Leaf(), kube.ChainOf(found, admin.CA)) {
			paths = append(paths, f.Path)
			warnings = append(warnings, fmt.Sprintf("%s has an older certificate for %s than admin.conf, and it %s: copy admin.conf again, or add the user to kubeconfig_users",
				f.Path, short(leaf.Subject.CommonName), expiresOn(leaf, now)))
		}
		if old := olderCA(config, admin.Leaf(), kube.Find(found, admin.CA).Leaf()); old != nil && !slices.Contains(paths, f.Path) {
			paths = append(paths, f.Path)
			warnings = append(warnings, fmt.Sprintf("%s has an older copy of the CA than this master, and it %s: copy admin.conf again, or add the user to kubeconfig_users",
				f.Path, expiresOn(old, now)))
		}
	}
	return slices.Compact(paths), warnings
}

func expiresOn(c *x509.Certificate, now time.Time) string {
	day := c.NotAfter.UTC().Format(time.DateOnly)
	if c.NotAfter.Before(now) {
		return "expired on " + day
	}
	return "expires on " + day
}

// olderCA returns what a kubeconfig of the administrator has in place of a CA that was signed again
// with its own key, or nil.
func olderCA(config kubeconfig.Kubeconfig, admin, ca *x509.Certificate) *x509.Certificate {
	if ca == nil || !slices.ContainsFunc(config.Users, func(u kubeconfig.User) bool {
		leaf, err := u.Leaf()
		return err == nil && leaf.Subject.CommonName == admin.Subject.CommonName
	}) {
		return nil
	}
	for _, cluster := range config.Clusters {
		chain, _ := certificate.ParseChain(cluster.CAData) // it may be of another cluster
		copies := slices.DeleteFunc(chain, func(c *x509.Certificate) bool {
			return !bytes.Equal(c.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo)
		})
		if len(copies) > 0 && !slices.ContainsFunc(copies, func(c *x509.Certificate) bool { return !c.NotAfter.Before(ca.NotAfter) }) {
			return copies[0]
		}
	}
	return nil
}
