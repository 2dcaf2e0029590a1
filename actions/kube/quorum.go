package kube

import (
	"bufio"
	"bytes"
	"slices"
	"strconv"
	"strings"

	"certbook/actions/kube/input"
	"certbook/schema/lazy"
)

// Quorum is the state of an etcd cluster according to the metrics of one member.
type Quorum struct {
	Members   int  // members of the cluster, including this one
	Connected int  // other members that it is connected to
	HasLeader bool // whether there is a quorum now
}

// EtcdMetrics is what the metrics of an etcd member say about its cluster. Learners are among its members and peers.
type EtcdMetrics struct {
	Quorum           // Members is 0 before etcd 3.6.
	LacksLeader bool // They say that there is no leader, and are not just silent about it.
	Peers       int  // These are the other members to which this one has been connected since its start.

	connectedIDs []string
}

// remoteLabel matches the ID of the other member in a line of the metrics.
var remoteLabel = lazy.Regexp(`Remote="(\w+)"`)

// ParseEtcdMetrics parses the metrics of an etcd member. They have a line for each known member, including itself, and
// for each peer. The value of a peer counts its connections, and may be 2 on a member that has joined from a snapshot.
func ParseEtcdMetrics(text []byte) EtcdMetrics {
	var metrics EtcdMetrics
	lines := bufio.NewScanner(bytes.NewReader(text))
	lines.Buffer(nil, input.MaxFile)
	for lines.Scan() {
		line := lines.Text()
		value, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
		if err != nil {
			continue
		}
		switch {
		case strings.HasPrefix(line, "etcd_network_known_peers{") && value > 0:
			metrics.Members++
		case strings.HasPrefix(line, "etcd_network_active_peers{"):
			metrics.addPeer(line, value > 0)
		case strings.HasPrefix(line, "etcd_server_has_leader "):
			metrics.HasLeader = value > 0
			metrics.LacksLeader = !metrics.HasLeader
		}
	}
	return metrics
}

func (m *EtcdMetrics) addPeer(line string, isConnected bool) {
	m.Peers++
	if !isConnected {
		return
	}
	m.Connected++
	if remote := remoteLabel().FindStringSubmatch(line); remote != nil {
		m.connectedIDs = append(m.connectedIDs, remote[1])
	}
}

// IsConnectedTo reports whether the member has a connection to another one.
func (m *EtcdMetrics) IsConnectedTo(other EtcdMember) bool {
	return slices.Contains(m.connectedIDs, other.ID)
}

// ParseQuorum returns the quorum in the metrics of an etcd member.
func ParseQuorum(metrics []byte) Quorum { return ParseEtcdMetrics(metrics).Quorum }

// Needed returns how many other members must be connected so that this one may stop: a
// quorum, or all others if there are too few for one.
func (q Quorum) Needed() int { return min(q.Members/2+1, q.Members-1) }

// MayStop reports whether this member may stop without breaking the quorum. A quorum that is already lost cannot be broken.
func (q Quorum) MayStop() bool { return !q.HasLeader || q.Connected >= q.Needed() }

// MetricsURL returns the URL of etcd's metrics that needs no client certificate, or "".
func (m Manifest) MetricsURL() string { return m.urlOnMetricsPort("/metrics") }
