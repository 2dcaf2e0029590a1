package cli

import (
	"strings"
	"testing"
)

// certbook runs a command line, and returns its exit code and its output. It is clitest.Certbook for
// the tests of this package, which cannot import that.
func certbook(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	code = Invocation{Args: args, Out: &out, Err: &errs}.Run()
	t.Logf("certbook %s: exit %d\n%s%s", strings.Join(args, " "), code, out.String(), errs.String())
	return code, out.String(), errs.String()
}
