#!/bin/sh
# make faults: make every step of a renewal fail, interrupt a renewal at every point
# (SIGKILL of the controller) and in every other way that can happen to a host or its
# connection, and print how many of these it survived. First with real kubeadm and sshd
# on this machine, then a sample on the lab. Requires root, takes about two hours on
# two cores, and leaves the lab running.
set -u
cd "$(dirname "$0")/.." || exit
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
status=0

# faults LOG TESTS PACKAGE: run tests on this machine. They spend most of their time waiting.
faults() {
	FAULTS=all CI=true go test -tags full -count=1 -parallel 8 -timeout 180m -v -run "$2" "$3" >>"$logs/$1" || status=1
}

# on_lab LOG TESTS
on_lab() {
	go test -tags e2e -count=1 -timeout 60m -v -run "$2" ./lab/e2e >>"$logs/$1" || status=1
}

# count TITLE LOG: count the tests without subtests.
count() {
	awk -v title="$1" '
	{ sub(/^ +/, "") }
	/^--- (PASS|FAIL|SKIP): / {
		name = $0; sub(/^--- [A-Z]+: /, "", name); sub(/ \([0-9.]+s\)$/, "", name)
		result[name] = $2
		while (match(name, /\/[^\/]*$/)) { name = substr(name, 1, RSTART - 1); parent[name] = 1 }
	}
	END {
		for (name in result) if (!(name in parent)) {
			all++
			if (result[name] == "PASS:") good++
			else print result[name], name
		}
		printf "%s: %d, survived: %d\n", title, all, good
		exit all == 0 || good < all
	}' "$logs/$2" || {
		status=1
		grep -A 20 'Error Trace' "$logs/$2" | cut -c 1-2000 >&2
	}
}

faults model '^TestRandomRuns$' ./engine
faults laws '^TestInterruptedLikeUninterrupted$' ./engine
faults examples '^TestExamplesKilled$' ./cmd/acceptance/customizing
faults rotations '^TestRotationKilled$' ./cmd/acceptance/cas
faults steps '^TestFailureAnywhere$' ./cmd/acceptance/renewal
faults crash '^TestCrash' ./cmd/acceptance/...
faults cuts '^(TestConnectionLost|TestNetworkPause|TestReconnect.*|TestSudoRevoked|TestTrapNoRoom|TestTrapKubeadmEnds)$|^TestTrapsRefused$/^clock' ./cmd/acceptance/renewal
faults attacks '^TestHomesRace$' ./actions/undo
on_lab crash '^(TestDeadMansSwitch|TestConnectionLostMidway)$/^controller'
on_lab cuts '^TestConnectionLostMidway$/^(node|kubelet)'
on_lab cuts '^TestUnhealthyAfterRestart$'
count "models of 10,000 random playbooks, killed and resumed" model
count "random playbooks, compared with their uninterrupted run" laws
count "kills of the shipped examples" examples
count "kills of rotations" rotations
count "steps that fail on a master" steps
count "crash points" crash
count "interruptions" cuts
count "attacks on homes" attacks
exit $status
