// Package model has no code. The packages below it describe a cluster and make decisions about it.
//
// They do no I/O. A function gets the facts and the time as arguments, and returns its answer. So its test
// needs no host, and a log gives the same answer as the run that wrote it.
//
// The packages below hostio collect the facts, and those below steps act on the answers. Nothing here imports
// either group. The released package actions/kube belongs to this one. lab/rules/layers_test.go enforces these rules.
package model
