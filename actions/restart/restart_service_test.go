package restart

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestRestartService(t *testing.T) { synctest.Test(t, testRestartService) }

func testRestartService(t *testing.T) {
	f := hosttest.NewFake()
	f.Put("/conf", []byte("x"))
	f.Put("/var/lib/kubelet/config.yaml", []byte("healthzPort: 11248\n"))
	sick := ""
	f.Answer("http://127.0.0.1:11248/healthz", func() (engine.Response, error) {
		if sick != "" {
			return engine.Response{Status: 500, Body: []byte(sick)}, nil
		}
		return engine.Response{Status: 200, Body: []byte("ok")}, nil
	})
	f.Advance(time.Minute)
	kubelet := nodetest.Systemd(f, "kubelet")["kubelet"]
	service := func() *RestartService {
		return &RestartService{Name: "kubelet", Reads: []string{"/conf"}, Wait: schema.Duration(time.Minute)}
	}
	f.Advance(time.Minute)
	nodetest.RequireClean(t, service(), f)
	f.Put("/conf", []byte("y"))
	res := nodetest.RunStep(t, service(), f)
	require.Equal(t, "ax", res.Done[0].After["invocation"])
	nodetest.RequireClean(t, service(), f)

	rolledBack := service()
	f.Advance(time.Minute)
	f.Put("/conf", []byte("z"))
	nodetest.RunStep(t, rolledBack, f)
	f.Advance(time.Minute)
	f.Put("/conf", []byte("y"))
	rolledBack.Follow()
	nodetest.RunStep(t, rolledBack, f) // it uses a reverted file

	kubelet.Invocation = "" // stopped by somebody else
	res = nodetest.RunStep(t, service(), f)
	require.Equal(t, "x", res.Done[0].After["invocation"])

	forced := service()
	forced.Force = true
	nodetest.RunStep(t, forced, f)
	always := service()
	always.Reads = nil
	nodetest.RunStep(t, always, f)

	sick = "syncloop is late"
	unhealthy := service()
	unhealthy.Reads, unhealthy.Wait = nil, schema.Duration(time.Second) // long enough for one check
	require.ErrorContains(t, unhealthy.Apply(t.Context(), f), sick, "the URL is in its configuration")

	sick = ""
	f.HandleFunc(func(c engine.Command) bool { return c.Argv[0] == "systemctl" && c.Argv[1] == "restart" }, func(context.Context, engine.Command) (engine.Output, error) {
		return engine.Output{}, nil
	})
	stuck := service()
	stuck.Reads = nil
	_ = stuck.Apply(t.Context(), f)
	_, err := stuck.Check(t.Context(), f)
	require.EqualError(t, err, "kubelet was restarted, but is still the same process")

	missing := service()
	missing.Name = "kube-apiserver"
	_, err = missing.Check(t.Context(), f)
	require.EqualError(t, err, `no unit "kube-apiserver" on this host; existing units: kubelet, kube-vip`)
	missing.Optional = true
	nodetest.RequireClean(t, missing, f)
	require.ErrorContains(t, (&RestartService{Name: "--all"}).Validate(), `name: "--all" is not`)
	require.ErrorContains(t, (&RestartService{Name: "a", HealthURL: "x"}).Validate(), "health_url: ")
}

func TestKubeletIsNotRestartedForItsOwnCertificate(t *testing.T) {
	const file = "/var/lib/kubelet/pki/kubelet.crt"
	f := hosttest.NewFake()
	nodetest.Systemd(f, "kubelet")
	f.Advance(time.Minute)
	now := time.Now()
	own := nodetest.Issue(t, nil, "m1@1700000000", now, now.Add(nodetest.Day))
	f.Serve("127.0.0.1:10250", func() ([][]byte, error) { return [][]byte{own.Cert.Raw}, nil })
	service := &RestartService{Name: "kubelet", Reads: []string{file}}

	f.Put(file, own.CertPEM())
	nodetest.RequireClean(t, service, f)

	f.Put(file, nodetest.Issue(t, nil, "m1@1600000000", now, now.Add(nodetest.Day)).CertPEM())
	res, err := service.Check(t.Context(), f)
	require.NoError(t, err)
	require.Len(t, res.Changes, 1, "a rollback has brought back another certificate")
}
