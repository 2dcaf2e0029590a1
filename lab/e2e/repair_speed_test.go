//go:build e2e

package e2e_test

import (
	_ "embed"
	"flag"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

//go:embed testdata/repair-by-hand.sh
var repairByHandScript string

var rounds = flag.Int("rounds", 3, "how often TestRepairSpeed measures each time")

// TestRepairSpeed prints the time from 'certbook repair' to a working API, divided by that of a script which only renews
// and restarts. The figures count only if the machine does nothing else.
func TestRepairSpeed(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs a quiet machine: make e2e-all")
	}
	for _, layout := range repairLayouts() {
		for _, s := range onlyExpired()[:2] {
			t.Run(layout.Version+"/"+s.name, func(t *testing.T) {
				on(t, layout)
				p := s.person(t)
				measure := func(repair func()) time.Duration {
					s.arrange(t, p)
					took := untilAPIWorks(t, repair)
					requireAllReport(t)
					return took
				}
				var byCertbook, byScript []time.Duration
				for range *rounds {
					byCertbook = append(byCertbook, measure(func() { require.Zero(t, p.types(t, p.repair).code) }))
					byScript = append(byScript, measure(func() { repairByHand(t) }))
					onMasters(t, restoreKubeletConf)
				}
				figures(t, "%d masters: repair %.1f s, script %.1f s, ratio %.2f (target: 1.15 times the script, plus 3 s); all times: %v and %v", len(lab.Nodes),
					median(byCertbook), median(byScript), median(byCertbook)/median(byScript), byCertbook, byScript)
			})
		}
	}
}

// restoreKubeletConf lets a kubelet.conf that the script has written name the rotated certificate again.
const restoreKubeletConf = `pem=/var/lib/kubelet/pki/kubelet-client-current.pem
timeout 120 sh -c "until [ -e $pem ]; do sleep 1; done"
sed -i -E "s,(client-certificate|client-key)-data: .*,\1: $pem," /etc/kubernetes/kubelet.conf`

// median returns the middle one of some times, in seconds.
func median(times []time.Duration) float64 {
	return slices.Sorted(slices.Values(times))[len(times)/2].Seconds()
}

// repairByHand runs the script on all masters at once.
func repairByHand(t *testing.T) {
	components := "kube-controller-manager kube-scheduler"
	if lab.Version < "1.26" { // That API server keeps its old client certificates.
		components += " kube-apiserver"
	}
	var group sync.WaitGroup
	for _, n := range lab.Nodes {
		argv := []string{"sh", "-ec", repairByHandScript, "sh", components, "--node-name", n.Name, "--control-plane-endpoint", lab.Balancer()}
		group.Go(func() {
			_, err := lab.Run(t.Context(), n, append(argv, strings.Fields(initFlags(n))...)...)
			assert.NoError(t, err)
		})
	}
	group.Wait()
}

// untilAPIWorks runs a repair, and returns how long after its start the API began to list the nodes without
// failing again before the repair's end.
func untilAPIWorks(t *testing.T, repair func()) time.Duration {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: credentials(t, lab.Path("admin.conf")), DisableKeepAlives: true}
	client := &http.Client{Transport: transport, Timeout: time.Second}
	works := func() bool {
		answer, err := client.Get("https://" + lab.Balancer() + "/api/v1/nodes?limit=1")
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	}
	require.False(t, works(), "the API must be down")

	began, ended, result := time.Now(), make(chan struct{}), make(chan time.Duration, 1)
	go func() {
		defer close(result)
		var since time.Duration
		for ; time.Since(began) < 2*patience && t.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
			if !works() {
				since = 0
				continue
			}
			if since == 0 {
				since = time.Since(began).Round(100 * time.Millisecond)
			}
			select {
			case <-ended:
				result <- since
				return
			default:
			}
		}
	}()
	repair()
	close(ended)
	took, ok := <-result
	require.True(t, ok, "the API has not come back")
	return took
}
