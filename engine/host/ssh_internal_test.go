package host

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"
)

func TestWhenARefusedSessionIsTriedAgain(t *testing.T) {
	refusal := errors.New("refused")
	for name, c := range map[string]struct {
		others, longLived, try int
		hasIdleShell, want     bool
	}{
		"another command will end":        {others: 1, try: 49, want: true},
		"there were too many tries":       {others: 1, try: 50},
		"the last session is ending":      {try: 10, want: true},
		"the last session has ended":      {try: 11},
		"only the lock is open":           {others: 1, longLived: 1, try: 11},
		"a session beside the lock ends":  {others: 1, longLived: 1, try: 10, want: true},
		"the lock and a command are open": {others: 2, longLived: 1, try: 11, want: true},
		"an idle shell makes room":        {others: 1, longLived: 1, try: 11, hasIdleShell: true, want: true},
	} {
		r := &remote{slots: make(chan struct{}, maxSessions), freeSession: func() bool { return c.hasIdleShell }}
		for range c.others + 1 {
			r.slots <- struct{}{}
		}
		r.longSessions.Store(int32(c.longLived))
		if err := r.giveUp(refusal, c.try); c.want {
			require.NoError(t, err, name)
		} else {
			require.ErrorIs(t, err, refusal, name)
		}
	}
}

func TestFailedConnectionIsExplained(t *testing.T) {
	for want, cause := range map[string]error{
		"does not resolve":          &net.DNSError{Name: "m1", IsNotFound: true},
		"check DNS":                 &net.DNSError{Name: "m1", Err: "server misbehaving"},
		"connection refused":        syscall.ECONNREFUSED,
		"no route to this address":  syscall.ENETUNREACH,
		"connection timed out":      os.ErrDeadlineExceeded,
		"does not allow forwarding": &ssh.OpenChannelError{Reason: ssh.Prohibited},
		"cannot connect to m1:22":   &ssh.OpenChannelError{Reason: ssh.ConnectionFailed},
		"invalid argument":          syscall.EINVAL,
	} {
		err := explainDial("m1:22", cause)
		require.ErrorContains(t, err, want)
		require.ErrorIs(t, err, cause)
	}
}

// routeThrough returns the hops to m1, without connecting to any.
func routeThrough(t *testing.T, jump ...string) ([]string, error) {
	t.Helper()
	hops, err := route(t.Context(), SSHOptions{Name: "m1", User: "root", ConfigFile: "none", Jump: jump})
	var names []string
	for _, hop := range hops {
		names = append(names, fmt.Sprintf("%s@%s", hop.User, hop.address()))
	}
	return names, err
}

func TestRouteThroughJumpHosts(t *testing.T) {
	hops, err := routeThrough(t, "a@first:1", "ssh://b@[::1]:65535/")
	require.NoError(t, err)
	require.Equal(t, []string{"a@first:1", "b@[::1]:65535", "root@m1:22"}, hops)

	hops, err = routeThrough(t, "none")
	require.NoError(t, err)
	require.Equal(t, []string{"root@m1:22"}, hops)

	for _, invalid := range []string{"first:0", "first:65536", "first:ssh", "a@", "two words"} {
		_, err := routeThrough(t, invalid)
		require.ErrorContains(t, err, "jump host", invalid)
	}

	_, err = routeThrough(t, strings.Fields(strings.Repeat("jump ", maxHops))...)
	require.NoError(t, err)
	_, err = routeThrough(t, strings.Fields(strings.Repeat("jump ", maxHops+1))...)
	require.ErrorContains(t, err, "more than 8 jump hosts")
}

func TestOnlyTheEndOfAProxysOutputIsKept(t *testing.T) {
	var tail outputTail
	fmt.Fprint(&tail, "dropped", strings.Repeat("x", 398))
	fmt.Fprint(&tail, "\ny")
	require.Equal(t, strings.Repeat("x", 398)+" y", tail.String())
}
