// Package compat holds today's program to the two promises in docs/upgrading.md: make compat.
//
// Flags, JSON, documents and the manual's Go program are compared with the newest release only. Stored data and the
// command lines of installed timers are tried with every release.
//
// Nothing is recorded here. Each release is built from the repository's history, once, and is itself
// the judge of what has to work. A difference is allowed only if the manual names it in backquotes, in the
// section "What differs from" that release or a later one. CHANGELOG.md has those sections.
// The releases between the oldest and the newest are tried
// only with the flags -every-release or -release.
//
// Each release also begins work that today's program must finish. Today's sandbox stands in for Kubernetes with both
// programs. Some tests need a real server instead: TestConnections and TestRecordOfSecrets need root,
// TestRotationRecordInTheCluster needs root and micromamba, and the rollouts with Temporal need temporal or micromamba.
package compat
