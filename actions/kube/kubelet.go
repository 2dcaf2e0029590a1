package kube

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube/input"
	"certbook/actions/kube/kubeconfig"
	"certbook/schema/display"
)

// Kubelet is the configuration of a host's kubelet.
type Kubelet struct {
	Args               Args   // from unit files, environment files and kubeadm-flags.env; the last one wins
	Config             string // path of its configuration file
	Kubeconfig         string // path of kubelet.conf
	PKI                string // directory of its own certificates
	Embedded           bool   // whether kubelet.conf embeds its client certificate or refers to another one than ClientPEM, so it is not rotated
	ClientFile         string // the file that it refers to in that case
	ClientPEM          string // link to the newest client certificate that the kubelet rotates
	RotationOff        bool   // whether rotation of its client certificate is disabled
	ServerTLSBootstrap bool   // whether it requests its serving certificate from the cluster, which somebody must approve
	ServingCert        string // tlsCertFile: a configured serving certificate; "" if the kubelet generates its own
	Address            string // host:port of its API, for connections from the same host
	HealthURL          string // URL of its health endpoint; "" if disabled
	SwapAllowed        bool   // whether it starts with swap enabled
	ManifestsDir       string // from its configuration files, or ""
	Endpoint           string // containerRuntimeEndpoint in its configuration files, or ""
}

const nodePrefix = "system:node:"

// kubelet reads the kubelet's configuration.
func (l Layout) kubelet() Kubelet {
	k := Kubelet{
		Config:     "/var/lib/kubelet/config.yaml",
		Kubeconfig: ConfigDir + "/kubelet.conf",
		PKI:        DefaultKubeletPKI,
	}
	k.Args = l.kubeletArgs()
	for flag, field := range map[string]*string{"config": &k.Config, "kubeconfig": &k.Kubeconfig, "cert-dir": &k.PKI} {
		if v := k.Args.Value(flag); path.IsAbs(v) {
			*field = path.Clean(v)
		}
	}
	port, address, healthPort, healthAddress := "10250", "", "10248", "127.0.0.1"
	forbidden := true // swap, by default
	for _, file := range append([]string{k.Config, "/var/lib/kubelet/instance-config.yaml"}, l.dropIns(k)...) {
		if root, err := input.ParseRecent(l.data(file)); err == nil {
			port, address = cmp.Or(input.Text(root, "port"), port), cmp.Or(input.Text(root, "address"), address)
			healthPort, healthAddress = cmp.Or(input.Text(root, "healthzPort"), healthPort), cmp.Or(input.Text(root, "healthzBindAddress"), healthAddress)
			if e := input.Text(root, "containerRuntimeEndpoint"); e != "" {
				k.Endpoint = e
			}
			k.ServingCert = cmp.Or(input.Text(root, "tlsCertFile"), k.ServingCert)
			k.ManifestsDir = cmp.Or(input.Text(root, "staticPodPath"), k.ManifestsDir)
			for field, is := range map[string]*bool{"serverTLSBootstrap": &k.ServerTLSBootstrap, "failSwapOn": &forbidden} {
				if v := input.Text(root, field); v != "" {
					*is = v == "true"
				}
			}
		}
	}
	if k.ServingCert = cmp.Or(k.Args.Value("tls-cert-file"), k.ServingCert); k.ServingCert != "" {
		k.ServingCert = path.Clean(k.ServingCert)
	}
	for flag, is := range map[string]*bool{"rotate-server-certificates": &k.ServerTLSBootstrap, "fail-swap-on": &forbidden} {
		if v, ok := k.Args.Get(flag); ok {
			*is = v != "false"
		}
	}
	k.SwapAllowed = !forbidden
	k.Address = net.JoinHostPort(reachable(cmp.Or(k.Args.Value("address"), address)), cmp.Or(k.Args.Value("port"), port))
	if healthPort = cmp.Or(k.Args.Value("healthz-port"), healthPort); healthPort != "0" {
		k.HealthURL = "http://" + net.JoinHostPort(reachable(cmp.Or(k.Args.Value("healthz-bind-address"), healthAddress)), healthPort) + "/healthz"
	}
	k.RotationOff = l.rotationOff(k)
	l.clientCertificate(&k)
	return k
}

// kubeletArgs returns the kubelet's flags in the order in which systemd applies them: unit,
// drop-ins, kubeadm's file, the administrator's.
func (l Layout) kubeletArgs() Args {
	var units, env, extra Args
	for _, f := range l.files {
		switch {
		case strings.Contains(f.Path, "/systemd/system/kubelet.service"):
			units = append(units, environmentArgs(f.Data)...)
		case f.Path == kubeadmFlags:
			env = append(env, environmentArgs(f.Data)...)
		case slices.Contains(siteFlags, f.Path):
			extra = append(extra, environmentArgs(f.Data)...)
		}
	}
	return slices.Concat(units, env, extra)
}

// clientCertificate finds out from the kubelet's kubeconfig where its client certificate is.
func (l Layout) clientCertificate(k *Kubelet) {
	k.ClientPEM = path.Join(k.PKI, currentPEM)
	conf, err := l.configs.Parse(l.data(k.Kubeconfig))
	if err != nil {
		return
	}
	_, user, err := conf.Current()
	if err != nil {
		return
	}
	file := kubeconfig.Absolute(user.CertFile, k.Kubeconfig)
	switch {
	case len(user.CertData) > 0:
		k.Embedded = true
	case user.CertFile == "":
	case path.Base(file) == currentPEM:
		k.ClientPEM = file
	default:
		k.Embedded, k.ClientFile = true, file
	}
}

// DropInPattern returns the pattern of the drop-in files for the kubelet's configuration, or
// "".
func (k Kubelet) DropInPattern() string {
	dir := k.Args.Value("config-dir")
	if !path.IsAbs(dir) {
		return ""
	}
	return path.Join(dir, "*.conf")
}

// dropIns returns these files in the order in which the kubelet reads them; the last one
// wins.
func (l Layout) dropIns(k Kubelet) []string {
	var files []string
	for _, f := range l.files {
		if pattern := k.DropInPattern(); pattern != "" && covered(f.Path, []string{pattern}) {
			files = append(files, f.Path)
		}
	}
	slices.Sort(files)
	return files
}

// currentPEM is the link that the kubelet updates when it rotates its client certificate.
const currentPEM = "kubelet-client-current.pem"

// rotationOff reports whether the kubelet's configuration disables rotation, if it is in a
// single file. Rotation is disabled by default; kubeadm enables it.
func (l Layout) rotationOff(k Kubelet) bool {
	root, err := input.ParseRecent(l.data(k.Config))
	_, more := k.Args.Get("config-dir")
	flag, set := k.Args.Get("rotate-certificates")
	return err == nil && input.Text(root, "kind") == "KubeletConfiguration" && !more &&
		input.Text(root, "rotateCertificates") != "true" && (!set || flag == "false")
}

// IgnoresKubeletConf reports whether the kubelet uses a valid certificate that it rotates, and not
// the one in kubelet.conf, which only matters at its next start.
func (l Layout) IgnoresKubeletConf(found []Found, now time.Time) bool {
	return !l.Kubelet.RotationOff && slices.ContainsFunc(found, func(f Found) bool {
		return f.Name == "kubelet-client" && slices.Contains([]State{OK, Due}, f.State(now, 0))
	})
}

// NotRotated says why the client certificate in kubelet.conf is not rotated.
func (k Kubelet) NotRotated() string {
	if k.ClientFile != "" {
		return "refers to the client certificate " + input.Clip(k.ClientFile) + ", which nothing rotates"
	}
	return "embeds its client certificate, which nothing rotates"
}

// RotationProblem says why the kubelet cannot rotate its client certificate, with a fix. Both are
// "" if it can.
func (l Layout) RotationProblem() (what, cure string) {
	k := l.Kubelet
	f, ok := l.File(k.ClientPEM)
	switch {
	case k.RotationOff && l.Exists(k.Kubeconfig): // without it, there is no client certificate, as on hosts of an external etcd
		return display.Message("%s disables rotation of the kubelet's client certificate, and nothing else renews it", k.Config),
			display.Message("set rotateCertificates: true there and in the ConfigMap kube-system/kubelet-config, then 'systemctl restart kubelet'")
	case ok && f.Err == "" && (f.Target == "" || path.Base(f.Target) == currentPEM):
		return display.Message("%s is a regular file instead of a symbolic link, so the kubelet cannot rotate its client certificate", k.ClientPEM),
			fmt.Sprintf("cd %s && mv %s kubelet-client-first.pem && ln -s \"$PWD/kubelet-client-first.pem\" %[2]s", path.Dir(k.ClientPEM), currentPEM)
	}
	return "", ""
}

// node returns the node's name. A certificate may be that of another node, so what the kubelet goes by comes first.
func (l Layout) node() Node {
	node := l.certifiedNode()
	if certain := l.certainNodeName(); certain.Name != "" && certain.Name != node.Name {
		return certain
	}
	return node
}

// certifiedNode returns the name that the host's certificates give to its node.
func (l Layout) certifiedNode() Node {
	if conf, err := l.configs.Parse(l.data(l.Kubelet.Kubeconfig)); err == nil {
		if _, user, err := conf.Current(); err == nil {
			rotated, _ := l.nodeName(l.data(l.Kubelet.ClientPEM))
			if name, ok := l.nodeName(user.CertData); ok && (rotated == "" || rotated != l.configuredName()) {
				return Node{Name: name, From: l.Kubelet.Kubeconfig}
			}
		}
	}
	for _, file := range []string{l.Kubelet.ClientPEM, l.Kubelet.ClientFile} {
		if name, ok := l.nodeName(l.data(file)); ok {
			return Node{Name: name, From: file}
		}
	}
	server := l.pki("etcd/server.crt")
	if chain, err := l.Chain(server); err == nil && chain[0].Subject.CommonName != "" {
		return Node{Name: chain[0].Subject.CommonName, From: server}
	}
	if name := l.Kubelet.Args.Value("hostname-override"); name != "" {
		return Node{Name: strings.ToLower(name), From: "--hostname-override"}
	}
	return Node{}
}

// configuredName returns the name that the kubelet uses for its node: the configured one, or
// else the hostname. It is only used to choose between certificates, because kubelet.conf may
// have been regenerated with a wrong name.
func (l Layout) configuredName() string {
	return strings.ToLower(cmp.Or(l.Kubelet.Args.Value("hostname-override"), strings.TrimSpace(string(l.data(storedHostname)))))
}

func (l Layout) nodeName(pem []byte) (string, bool) {
	chain, err := l.chains.ParseChain(pem)
	if err != nil {
		return "", false
	}
	name, ok := strings.CutPrefix(chain[0].Subject.CommonName, nodePrefix)
	return name, ok && name != ""
}

// selfMade matches the common name that client-go uses for a certificate that a server such
// as the kubelet generates for itself: host and Unix time.
var selfMade = regexp.MustCompile(`^.+@[0-9]+$`)

// SelfMade reports whether a server generated its certificate itself.
func SelfMade(c *x509.Certificate) bool {
	return selfMade.MatchString(c.Subject.CommonName) && selfMade.MatchString(c.Issuer.CommonName)
}

// OwnPair returns the serving certificate that the kubelet generates for itself, and whether
// it does. It generates one, valid for a year, only if it starts without one. It returns
// false if somebody has replaced the certificate, or if it is not used.
func OwnPair(found []Found) (Found, bool) {
	i := slices.IndexFunc(found, func(f Found) bool { return f.Name == "kubelet-server" })
	if i < 0 || found[i].CA != "" || found[i].Target != "" && path.Base(found[i].Target) != path.Base(found[i].Path) || found[i].Unused {
		return Found{}, false
	}
	leaf := found[i].Leaf()
	return found[i], leaf == nil || SelfMade(leaf)
}
