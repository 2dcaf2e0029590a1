// Package rollbacks tests that a rollback undoes what the run did, and nothing else.
//
// Each seed draws a tree of files, a playbook, a second writer that works between the steps, and an ending: a step fails,
// the run is killed, or it succeeds. Up to three commands follow: a resume, a rollback, the rollback of that, and more
// runs. Every twentieth seed has the built-in renewal in the sandbox as its playbook.
//
// The test drives the built program. Its judge uses only the standard library. It compares snapshots to learn who has
// changed what.
//
//	go test -tags full ./lab/rollbacks -seeds 300 -first 1001
//	go test -tags full ./lab/rollbacks -program /path/to/another/certbook
package rollbacks
