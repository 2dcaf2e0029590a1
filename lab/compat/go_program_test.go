//go:build compat

package compat

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestGoPrograms builds the program in the manual of the newest release with today's packages, and renews with it.
func TestGoPrograms(t *testing.T) {
	withNewestRelease(t, func(u *upgrade) {
		program := version{name: "docs/go/main.go", program: u.path("renew")}
		_, err := tool(checkout, "go", "build", "-buildvcs=false", "-o", program.program, filepath.Join(u.old.source, program.name))
		require.NoError(u, err)

		u.masters("--try")
		u.want(0, program, "inventory.yaml")
		u.requireRenewed(u.path("box/m2/etc/kubernetes/pki"))
	})
}
