#!/bin/sh
# Connects standard input and output to a TCP address, for servers that do not allow forwarding.
# A line on standard error says when the connection is made; sshstream.go knows that line of each program.
# It ends when its input is closed, even if it is still connecting.
#
#	stream.sh HOST PORT

# relay is a script that gets the connection as standard input and output, and the session as files 4 and 5.
relay='echo "certbook: connected" >&2; cat <&4 5>&- 2>/dev/null & exec cat >&5'

has() { command -v "$1" >/dev/null 2>&1; }

# connect replaces its shell by a program that makes the connection.
connect() {
	exec 4<&0 5>&1
	if has bash; then
		exec bash -c 'exec <>"/dev/tcp/$0/$1" >&0 || exit 1; '"$relay" "$1" "$2"
	fi
	if has nc; then
		case $(nc --help 2>&1 </dev/null) in
		*BusyBox*) exec nc "$1" "$2" -e sh -c "$relay" ;; # It may lack -v.
		esac
		exec nc -v "$1" "$2"
	fi
	if has ncat; then exec ncat -v "$1" "$2"; fi
	if has socat; then
		case $1 in *:*) set -- "[$1]" "$2" ;; esac
		exec socat -d -d - "TCP:$1:$2"
	fi
	echo "the SSH server does not allow TCP forwarding (AllowTcpForwarding), and bash, nc and socat are missing on the host" >&2
	exit 1
}

# pass_input copies the session's input in the background, so that wait does not wait for it. It reports the end.
pass_input() {
	{
		cat <&3
		kill $$
	} 2>/dev/null &
}

exec 3<&0
trap 'kill -9 $!' TERM
pass_input | connect "$1" "$2" &
wait $!
