package pages_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// recipe returns the YAML in docs/reference/schedulers.md that starts with these words.
func recipe(t *testing.T, start string) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/reference/schedulers.md")
	require.NoError(t, err)
	_, block, found := strings.Cut(string(page), "```yaml\n"+start)
	require.True(t, found, start)
	block, _, _ = strings.Cut(block, "```")
	return start + block
}

// TestOtherRecipes checks that the other documents are valid YAML, and that their commands exist.
func TestOtherRecipes(t *testing.T) {
	var jobs []struct {
		Sequence struct{ Commands []struct{ Script string } }
	}
	require.NoError(t, yaml.Unmarshal([]byte(recipe(t, "- name: Renew Kubernetes certificates")), &jobs))
	require.Contains(t, jobs[0].Sequence.Commands[0].Script, "certbook run --unattended")

	manifest, err := os.ReadFile("../../../docs/kubernetes/certbook-cronjob.yaml")
	require.NoError(t, err)
	var cron struct {
		Spec struct {
			JobTemplate struct {
				Spec struct {
					Template struct {
						Spec struct{ Containers []struct{ Command []string } }
					}
				}
			} `yaml:"jobTemplate"`
		}
	}
	require.NoError(t, yaml.Unmarshal(manifest, &cron))
	command := cron.Spec.JobTemplate.Spec.Template.Spec.Containers[0].Command
	code, _, stderr := clitest.Certbook(t, append(command[1:], "--help")...)
	require.Zero(t, code, stderr)
}

// TestCronJobFitsTheNode runs the commands at the top of the manifest for a node of Kubernetes 1.34
// that was upgraded, and looks whether the pod has the file with the CAs of RHEL.
func TestCronJobFitsTheNode(t *testing.T) {
	manifest, err := os.ReadFile("../../../docs/kubernetes/certbook-cronjob.yaml")
	require.NoError(t, err)
	_, commands, _ := strings.Cut(string(manifest), "each upgrade:\n")
	commands, _, _ = strings.Cut(commands, "#\n")
	cmd := exec.Command("sh", "-c", `kubectl() { if [ "$1" = apply ]; then cat; else printf %s "$IMAGES"; fi; }`+strings.ReplaceAll("\n"+commands, "\n#", "\n"))
	cmd.Dir, cmd.Env = "../../../docs/kubernetes", append(os.Environ(), "IMAGES=r.example/etcd:3.6.5-0 r.example/pause@sha256:27 r.example/pause:3.10.1 r.example/pause:3.9")
	applied, err := cmd.Output()
	require.NoError(t, err)
	require.Regexp(t, `\n +image: r.example/pause:3.10.1 `, string(applied))
	require.Contains(t, string(applied), "{kubernetes.io/hostname: m1}")

	// The links in /etc/ssl/certs lead to /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem.
	require.Contains(t, string(applied), "{name: rhel-authorities, mountPath: /etc/pki/ca-trust,")
	require.Contains(t, string(applied), "{name: rhel-authorities, hostPath: {path: /etc/pki/ca-trust, type: DirectoryOrCreate}}")
}

// gitHubWorkflow returns the workflow to which that page links.
func gitHubWorkflow(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/github/certbook.yaml")
	require.NoError(t, err)
	return string(text)
}
