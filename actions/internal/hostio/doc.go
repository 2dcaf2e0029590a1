// Package hostio has no code. The packages below it read and change hosts, for the actions that share them.
//
// They run commands, read and write files, and ask the Kubernetes API. They leave decisions about the cluster to
// package model. They define no action, and import no package of actions.
// lab/rules/layers_test.go enforces these rules.
package hostio
