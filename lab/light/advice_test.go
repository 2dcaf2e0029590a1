//go:build full

package light_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/light"
)

// pasteFirstAdvice runs the first command that check advises, and requires that the host is well afterwards.
func pasteFirstAdvice(t *testing.T, host *light.Host, want string) {
	t.Helper()
	check := host.Run(t, "certbook check")
	command := regexp.MustCompile(`(?m)^ +(certbook run.*)$`).FindStringSubmatch(check.Stdout)
	require.NotNil(t, command, check.Stdout)
	require.Equal(t, want, command[1])
	host.Must(t, command[1]+" --yes")
	host.AwaitHealthy(t)
	host.Must(t, "certbook check")
}

// TestRecipesThatWereLeftHalfDone lets the real components judge what restore-ca makes of two such recipes.
func TestRecipesThatWereLeftHalfDone(t *testing.T) {
	host := light.Start(t, light.Options{})

	oldCA := host.Read(t, "/etc/kubernetes/pki/front-proxy-ca.crt")
	host.Must(t, "cd /etc/kubernetes/pki && mkdir old && mv apiserver* front-proxy-* old")
	host.Restart(t, "kube-apiserver")
	pasteFirstAdvice(t, host, "certbook run restore-ca --set 'cas=[front-proxy-ca]'")
	require.Equal(t, oldCA, host.Read(t, "/etc/kubernetes/pki/front-proxy-ca.crt"))

	host.Must(t, "cd /etc/kubernetes/pki && openssl req -config /dev/null -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 "+
		"-subj /CN=former -days 900 -addext basicConstraints=critical,CA:TRUE -keyout /dev/null >>ca.crt")
	bundle := host.Read(t, "/etc/kubernetes/pki/ca.crt")
	host.Restart(t, "kube-controller-manager")
	pasteFirstAdvice(t, host, "certbook run restore-ca --set 'cas=[ca]'")
	require.Equal(t, bundle, host.Read(t, "/etc/kubernetes/pki/ca.crt"), "both CAs are still trusted")
	require.NotContains(t, host.Log("kube-controller-manager"), "expected 1 certificate")
}
