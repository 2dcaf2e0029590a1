// Package compat holds today's program to what the releases accepted, printed and stored: make compat.
//
// Nothing is recorded here. Each release is built from the repository's history, once, and is itself
// the judge of what has to work. A difference is allowed only if docs/upgrading.md names it, in the
// section of that release or a later one. The releases between the oldest and the newest are tried
// only with the flags -every-release or -release.
package compat
