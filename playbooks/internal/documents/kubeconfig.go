package documents

import (
	"os"
	"path/filepath"

	"certbook/engine"
)

// kubeconfigWarnings names the steps in which kubectl or helm would read another file than in the user's shell.
func kubeconfigWarnings(plan *engine.Plan) []string {
	chosen := os.Getenv("KUBECONFIG")
	if chosen == "" || filepath.Clean(chosen) == filepath.Join(Home(), ".kube", "config") {
		return nil
	}
	return plan.KubeconfigWarnings()
}
