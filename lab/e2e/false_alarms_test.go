//go:build e2e

package e2e_test

import (
	"context"
	"errors"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// refusalCode matches the findings about connections that a check has tried, in its JSON.
var refusalCode = regexp.MustCompile(`"code": "(name-missing|(admin|token|kubelet|aggregated-api)-refused)"`)

// untriedList matches the beginning of what a check could not try, in its JSON.
var untriedList = regexp.MustCompile(`"untried"[^]]*`)

// TestNoFalseAlarms checks clusters that are unusual, and in which all connections work.
func TestNoFalseAlarms(t *testing.T) {
	for _, playbook := range []string{"rotate-ca", "rotate-sa-key"} {
		t.Run(playbook, func(t *testing.T) {
			onCALab(t, cluster.Options{Life: true})
			for _, stage := range []string{"trust", "sign", "drop"} {
				rotateWhileChecking(t, playbook, stage)
				adminConf(t)
				requireNoAlarm(t)
			}
			requireCheckPasses(t) // The rotation is no longer open.
		})
	}
	t.Run("aged", func(t *testing.T) {
		onCALab(t, cluster.Options{Life: true, Aged: true})
		requireNoAlarm(t)
		succeeds(t) // The serving certificates of its kubelets have expired, which is a true alarm.
		requireCheckPasses(t)
	})
}

// rotateWhileChecking runs one stage of a rotation, while a timer checks the cluster again and again.
func rotateWhileChecking(t *testing.T, playbook, stage string) {
	ctx, stopTimer := context.WithCancel(t.Context())
	defer stopTimer()
	documents := make(chan []string, 1)
	go func() { documents <- checkRepeatedly(ctx) }()

	r := play(t, playbook, "--set", "stage="+stage, "--set", rollAll)
	stopTimer()
	checks := <-documents
	require.Equal(t, "ok", r.Outcome, r.stderr)
	require.NotEmpty(t, checks)
	for _, document := range checks {
		require.Contains(t, document, `"verdict"`)
		require.NotRegexp(t, refusalCode, document, "during the stage %s", stage)
	}
	figures(t, "%d checks during the stage %s have found no refusal", len(checks), stage)
}

// checkRepeatedly returns the JSON of each check that it has started before ctx has ended.
func checkRepeatedly(ctx context.Context) (documents []string) {
	const pause = 5 * time.Second // It leaves the processors to the rotation.
	for ctx.Err() == nil {
		check := exec.CommandContext(context.WithoutCancel(ctx), certbook, "check", "-i", lab.Path("inventory.yaml"), "-o", "json")
		document, _ := check.Output() // An unfinished rotation is a finding, so the exit code says nothing here.
		documents = append(documents, string(document))
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
	return documents
}

// requireNoAlarm waits until the lab's pod and its aggregated API work. From then on no check may find a refused
// connection. One must soon try them all: a kubelet may still remember that a starting API server has refused access.
func requireNoAlarm(t *testing.T) {
	t.Helper()
	eventually(t, func() error { return lab.Alive(t.Context()) })
	within(t, time.Minute, func() error {
		_, document, stderr, _ := call(t, "check", "-i", lab.Path("inventory.yaml"), "-o", "json")
		require.Contains(t, document, `"verdict"`, stderr)
		require.NotRegexp(t, refusalCode, document)
		if untried := untriedList.FindString(document); untried != "" {
			t.Log(untried)
			return errors.New(untried)
		}
		return nil
	})
}
