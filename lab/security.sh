#!/bin/sh
# make security: run the tests for known attacks, fuzz every parser of untrusted input for
# a minute (FUZZTIME), and look for known vulnerabilities in dependencies. SHORT=1 only
# runs the tests, which are also part of make test-all. gosec is part of make lint;
# security.yaml lists its exclusions with reasons.
set -eu
cd "$(dirname "$0")/.."
go test -tags full -count=1 ./engine ./engine/report ./engine/host ./cmd/internal/cli ./cmd/acceptance/commands ./cmd/acceptance/ssh \
	-run '^(TestLoopsAreBounded|TestHostileTextIsEscaped|TestJSONEscapes|TestYAMLEscapes|TestConfigurationDoesNotTrust|TestWeakAlgorithms|TestLockSuspended|TestInventoryGetsNoPassword|TestScript|TestLongScript|TestScriptWithPrograms)$/^(queries|hostile|audit_sign|[A-Z].*|)$'
[ -z "${SHORT:-}" ] || exit 0
FUZZTIME=${FUZZTIME:-1m} FUZZ='schema|engine\.|engine/host' sh lab/fuzz.sh
sh lab/vulncheck.sh
