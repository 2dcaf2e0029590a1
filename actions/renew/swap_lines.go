package renew

import (
	"certbook/actions/kube/kubeconfig"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"strconv"

	"certbook/actions/kube"
	"certbook/engine"
)

// swap replaces lines of a kubeconfig. The new lines never leave the host, and the rest of
// the file is unchanged, byte for byte.
type swap struct {
	text  string // the new lines, or
	lines string // the file that has them
	file  string
	out   string
	swaps []kubeconfig.Swap
}

// errFormat says that a kubeconfig does not have one field per line.
var errFormat = errors.New("it does not have one field per line, as 'kubectl config view --raw --flatten' writes it")

func (s swap) apply(ctx context.Context, h engine.Host) error {
	args := []string{swapAWK, s.text, h.Path(s.lines), h.Path(s.file), h.Path(s.out)}
	for _, w := range s.swaps {
		args = append(args, w.Old.Field, strconv.Itoa(w.Old.Nth), w.New.Field, strconv.Itoa(w.New.Nth))
	}
	_, err := h.Exec(ctx, engine.Script("change lines of "+s.file, swapScript, args...))
	var exit *engine.ExitError
	if errors.As(err, &exit) && exit.Code == 1 && exit.Stderr == "" {
		return fmt.Errorf("%s: %w", s.file, errFormat)
	}
	return err
}

// carryOver replaces renewed, a kubeconfig that kubeadm has written at fresh, with the text
// of old and the new certificate and key. It returns false, and leaves renewed unchanged, if
// that is not possible.
func carryOver(ctx context.Context, h engine.Host, old kube.File, fresh string, renewed []byte, ca []*x509.Certificate) (bool, error) {
	swaps, ok := kubeconfig.Successor(old.Data, renewed, ca)
	if !ok || len(swaps) == 0 {
		return ok, nil
	}
	err := swap{lines: fresh, file: real(old), out: fresh, swaps: swaps}.apply(ctx, h)
	if errors.Is(err, errFormat) {
		return false, nil
	}
	return err == nil, err
}

// real returns the path of a file with links resolved.
func real(f kube.File) string {
	if f.Target != "" {
		return f.Target
	}
	return f.Path
}

// setCluster changes the CA and server of the current cluster in the kubeconfig at file,
// whose content is data.
func setCluster(ctx context.Context, h engine.Host, file string, data []byte, want kubeconfig.Cluster) error {
	text, swaps, ok := kubeconfig.ClusterLines(data, want)
	if !ok {
		return fmt.Errorf("%s: cannot keep server %q", file, want.Server)
	}
	if len(swaps) == 0 {
		return nil
	}
	return swap{text: text, file: file, out: file, swaps: swaps}.apply(ctx, h)
}
