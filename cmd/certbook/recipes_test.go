package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// recipe returns the YAML in docs/unattended.md that starts with these words.
func recipe(t *testing.T, start string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/unattended.md")
	require.NoError(t, err)
	_, block, found := strings.Cut(string(page), "```yaml\n"+start)
	require.True(t, found, start)
	block, _, _ = strings.Cut(block, "```")
	return start + block
}

// TestAnsibleRecipe runs the documented tasks: once something is due, once nothing, and once
// something needs attention.
func TestAnsibleRecipe(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "ansible-playbook")
	dir := t.TempDir()
	program, err := os.Executable()
	require.NoError(t, err)
	require.NoError(t, os.Symlink(program, filepath.Join(dir, "certbook"))) // by this name, it is certbook
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	write("hosts.yaml", "version: 1\nhosts: {m1: {connection: local, root: "+dir+"}}\n")
	write("make.yaml", "version: 1\nname: make\nplays:\n- {name: one, hosts: all, steps: [{id: make, action: run-command, with: {argv: [touch, made], creates: /made}}]}\n")
	write("sign.yaml", "version: 1\nname: sign\nplays:\n- {name: one, hosts: all, steps: [{id: sign, action: assert, with: {that: false, attention: true, message: sign it}}]}\n")
	play := func(playbook string) string {
		text := recipe(t, "- hosts: controller")
		text = strings.ReplaceAll(strings.Replace(text, "certbook run", "certbook run "+filepath.Join(dir, playbook), 1), "/etc/certbook/prod.yaml", filepath.Join(dir, "hosts.yaml"))
		write("recipe.yaml", text)
		cmd := exec.Command("ansible-playbook", "-i", "controller,", "-c", "local", filepath.Join(dir, "recipe.yaml"))
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "CERTBOOK_RUN_DIR="+filepath.Join(dir, "runs"), "ANSIBLE_GATHERING=explicit", "HOME="+dir, "LC_ALL=C.UTF-8")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return strings.Join(strings.Fields(string(out)), " ")
	}
	require.Contains(t, play("make.yaml"), "changed=1 ")
	require.FileExists(t, filepath.Join(dir, "made"))
	require.Contains(t, play("make.yaml"), "changed=0 ")
	require.Contains(t, play("sign.yaml"), "failed=0 ")
}

// TestOtherRecipes checks that the other documents are valid YAML, and that their commands exist.
func TestOtherRecipes(t *testing.T) {
	var jobs []struct {
		Sequence struct{ Commands []struct{ Script string } }
	}
	require.NoError(t, yaml.Unmarshal([]byte(recipe(t, "- name: Renew Kubernetes certificates")), &jobs))
	require.Contains(t, jobs[0].Sequence.Commands[0].Script, "certbook run --unattended")

	manifest, err := os.ReadFile("../../docs/kubernetes/certbook-cronjob.yaml")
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
	code, _, stderr := certbook(t, append(command[1:], "--help")...)
	require.Zero(t, code, stderr)
}

// TestCronJobFitsTheNode runs the commands at the top of the manifest for a node of Kubernetes 1.34
// that was upgraded, and looks whether the pod has the file with the CAs of RHEL.
func TestCronJobFitsTheNode(t *testing.T) {
	manifest, err := os.ReadFile("../../docs/kubernetes/certbook-cronjob.yaml")
	require.NoError(t, err)
	_, commands, _ := strings.Cut(string(manifest), "each upgrade:\n")
	commands, _, _ = strings.Cut(commands, "#\n")
	cmd := exec.Command("sh", "-c", `kubectl() { if [ "$1" = apply ]; then cat; else printf %s "$IMAGES"; fi; }`+strings.ReplaceAll("\n"+commands, "\n#", "\n"))
	cmd.Dir, cmd.Env = "../../docs/kubernetes", append(os.Environ(), "IMAGES=r.example/etcd:3.6.5-0 r.example/pause@sha256:27 r.example/pause:3.10.1 r.example/pause:3.9")
	applied, err := cmd.Output()
	require.NoError(t, err)
	require.Regexp(t, `\n +image: r.example/pause:3.10.1 `, string(applied))
	require.Contains(t, string(applied), "{kubernetes.io/hostname: m1}")

	// The links in /etc/ssl/certs lead to /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem.
	require.Contains(t, string(applied), "{name: rhel-authorities, mountPath: /etc/pki/ca-trust,")
	require.Contains(t, string(applied), "{name: rhel-authorities, hostPath: {path: /etc/pki/ca-trust, type: DirectoryOrCreate}}")
}
