package timer

import (
	"fmt"
	"strings"
)

// sandbox takes from the service what no renewal needs. A renewal on this machine reads all
// processes, changes to other users, and writes to the homes, to /etc and to directories that
// only kubeadm's configuration names, so that these stay possible. chroot, which is part of
// @mount, is for 'kubeadm --rootfs'.
const sandbox = `NoNewPrivileges=yes
LockPersonality=yes
PrivateDevices=yes
PrivateTmp=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectSystem=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
SystemCallArchitectures=native
SystemCallErrorNumber=EPERM
SystemCallFilter=~@clock @cpu-emulation @debug @module @mount @obsolete @raw-io @reboot @swap
SystemCallFilter=chroot
`

// description begins that of both units. It also identifies the units of Certbook's own package, which have no mark.
const description = "Renew the Kubernetes certificates that are due"

// serviceUnit returns the text of the service. When it is stopped, the run finishes its current
// step, and programs that this step has started are left alone until then.
func (t Timer) serviceUnit() string {
	words := []string{t.Command[0]}
	for _, arg := range t.Command[1:] {
		words = append(words, quote(arg))
	}
	return mark + `
[Unit]
Description=` + description + `
Wants=network-online.target
After=network-online.target

[Service]
Type=oneshot
ExecStart=` + strings.Join(words, " ") + `
# Exit code 3: succeeded, but something needs attention.
SuccessExitStatus=3
KillMode=mixed
TimeoutStopSec=15min
StateDirectory=certbook
StateDirectoryMode=0700
WorkingDirectory=` + Home + `
EnvironmentFile=-` + t.envFile() + `
` + sandbox
}

// timerUnit returns the text of the timer. The random delay differs between machines and stays
// the same on each (from systemd 247; older ones ignore the settings that they do not know),
// so that masters with the same timer rarely start together.
func (t Timer) timerUnit() string {
	return mark + `
[Unit]
Description=` + description + `, regularly
` + t.installerLine() + `
[Timer]
OnCalendar=` + strings.ReplaceAll(t.Calendar, "%", "%%") + `
RandomizedDelaySec=` + t.Delay + `
FixedRandomDelay=yes
Persistent=yes

[Install]
WantedBy=timers.target
`
}

// quote returns an argument as systemd reads it in ExecStart=: neither a specifier (%h) nor a
// variable ($HOME) in it is replaced.
func quote(arg string) string {
	var out strings.Builder
	plain := arg != ""
	for _, c := range []byte(arg) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', strings.IndexByte("-_./,:=@+", c) >= 0:
			out.WriteByte(c)
			continue
		case c == '%' || c == '$':
			out.WriteString(string(c) + string(c))
		case c == '"' || c == '\\':
			out.WriteString(`\` + string(c))
		case c < ' ' || c > '~':
			fmt.Fprintf(&out, `\x%02x`, c)
		default:
			out.WriteByte(c)
		}
		plain = false
	}
	if plain {
		return out.String()
	}
	return `"` + out.String() + `"`
}
