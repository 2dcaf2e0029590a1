package node

import (
	"context"
	"strings"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// CheckKeys returns an error if the host has certificates of kubeadm, but commands do not run as
// root: the keys would then seem to be missing or wrong.
func CheckKeys(ctx context.Context, p engine.Probe) error {
	err := CheckRoot(ctx, p)
	if err == nil {
		return nil
	}
	if layout, failed := Survey(ctx, p); failed == nil && Outside(kube.Inventory(layout, nil)) {
		return nil // the steps report that it is no master
	}
	return err
}

// CheckRoot returns an error if commands do not run as root on a host that is a machine of its
// own.
func CheckRoot(ctx context.Context, p engine.Probe) error {
	out, err := p.Query(ctx, engine.Command{Argv: []string{"id", "-un"}})
	user := strings.TrimSpace(string(out.Stdout))
	if err != nil || user == "root" || p.Path("/") != "/" {
		return err
	}
	if l, ok := p.(interface{ Login() string }); ok && l.Login() == "" { // this machine
		return display.WithFix(display.Errorf("reading the keys needs root"),
			display.Message("run the same command with sudo"))
	}
	return display.WithFix(display.Errorf("commands run as user %s, but kubeadm needs root", user),
		display.Message("log in as root, or allow the user to use sudo"))
}
