package connections

import (
	"cmp"
	"context"
	"crypto/x509"
	"net/http"
	"path"
	"slices"
	"strings"

	"certbook/actions/internal/model/catalog"
	"certbook/actions/internal/model/connection"
	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/engine"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// This file tries the tokens that pods and network plug-ins hold on a host.

const defaultKubeletDir = "/var/lib/kubelet"

// Kubernetes gives a pod the token for the API in a volume with one of these names. A volume that the pod's author has
// named may have a token for another audience or another cluster, so it is left alone.
const (
	projectedVolumes = "kubernetes.io~projected/kube-api-access-?????"
	secretVolumes    = "kubernetes.io~secret/*-token-?????" // #nosec G101 -- It is a pattern for directories.
)

// readHolders reads the copy of the CA beside each token of a pod, and the kubeconfigs of network plug-ins without their tokens.
func readHolders(ctx context.Context, p engine.Probe, kubeletDir string) ([]engine.File, error) {
	volumes := kubeletDir + "/pods/*/volumes/"
	return p.ReadFiles(ctx, volumes+projectedVolumes+"/ca.crt", volumes+secretVolumes+"/ca.crt",
		"/etc/cni/net.d/*kubeconfig", "/etc/cni/net.d/*/*kubeconfig")
}

// Expected makes the first request of [Trials.Try] on a usual node. The Probe only notes it, and sends it right after the login.
func Expected(ctx context.Context, p engine.Probe) { _, _ = readHolders(ctx, p, defaultKubeletDir) }

// holder is a pod or a network plug-in with a token.
type holder struct {
	kind  connection.Kind
	file  string            // It has the token.
	trust connection.Answer // It says whether the holder's copy of the CA is good for this cluster.

	uid, volume string // Only a pod has these.
}

// embeddedToken matches a kubeconfig that has a token, and not only the name of a file with one.
var embeddedToken = lazy.Regexp(`\btoken"?:`)

// holderOf describes a file of readHolders. isForCluster is false if it has no token that is meant for this cluster.
// A kubeconfig or a Secret may be from another cluster, so its CA has to show that. The kubelet only projects tokens of its own.
func (h host) holderOf(f engine.File) (found holder, isForCluster bool) {
	if path.Base(f.Path) != "ca.crt" {
		config, _ := kubeconfig.ParseKubeconfig(f.Data) // A damaged one has no CA.
		cluster, _, _ := config.Current()
		found = holder{kind: connection.NetworkPlugin, file: f.Path, trust: h.judgeCopyOfCA(cluster.CAData)}
		return found, len(config.Users) == 1 && embeddedToken().Match(f.Data) && found.trust != connection.UnknownAuthority
	}
	dir := path.Dir(f.Path)
	parts := strings.Split(dir, "/") // They end with UID, volumes, the type and the name of the volume.
	found = holder{kind: connection.Pod, file: dir + "/token", trust: h.judgeCopyOfCA(f.Data), uid: parts[len(parts)-4], volume: path.Base(dir)}
	if isSecret := parts[len(parts)-2] == path.Dir(secretVolumes); isSecret {
		found.kind = connection.PodWithSecret
		return found, found.trust != connection.UnknownAuthority
	}
	return found, f.Err == ""
}

// judgeCopyOfCA says what a client with some CAs makes of a server that has its certificate from the host's CA.
func (h host) judgeCopyOfCA(pem []byte) connection.Answer {
	own := kube.Find(h.found, catalog.ClusterCA).Chain
	copies, _ := certificate.ParseChain(pem) // A damaged copy verifies nothing.
	answer := connection.UnknownAuthority
	for _, c := range copies {
		isAnchor := func(ca *x509.Certificate) bool {
			return certificate.HasKeyOf(c.RawSubjectPublicKeyInfo, ca) || ca.CheckSignatureFrom(c) == nil
		}
		switch {
		case !slices.ContainsFunc(own, isAnchor):
		case h.now.After(c.NotAfter):
			answer = connection.Expired
		default:
			return connection.Accepted
		}
	}
	return answer
}

// tryTokens finds the tokens on the host that are meant for this cluster, and shows them to the API server.
func (h host) tryTokens(ctx context.Context) []connection.Attempt {
	kubeletDir := path.Clean(cmp.Or(h.layout.Kubelet.Args.Value("root-dir"), defaultKubeletDir))
	files, err := readHolders(ctx, h.probe, kubeletDir)
	if err != nil {
		return h.untriedTokens(err.Error())
	}
	var holders []holder
	var untried []connection.Attempt
	for _, f := range files {
		if found, isForCluster := h.holderOf(f); isForCluster {
			holders = append(holders, found)
		} else if found.kind == connection.NetworkPlugin {
			reply := connection.Untried(display.Message("it lacks a token, or the CA of this cluster"))
			untried = append(untried, connection.Attempt{Kind: found.kind, Name: found.file, Reply: reply})
		}
	}
	return append(h.showTokens(ctx, holders), untried...)
}

// showTokens returns the attempts that were refused, or one that says why none was made.
func (h host) showTokens(ctx context.Context, holders []holder) []connection.Attempt {
	if len(holders) == 0 {
		return nil
	}
	args := []string{seconds, h.apiAddress(), h.probe.Path(kube.Find(h.found, catalog.ClusterCA).Path)}
	for _, found := range holders {
		args = append(args, h.probe.Path(found.file))
	}
	responses := h.exchange(ctx, engine.Script("try the tokens of pods", tokensScript, args...), 1+len(holders))
	// The script first asks whether the server is ready. One that is not may be unable to look up service accounts.
	if ready := responses[0]; ready.status >= http.StatusInternalServerError {
		return h.untriedTokens(display.Message("the API server is not ready"))
	}
	var refused []holder
	for i, r := range responses[1:] {
		switch {
		case r.status == 0:
			return append(h.describeRefused(ctx, refused), h.untriedTokens(r.Reason)...)
		case holders[i].trust != connection.Accepted, r.status == http.StatusUnauthorized:
			refused = append(refused, holders[i])
		}
	}
	return h.describeRefused(ctx, refused)
}

func (h host) untriedTokens(reason string) []connection.Attempt {
	return []connection.Attempt{{Kind: connection.Pod, Name: h.layout.Node.Name, Reply: connection.Untried(reason)}}
}

// describeRefused finds the names of the pods among some holders. It leaves out those that have ended, whose files may
// still be there.
func (h host) describeRefused(ctx context.Context, refused []holder) (attempts []connection.Attempt) {
	if len(refused) == 0 {
		return nil
	}
	running, err := h.runningPods(ctx)
	if err != nil {
		return h.untriedTokens(err.Error())
	}
	for _, r := range refused {
		attempt := connection.Attempt{Kind: r.kind, Name: r.file, Fix: connection.Fix{Node: trust.Clip(h.layout.Node.Name)}}
		attempt.Answer = connection.Unauthorized
		if r.trust != connection.Accepted { // Such a client does not get as far as sending its token.
			attempt.Answer = r.trust
		}
		owner, isRunning := r.podAmong(running)
		switch {
		case r.kind == connection.NetworkPlugin:
			attempt.Fix.Namespace, attempt.Fix.Object = owner.namespace, owner.name
		case !isRunning:
			continue
		case r.kind == connection.PodWithSecret:
			attempt.Fix.Namespace, attempt.Fix.Object, attempt.Fix.Pod = owner.namespace, r.volume, owner.name
			fallthrough
		default:
			attempt.Name = owner.namespace + "/" + owner.name
		}
		attempts = append(attempts, attempt)
	}
	return attempts
}

// pod is a pod that has a process on the host.
type pod struct{ namespace, name, uid string }

// podAmong returns the pod that has the token, or that has written the kubeconfig of a network plug-in.
func (r holder) podAmong(running []pod) (pod, bool) {
	prefixes := pluginPods[path.Base(r.file)]
	i := slices.IndexFunc(running, func(p pod) bool {
		return p.uid == r.uid || slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(p.name, prefix) })
	})
	if i < 0 {
		return pod{}, false
	}
	return running[i], true
}

// pluginPods says how the names of the pods begin that write the kubeconfigs of common network plug-ins.
var pluginPods = map[string][]string{
	"calico-kubeconfig": {"calico-node-", "canal-"},
	"multus.kubeconfig": {"kube-multus-ds-"},
}

func (h host) runningPods(ctx context.Context) (pods []pod, err error) {
	out, err := h.probe.Query(ctx, engine.Script("list the pods that run", runningPodsScript, h.probe.Path("/var/log/pods"), h.probe.Path("/proc")))
	for entry := range strings.SplitSeq(string(out.Stdout), "\x00") {
		if parts := strings.Split(entry, "_"); len(parts) == 3 {
			pods = append(pods, pod{namespace: parts[0], name: parts[1], uid: parts[2]})
		}
	}
	return pods, err
}
