// Package model has no code. The packages below it describe a cluster and make decisions about it.
//
// They do no I/O. A function gets the facts and the time as arguments, and returns its answer. So its test
// needs no host, and a log gives the same answer as the run that wrote it.
//
// Package hostio collects the facts, and package steps acts on the answers. Nothing here imports either.
// lab/rules/layers_test.go enforces these rules.
package model
