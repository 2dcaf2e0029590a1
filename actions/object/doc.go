// Package object changes objects of the cluster, with kubectl on a host.
//
// A real server-side apply would remove fields outside the manifest: those of earlier steps, and since kubectl 1.26
// those of 'kubectl apply'. So the API server only merges the manifest in a dry run (preview.go), and the fields that
// differ are sent as a patch (client.go), unless that would lose a key (losses.go).
// The host keeps the object from before and after each change (record.go), and a
// rollback compares both with the present one (revert.go).
//
// The data of a Secret never leaves the host. The controller gets objects with placeholders for their strings, and the
// host puts the strings back into each request. They are in no command line either.
package object
