package kube

import (
	"bufio"
	"bytes"
	"strings"

	"certbook/actions/kube/input"
)

// Quorum is the state of an etcd cluster according to the metrics of one member.
type Quorum struct {
	Members   int  // members of the cluster, including this one
	Connected int  // other members that it is connected to
	HasLeader bool // whether there is a quorum now
}

// ParseQuorum parses the metrics of an etcd member. They have a line for each known member,
// including itself, and for each other member that it is connected to. Learners are among both.
func ParseQuorum(metrics []byte) Quorum {
	var q Quorum
	lines := bufio.NewScanner(bytes.NewReader(metrics))
	lines.Buffer(nil, input.MaxFile)
	for lines.Scan() {
		line := lines.Text()
		value := line[strings.LastIndexByte(line, ' ')+1:]
		if value != "1" {
			continue
		}
		switch {
		case strings.HasPrefix(line, "etcd_network_known_peers{"):
			q.Members++
		case strings.HasPrefix(line, "etcd_network_active_peers{"):
			q.Connected++
		case strings.HasPrefix(line, "etcd_server_has_leader "):
			q.HasLeader = true
		}
	}
	return q
}

// Needed returns how many other members must be connected so that this one may stop: a
// quorum, or all others if there are too few for one.
func (q Quorum) Needed() int { return min(q.Members/2+1, q.Members-1) }

// MayStop reports whether this member may stop without breaking the quorum. A quorum that is already lost cannot be broken.
func (q Quorum) MayStop() bool { return !q.HasLeader || q.Connected >= q.Needed() }

// MetricsURL returns the URL of etcd's metrics that needs no client certificate, or "".
func (m Manifest) MetricsURL() string { return m.urlOnMetricsPort("/metrics") }
