package sandbox

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"certbook/actions/kube"
)

// etcdPeersFile has the URLs of the other members, one in each line. A real member has them in its database.
const etcdPeersFile = "run/demo/etcd-peers"

// writeEtcdPeers tells each master's member of etcd about the others.
func writeEtcdPeers(masters []*master) error {
	for _, m := range masters {
		var urls []byte
		for _, other := range masters {
			if other != m {
				urls = fmt.Appendf(urls, "https://127.0.0.1:%d\n", other.ports.peer)
			}
		}
		if err := write(m.root, etcdPeersFile, urls, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// etcdMember answers requests for health and metrics by connecting to its peers.
type etcdMember struct {
	peers  []string // URLs
	client etcdClient
}

// etcdServers returns the ports for clients, peers and metrics. etcd reads its CAs only at startup.
func etcdServers(root string, m kube.Manifest) []server {
	file := func(flag string) string { return below(root, m.Args.Value(flag)) }
	address := func(flag string) string {
		_, a, _ := strings.Cut(m.Args.Value(flag), "://")
		return a
	}
	peers, _ := os.ReadFile(filepath.Join(root, etcdPeersFile)) // Without that file it is the only member.
	member := etcdMember{
		peers:  strings.Fields(string(peers)),
		client: newEtcdClient(file("peer-trusted-ca-file"), file("peer-cert-file"), file("peer-key-file")),
	}
	handler := http.NewServeMux()
	handler.HandleFunc("/health", member.serveHealth)
	handler.HandleFunc("/metrics", member.serveMetrics)
	handler.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ok") })
	clientCAs, _ := readCAs(file("trusted-ca-file")) // Without CAs it accepts no client.
	return []server{
		{
			address: address("listen-client-urls"), handler: handler,
			certificate: fromFiles(file("cert-file"), file("key-file")),
			clientAuth:  tls.RequireAndVerifyClientCert, clientCAs: clientCAs,
		},
		{
			address: address("listen-peer-urls"), handler: handler,
			certificate: fromFiles(file("peer-cert-file"), file("peer-key-file")),
			clientAuth:  tls.RequireAndVerifyClientCert, clientCAs: member.client.trusted,
		},
		{address: address("listen-metrics-urls"), handler: handler},
	}
}

// peersForQuorum returns how many other members this one needs for a majority.
func (e etcdMember) peersForQuorum() int { return (len(e.peers) + 1) / 2 }

// connect connects to one peer after the other, until enough have accepted this member. It returns
// their number, and the error of the last one that has not.
func (e etcdMember) connect(ctx context.Context, enough int) (connected int, refused error) {
	for _, peer := range e.peers {
		if connected == enough {
			break
		}
		if err := e.client.get(ctx, peer+"/raft/probing"); err != nil {
			refused = fmt.Errorf("peer %s: %w", peer, err)
		} else {
			connected++
		}
	}
	return connected, refused
}

func (e etcdMember) serveHealth(w http.ResponseWriter, r *http.Request) {
	connected, refused := e.connect(r.Context(), e.peersForQuorum())
	if connected >= e.peersForQuorum() {
		fmt.Fprint(w, `{"health":"true","reason":""}`)
		return
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	answer := map[string]string{"health": "false", "reason": fmt.Sprintf("RAFT NO LEADER: %v", refused)}
	_ = json.NewEncoder(w).Encode(answer) // It only fails if the client has gone.
}

func (e etcdMember) serveMetrics(w http.ResponseWriter, r *http.Request) {
	connected, _ := e.connect(r.Context(), len(e.peers))
	hasLeader := 0
	if connected >= e.peersForQuorum() {
		hasLeader = 1
	}
	fmt.Fprintf(w, "etcd_server_has_leader %d\n", hasLeader)
	for member := range len(e.peers) + 1 {
		fmt.Fprintf(w, "etcd_network_known_peers{Local=\"1\",Remote=\"%d\"} 1\n", member+1)
	}
	for peer := range connected {
		fmt.Fprintf(w, "etcd_network_active_peers{Local=\"1\",Remote=\"%d\"} 1\n", peer+2)
	}
}
