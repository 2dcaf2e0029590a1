//go:build full

package services

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	daemon    = "accepts && exec sleep 999"
	canReload = "ExecReload=/srv/load reload"

	writeBad   = "action: write-file, with: {dest: /srv/conf, text: bad}"
	writeNew   = "action: write-file, with: {dest: /srv/conf, text: new}"
	restartApp = "action: restart-service, with: {name: app, reads: [/srv/conf]}"
	reloadApp  = "action: restart-service, with: {name: app, reads: [/srv/conf], reload: true}"
	fail       = "action: run-command, with: {argv: ['false'], harmless: true}"
)

// kindsOfUnits all refuse the configuration "bad".
var kindsOfUnits = map[string]struct{ script, settings, state string }{
	"simple":       {daemon, "", "active"},
	"exit 0":       {daemon + "; exit 0", "", "active"},
	"late exit":    {"sleep 2; " + daemon, "", "active"},
	"start limit":  {daemon, "Restart=always\nStartLimitInterval=1h", "active"},
	"endless loop": {daemon, "Restart=always\nRestartSec=0\nStartLimitInterval=0", "active"},
	"slow loop":    {daemon, "Restart=always\nRestartSec=10min", "active"},
	"forking":      {"(" + daemon + ") &", "Type=forking\nGuessMainPID=no", "active"},
	"notify": {
		"accepts && systemd-notify --ready && exec sleep 999", "Type=notify\nNotifyAccess=all", "active",
	},
	"oneshot":         {"accepts", "Type=oneshot", "inactive"},
	"oneshot remains": {"accepts", "Type=oneshot\nRemainAfterExit=yes", "active"},
}

func TestRestartOfEachKind(t *testing.T) {
	for name, kind := range kindsOfUnits {
		withSystemd(t, name, func(t *testing.T, s site) {
			s.startApp(kind.script, kind.settings)
			s.runSteps(0, writeNew, restartApp)
			s.runSteps(0, writeNew, restartApp)
			require.Equal(t, "start:new", s.loaded())

			began := time.Now()
			out := s.runSteps(1, writeBad,
				"action: restart-service, with: {name: app, reads: [/srv/conf], daemon_reload: false}")
			require.Less(t, time.Since(began), time.Minute)
			require.Contains(t, out, "its log says: line 1 is bad")
			require.Regexp(t, "start:new$", s.loaded())
			require.Equal(t, kind.state, s.stateOfApp())
		})
	}
}

func TestUnusualStarts(t *testing.T) {
	withSystemd(t, "one exit", func(t *testing.T, s site) {
		s.defineApp("mkdir /srv/tried && exec sleep 2; "+daemon, "Restart=always")
		require.Contains(t, s.runSteps(0, restartApp), "app runs now, but has exited at first")
	})
	withSystemd(t, "already exiting", func(t *testing.T, s site) {
		s.startApp("sleep 3", "Restart=always", "RestartSec=0", "StartLimitInterval=0")
		s.playbook(restartApp)
		code, out := s.try(s.program + " run mine.yaml -i inventory.yaml --yes")
		require.NotZero(t, code, out)
		require.Contains(t, out, "app keeps exiting")
	})
	withSystemd(t, "sets the mode of its file", func(t *testing.T, s site) {
		s.defineApp("sleep 1; chmod 600 /srv/conf; " + daemon)
		s.runSteps(0, restartApp)
		s.runSteps(0, restartApp)
		require.Equal(t, "start:good", s.loaded())
	})
	withSystemd(t, "timer and socket", func(t *testing.T, s site) {
		s.defineApp(daemon)
		s.put("units/app.timer", "[Timer]\nOnActiveSec=1h")
		s.put("units/app.socket", "[Socket]\nListenStream=/run/app")
		s.sh("systemctl start app.timer app.socket")
		const step = "action: restart-service, each: [timer, socket], with: {name: 'app.${item}', reads: [/srv/conf]}"
		require.Contains(t, s.runSteps(0, writeNew, step), "restarted app.timer, app.socket")
		require.NotContains(t, s.runSteps(0, writeNew, step), "restarted")
	})
}

func TestFileIsPutInPlace(t *testing.T) {
	for name, command := range map[string]string{"mv": "mv v2/conf v1/conf", "link": "ln -sfn v2 current"} {
		withSystemd(t, name, func(t *testing.T, s site) {
			s.sh("mkdir v1 v2; mv conf v1; echo new >v2/conf; ln -s v1 current; ln -s current/conf conf")
			s.startApp(daemon)
			s.runSteps(0, restartApp)
			s.runSteps(0, "action: run-command, with: {argv: [sh, -c, 'cd /srv; "+command+"']}", restartApp)
			s.runSteps(0, restartApp)
			require.Equal(t, "start:new", s.loaded())
		})
	}
}

func TestReloadOfUnit(t *testing.T) {
	withSystemd(t, "once", func(t *testing.T, s site) {
		s.startApp(daemon, canReload)
		out := s.runSteps(0, writeNew, reloadApp)
		require.Contains(t, out, "reloaded app")
		s.sh("systemctl daemon-reload")
		s.runSteps(0, writeNew, reloadApp)
		s.certbook(0, "rollback --yes "+runID(out))
		require.Equal(t, "reload:new reload:good", s.loaded())
	})
	withSystemd(t, "fails", func(t *testing.T, s site) {
		s.startApp(daemon, canReload)
		require.Contains(t, s.runSteps(1, writeBad, reloadApp), "its log says: line 1 is bad")
		require.Equal(t, "reload:bad reload:good", s.loaded())
	})
	withSystemd(t, "ends the service", func(t *testing.T, s site) {
		s.startApp("trap 'sleep 1; exit 1' HUP; sleep 999 & wait", "ExecReload=/bin/sh -c 'kill -HUP $MAINPID'")
		require.Contains(t, s.runSteps(1, writeNew, reloadApp), "app has not stayed up")
		require.Equal(t, "start:good", s.loaded())
	})
	withSystemd(t, "is not defined", func(t *testing.T, s site) {
		s.startApp(daemon)
		s.playbook(writeNew, reloadApp)
		require.Contains(t, s.certbook(1, "plan mine.yaml"), "it has no ExecReload")

		const dropIn = `{dest: /srv/units/app.service.d/reload.conf, text: "[Service]\n` + canReload + `"}`
		s.runSteps(1, "action: run-command, with: {argv: [mkdir, /srv/units/app.service.d], harmless: true}",
			"action: write-file, with: "+dropIn, writeNew, reloadApp, fail)
		require.Equal(t, "reload:new start:good", s.loaded())
	})
}

func TestRollbackReturnsState(t *testing.T) {
	const (
		stop         = "action: run-command, with: {argv: [systemctl, stop, app], undo: [systemctl, start, app]}"
		harmlessStop = "action: run-command, with: {argv: [systemctl, stop, app], harmless: true}"
		start        = "action: run-command, with: {argv: [systemctl, start, app], undo: [systemctl, stop, app]}"
		always       = "action: restart-service, with: {name: app}"
		define       = `action: write-file, with: {dest: /srv/units/app.service, text: "[Service]\n` +
			`ExecStart=/srv/load start"}`
	)
	for name, c := range map[string]struct {
		arrange string
		steps   []string
	}{
		"restarted":            {":", []string{writeNew, restartApp}},
		"reloaded":             {":", []string{writeNew, reloadApp}},
		"stopped by a command": {":", []string{writeNew, stop, restartApp}},
		"stopped without undo": {":", []string{harmlessStop, writeNew, restartApp}},
		"started":              {"systemctl stop app", []string{writeNew, reloadApp}},
		"started twice":        {"systemctl stop app", []string{writeNew, restartApp, always}},
		"started by a command": {"systemctl stop app", []string{writeNew, start, always}},
		"installed": {"systemctl stop app; rm units/app.service; systemctl daemon-reload", []string{
			"action: run-command, with: {argv: ['true'], harmless: true}", writeNew, define, restartApp,
		}},
	} {
		withSystemd(t, name, func(t *testing.T, s site) {
			s.startApp(daemon, canReload)
			s.sh("%s", c.arrange)
			before := s.stateOfApp()
			requireAsBefore := func() {
				require.Equal(t, before, s.stateOfApp())
				require.Regexp(t, map[string]string{"active": ":new .*:good$", "inactive": ":new$"}[before], s.loaded())
			}
			s.runSteps(1, append(c.steps, fail)...)
			requireAsBefore()

			out := s.runSteps(0, c.steps...)
			require.Equal(t, "active", s.stateOfApp())
			s.certbook(0, "rollback --yes "+runID(out))
			requireAsBefore()
		})
	}
	withSystemd(t, "kept exiting", func(t *testing.T, s site) {
		s.put("conf", "bad")
		s.startApp(daemon, "Restart=always", "RestartSec=10min")
		s.sh("while systemctl is-active app; do sleep 0.1; done")
		require.Contains(t, s.runSteps(1, writeNew, restartApp, fail), "app was already failing before the run")
		require.Equal(t, "start:new start:bad", s.loaded())
	})
	withSystemd(t, "etcd is not stopped", func(t *testing.T, s site) {
		s.defineApp(daemon)
		s.sh("mv units/app.service units/etcd.service")
		out := s.runSteps(1, "action: restart-service, with: {name: etcd}", fail)
		require.Contains(t, out, "the run has started etcd, and the rollback leaves it running")
		s.sh("systemctl is-active etcd")
	})
}

func TestRollbackStartsDependents(t *testing.T) {
	withSystemd(t, "bound", func(t *testing.T, s site) {
		s.startApp(daemon)
		s.put("units/vip.service",
			"[Unit]\nBindsTo=app.service\nAfter=app.service\n[Service]\nExecStart=/bin/sleep 999\n")
		s.sh("systemctl daemon-reload; systemctl start vip")
		s.runSteps(1, "action: write-file, with: {dest: /srv/conf, text: bad}", restartApp)
		require.Equal(t, "active\nactive\n", s.sh("systemctl is-active app vip"))
	})
}
