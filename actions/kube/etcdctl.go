package kube

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"certbook/actions/kube/input"
	"certbook/schema/display"

	"certbook/schema/lazy"
)

// EtcdMember is a member of etcd, as listed by the cluster.
type EtcdMember struct {
	ID      string // hexadecimal, as etcdctl prints it
	Name    string // "" if it was added but never started
	URLs    []string
	Learner bool // cannot vote yet
	Healthy bool // answered a read that needs a quorum
	Problem string
}

// String returns the member's name and URL for messages.
func (m EtcdMember) String() string {
	switch {
	case m.Name == "":
		return m.ID + ", which was added but never started,"
	case len(m.URLs) == 0:
		return m.Name
	}
	return m.Name + " (" + m.URLs[0] + ")"
}

// EtcdctlArgv returns the etcdctl command for the container of a member, or the host of a unit. The command uses
// the member's own certificate, which kubeadm also issues for clients. Before 3.4, etcdctl uses
// version 2 of the API unless a variable is set; images of those releases have env.
func (m Manifest) EtcdctlArgv(endpoint string, words ...string) []string {
	argv := []string{"etcdctl", "--dial-timeout=3s", "--command-timeout=5s", "--write-out=json"}
	for _, f := range []struct{ option, flag string }{{"cacert", "trusted-ca-file"}, {"cert", "cert-file"}, {"key", "key-file"}} {
		if v := m.Args.Value(f.flag); v != "" {
			argv = append(argv, "--"+f.option+"="+v)
		}
	}
	argv = append(argv, "--endpoints="+endpoint)
	argv = append(argv, words...)

	// etcdctl refuses a flag whose variable is set too. A shell may have read the environment of a unit.
	if m.Unit != "" {
		return append([]string{"env", "-i", "PATH=" + path.Dir(path.Join("/", m.program)) + ":/usr/local/bin:/usr/bin", "ETCDCTL_API=3"}, argv...)
	}
	argv = slices.DeleteFunc(argv, m.setsEtcdctlFlag)
	if v, err := m.Version(); err == nil && v.Compare(etcdctlV3) < 0 {
		return append([]string{"env", "ETCDCTL_API=3"}, argv...)
	}
	return argv
}

// setsEtcdctlFlag reports whether a word is a flag whose variable the container has, such as ETCDCTL_CERT for --cert.
func (m Manifest) setsEtcdctlFlag(word string) bool {
	flag, isFlag := strings.CutPrefix(word, "--")
	name, _, _ := strings.Cut(flag, "=")
	_, isSet := m.variables["ETCDCTL_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))]
	return isFlag && isSet
}

// ClientURL returns the member's client URL for connections from the same host, or "".
func (m Manifest) ClientURL() string {
	for _, raw := range m.Args.List("listen-client-urls") {
		if u := clientURL(raw); u != nil {
			u.Host = reachableAddress(u)
			return u.String()
		}
	}
	return ""
}

// maxMembers is the maximum number of members in a list.
const maxMembers = 64

// ParseMembers parses the output of etcdctl member list.
func ParseMembers(data []byte) ([]EtcdMember, error) {
	var list struct {
		Members []struct {
			ID         uint64   `json:"ID"`
			Name       string   `json:"name"`
			ClientURLs []string `json:"clientURLs"`
			IsLearner  bool     `json:"isLearner"`
		} `json:"members"`
	}
	if err := decodeFirstJSON("etcdctl member list", data, &list); err != nil {
		return nil, err
	}
	if len(list.Members) == 0 || len(list.Members) > maxMembers {
		return nil, fmt.Errorf("etcdctl member list: %d members, want 1 to %d", len(list.Members), maxMembers)
	}
	var out []EtcdMember
	for _, m := range list.Members {
		one := EtcdMember{ID: strconv.FormatUint(m.ID, 16), Name: input.Clip(display.Line(m.Name)), Learner: m.IsLearner}
		for _, raw := range m.ClientURLs {
			if u := clientURL(raw); u != nil {
				one.URLs = append(one.URLs, u.String())
			}
		}
		out = append(out, one)
	}
	return out, nil
}

// healthyLine matches the output of etcdctl before 3.4 for a healthy endpoint, in any
// format. That etcdctl prints the others to standard error.
var healthyLine = lazy.Regexp(`(?m)^(http\S+) is healthy: `)

// ParseEndpointHealth sets the health of members from the output of etcdctl endpoint health.
// A member is healthy if one of its URLs is.
func ParseEndpointHealth(data []byte, members []EtcdMember) error {
	if lines := healthyLine().FindAllSubmatch(data[:min(len(data), input.MaxFile)], maxMembers); len(lines) > 0 {
		for _, line := range lines {
			hasURL := func(m EtcdMember) bool { return slices.Contains(m.URLs, string(line[1])) }
			if i := slices.IndexFunc(members, hasURL); i >= 0 {
				members[i].Healthy = true
			}
		}
		return nil
	}
	var answers []struct {
		Endpoint string `json:"endpoint"`
		Health   bool   `json:"health"`
		Error    string `json:"error"`
	}
	if err := decodeFirstJSON("etcdctl endpoint health", data, &answers); err != nil {
		return err
	}
	for i := range members {
		member := &members[i]
		for _, answer := range answers {
			switch {
			case !slices.Contains(member.URLs, answer.Endpoint):
			case answer.Health:
				member.Healthy = true
			default:
				member.Problem = input.Clip(display.Line(answer.Error))
			}
		}
	}
	return nil
}

// QuorumOf returns the quorum from the view of the member called name. Healthy members count
// as connected. There must be a leader, because etcd returned a list.
func QuorumOf(members []EtcdMember, name string) Quorum {
	q := Quorum{HasLeader: true}
	for _, m := range members {
		if m.Learner {
			continue
		}
		q.Members++
		if m.Healthy && m.Name != name {
			q.Connected++
		}
	}
	return q
}

// EtcdPodsPath is the API path of etcd's static pods.
const EtcdPodsPath = "/api/v1/namespaces/kube-system/pods?labelSelector=component%3Detcd"

// NonMembers returns the nodes that run etcd as a static pod but are not members. pods is the
// response for EtcdPodsPath. kubeadm names members after their nodes.
func NonMembers(pods []byte, members []EtcdMember) []string {
	list, err := parseObjects(pods)
	if err != nil {
		return nil
	}
	var nodes []string
	for _, pod := range list {
		node := pod.nodeName()
		if !pod.isStaticPod() || node == "" {
			continue
		}
		// A member that has never started has no name yet, so it may be that of any node.
		mayBeMember := slices.ContainsFunc(members, func(m EtcdMember) bool { return m.Name == node || m.Name == "" })
		if !mayBeMember && len(nodes) < maxMembers {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// decodeFirstJSON decodes the JSON document at the start of data. crictl may append text from standard
// error.
func decodeFirstJSON(what string, data []byte, into any) error {
	if len(data) > input.MaxFile {
		return fmt.Errorf("%s: too large: %d bytes", what, len(data))
	}
	if err := json.NewDecoder(bytes.NewReader(data)).Decode(into); err != nil {
		return fmt.Errorf("%s: not the expected JSON: %v", what, err)
	}
	return nil
}

// clientURL parses a URL. The result is nil if etcdctl cannot take the URL in its list of endpoints, which commas separate.
func clientURL(raw string) *url.URL {
	u := parseListenURL(raw)
	if u == nil || u.Hostname() == "" || strings.Contains(u.Host, ",") {
		return nil
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host}
}
