//go:build e2e

package light_test

import (
	"bytes"
	"crypto/tls"
	"os"
	"path"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/actions/kube"
	"certbook/lab/binaries"
	"certbook/lab/kubeadm"
	"certbook/lab/light"
)

// slowestReload is a little more than the five minutes after which the clients of Kubernetes look at their files again.
const slowestReload = 5*time.Minute + 30*time.Second

// TestWhatIsReloaded measures which files the real components read again after they were replaced, and compares that with
// the table from which Certbook decides what to restart. Each flag gets a file of its own, so that the file's access time
// tells who has read it.
//
// A file that the table calls reloaded must be read again, or else a process would keep an old certificate. The opposite
// only costs a restart, so the test merely lists those files. TestVersions of the lab shows that a process also uses what
// it has read: there the old certificates expire.
//
// With 1.34.3 and 1.37.2, kube-controller-manager also rereads the certificate and key with which it signs, and
// kube-apiserver 1.37 its --kubelet-certificate-authority. Certbook still restarts them for these files.
func TestWhatIsReloaded(t *testing.T) {
	for kubernetes, etcd := range map[string]string{binaries.UsualKubernetes: binaries.UsualEtcd, "1.37.2": "3.7.4"} {
		t.Run(kubernetes, func(t *testing.T) {
			t.Parallel()
			var files []flagFile
			host := light.Start(t, light.Options{Kubernetes: kubernetes, Etcd: etcd, FewControllers: true, Prepare: func(tree kubeadm.Tree) {
				addOptionalFlags(t, tree)
				files = giveEachFlagItsOwnFile(t, tree)
			}})
			require.NotEmpty(t, files)

			isReadAgain := measureReloads(t, host, files)

			for _, file := range files {
				t.Logf("%-24s --%-34s in the table: %-5t measured: %t", file.component, file.Flag, file.Live, isReadAgain[file])
				if file.Live {
					assert.True(t, isReadAgain[file], "%s does not reload --%s, but Certbook would not restart it", file.component, file.Flag)
				}
			}
			isReadOnce := func(file flagFile) bool { return !isReadAgain[file] }
			require.True(t, slices.ContainsFunc(files, isReadOnce), "something else must have read the files")
		})
	}
}

// flagFile is a file that only one flag of one component names.
type flagFile struct {
	component string
	kube.Read
}

func manifestOf(component string) string {
	return path.Join(kube.DefaultManifestsDir, component+".yaml")
}

func readManifest(t *testing.T, tree kubeadm.Tree, component string) kube.Manifest {
	t.Helper()
	data, err := os.ReadFile(tree.Path(manifestOf(component)))
	require.NoError(t, err)
	pod, isThere := kube.ParsePods(kube.DefaultManifestsDir, []kube.File{{Path: manifestOf(component), Data: data}}).Component(component)
	require.True(t, isThere, component)
	return pod
}

func replaceInManifest(t *testing.T, tree kubeadm.Tree, component, before, after string) {
	t.Helper()
	data, err := os.ReadFile(tree.Path(manifestOf(component)))
	require.NoError(t, err)
	require.Contains(t, string(data), before)
	require.NoError(t, os.WriteFile(tree.Path(manifestOf(component)), bytes.Replace(data, []byte(before), []byte(after), 1), 0o600))
}

// addOptionalFlags adds flags that kubeadm does not set, but that sites often do.
func addOptionalFlags(t *testing.T, tree kubeadm.Tree) {
	t.Helper()
	const pki = "/etc/kubernetes/pki/"
	servingPair := []string{"--tls-cert-file=" + pki + "apiserver.crt", "--tls-private-key-file=" + pki + "apiserver.key"}
	for component, flags := range map[string][]string{
		kube.APIServer:         {"--kubelet-certificate-authority=" + pki + "ca.crt"},
		kube.ControllerManager: servingPair,
		kube.Scheduler:         servingPair,
	} {
		command := "    - " + component + "\n"
		for _, flag := range flags {
			replaceInManifest(t, tree, component, command, command+"    - "+flag+"\n")
		}
	}
}

func giveEachFlagItsOwnFile(t *testing.T, tree kubeadm.Tree) (files []flagFile) {
	t.Helper()
	for _, component := range []string{kube.Etcd, kube.APIServer, kube.ControllerManager, kube.Scheduler} {
		for _, read := range readManifest(t, tree, component).Reads() {
			own := flagFile{component, read}
			own.Path = read.Path + "." + component + "." + read.Flag
			data, err := os.ReadFile(tree.Path(read.Path))
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(tree.Path(own.Path), data, 0o600))
			replaceInManifest(t, tree, component, "--"+read.Flag+"="+read.Path, "--"+read.Flag+"="+own.Path)
			files = append(files, own)
		}
	}
	return files
}

// measureReloads replaces all files, keeps the components busy, and reports for each file whether it has been read since.
func measureReloads(t *testing.T, host *light.Host, files []flagFile) map[flagFile]bool {
	t.Helper()
	containers := host.Containers()
	for _, file := range files {
		replaceWithUnreadCopy(t, host, file.Path)
	}
	ticker := time.NewTicker(30 * time.Second)
	defer ticker.Stop()
	for end := time.Now().Add(slowestReload); time.Now().Before(end); <-ticker.C {
		openNewConnections(t, host)
	}
	require.Equal(t, containers, host.Containers(), "a process that starts reads all of its files")
	isReadAgain := map[flagFile]bool{}
	for _, file := range files {
		isReadAgain[file] = hasBeenRead(t, host, file.Path)
	}

	// The API server keeps its connections to etcd, so it needs its files for them only when etcd has been away.
	host.Restart(t, kube.Etcd)
	host.AwaitHealthy(t)
	isNew := func(id string) bool { return !slices.Contains(containers, id) }
	require.Len(t, slices.DeleteFunc(host.Containers(), isNew), len(containers)-1, "only etcd may have restarted")
	for _, file := range files {
		if file.component == kube.APIServer {
			isReadAgain[file] = hasBeenRead(t, host, file.Path)
		}
	}
	return isReadAgain
}

// openNewConnections gives the servers a handshake, and lets the API server dial the kubelet. The answers do not matter.
func openNewConnections(t *testing.T, host *light.Host) {
	t.Helper()
	for _, component := range []string{kube.Etcd, kube.APIServer, kube.ControllerManager, kube.Scheduler} {
		for _, endpoint := range readManifest(t, host.Tree, component).Serves() {
			conn, err := host.Dial(t.Context(), "tcp", endpoint.Address)
			require.NoError(t, err)
			// etcd refuses a client without a certificate, but has shown its own by then.
			_ = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(t.Context()) // #nosec G402
			require.NoError(t, conn.Close())
		}
	}
	host.Run(t, "kubectl --kubeconfig /etc/kubernetes/admin.conf get --raw /api/v1/nodes/"+host.Node+"/proxy/healthz")
}

// neverRead is the access time of a file that nobody has read. It is older than the file's content, so Linux updates it
// at the first read, unless the file system is mounted with noatime.
var neverRead = time.Unix(1_000_000_000, 0)

// replaceWithUnreadCopy replaces a file by a rename, as Certbook does.
func replaceWithUnreadCopy(t *testing.T, host *light.Host, file string) {
	t.Helper()
	draft := file + ".draft"
	host.Write(t, draft, host.Read(t, file))
	require.NoError(t, os.Chtimes(host.Path(draft), neverRead, time.Now()))
	require.NoError(t, os.Rename(host.Path(draft), host.Path(file)))
}

func hasBeenRead(t *testing.T, host *light.Host, file string) bool {
	t.Helper()
	var stat syscall.Stat_t
	require.NoError(t, syscall.Stat(host.Path(file), &stat))
	return stat.Atim.Sec != neverRead.Unix()
}
