// Package ca restores and extends the CAs of a cluster, and restores its key for service accounts.
//
// read-cas describes what each host has, choose-cas decides from that what all must have, and
// install-cas gives it to a host. The first two only handle what is public, so the log has the
// decision, and a resumed run keeps to it. publish-ca, roll-pods and find-left-out are about those
// who hold a CA without being a host of the run.
package ca
