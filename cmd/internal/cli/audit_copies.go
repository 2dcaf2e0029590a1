package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"certbook/engine"
	"certbook/engine/audit"
	"certbook/engine/history"
)

// copyVerdict is the result of comparing a log with a host's copy of its last checkpoint.
type copyVerdict struct {
	Host   string `json:"host" doc:"name of the host"`
	State  string `json:"state" enum:"agrees|differs|missing|unknown" doc:"whether the host's copy of the last checkpoint agrees with the log; unknown if the host cannot be reached"`
	Reason string `json:"reason,omitempty" doc:"more about the state"`
}

// copyComparer returns a function that compares a log with the copies on the selected hosts.
func (v verification) copyComparer(ctx context.Context, file string, signers *audit.Signers) (func(audit.Summary) []copyVerdict, error) {
	cluster, names, err := v.docs.hosts(ctx, v.std, v.conn)
	if err != nil {
		return nil, err
	}
	return func(sum audit.Summary) []copyVerdict {
		list := make([]copyVerdict, len(names))
		for i, err := range cluster.Each(ctx, names, func(i int, h engine.Machine) error {
			doc, sig, err := history.ReadCheckpoint(ctx, h, sum.Run)
			if err == nil {
				list[i] = verifyCopy(file, doc, sig, signers)
			}
			return err
		}) {
			if err != nil {
				list[i] = copyVerdict{State: "unknown", Reason: err.Error()}
			}
			list[i].Host = names[i]
		}
		return list
	}, nil
}

func verifyCopy(file string, doc, sig []byte, signers *audit.Signers) copyVerdict {
	if doc == nil {
		return copyVerdict{State: "missing"}
	}
	c, err := audit.VerifyCopy(file, doc, sig, signers)
	if err != nil {
		return copyVerdict{State: "differs", Reason: err.Error()}
	}
	return copyVerdict{State: "agrees", Reason: fmt.Sprintf("%d lines", c.Lines)}
}

// copiesError returns an error unless at least one copy agrees with the log and none differs or
// is unknown.
func copiesError(copies []copyVerdict) error {
	var texts []string
	agrees := false
	for _, c := range copies {
		switch c.State {
		case "differs", "unknown":
			texts = append(texts, c.Host+" "+c.State)
		case "agrees":
			agrees = true
		}
	}
	switch {
	case len(texts) > 0:
		return errors.New("not confirmed by the copies on the hosts: " + strings.Join(texts, ", "))
	case !agrees:
		return errors.New("no host has a copy of its checkpoint")
	}
	return nil
}
