package certs

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"certbook/actions/internal/hostio/cafiles"
	"certbook/actions/internal/model/codes"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// keyFindings reports private keys that could not be read and, if no renewal follows, those that rotations have left behind.
func (a *CheckExpiry) keyFindings(ctx context.Context, p engine.Probe, host *reading, found []kube.Found) ([]engine.Finding, error) {
	var findings []engine.Finding
	if host.publicKeysErr != nil {
		findings = append(findings, engine.Finding{
			Code: codes.PartiallyExamined,
			What: display.Message("the private keys were not checked: %v", cmp.Or(errors.Unwrap(host.publicKeysErr), host.publicKeysErr)),
			Cure: display.Message("fix that, and check again"),
		})
	}
	if !a.Final {
		return findings, nil
	}
	stranded, err := cafiles.StrandedKeys(ctx, p, host.layout, found)
	if err != nil {
		return nil, err
	}
	forgotten, err := cafiles.ForgottenKeys(ctx, p, host.layout, found)
	if err != nil {
		return nil, err
	}
	return slices.Concat(findings, stranded, forgotten), nil
}
