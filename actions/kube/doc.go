// Package kube knows the files and commands of kubeadm: which certificates and kubeconfigs a
// host has and which CA signs them, which files static pods read and serve, the commands of
// each version of kubeadm and their output, and how to access the container runtime.
//
// A host's certificates are examined in four steps:
//
//  1. [Survey] derives a [Layout] from the host's files: where everything is, and which components run.
//  2. [Inventory] reads each certificate that [Layout.Certs] expects on such a host, and returns it as a [Found].
//  3. [Examine] gives a [Fault] to those that a peer would refuse, whatever their dates are.
//  4. [Found.State] says from the dates whether a certificate is ok, due or expired.
//
// After a renewal, [Judge] compares each new certificate with the old one.
//
// All functions are pure: they open no files, run no commands and read no clock. Callers
// pass the content of files and the time. Input comes from hosts and is not trusted: files
// that are too large, deeply nested or aliased YAML, long certificate chains and too many
// entries are errors.
//
// Errors of this package never quote a secret: for a kubeconfig they name entries and lines,
// for invalid YAML or PEM the position.
package kube
