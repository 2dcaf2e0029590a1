// Package debian13 tests Certbook with OpenSSH 10, sudo-rs and the Rust coreutils.
//
// install.sh sets up Debian 13 with these programs in a directory, and enter.sh runs a compiled test in there.
// lab/test.sh does that with the tests of this package, and with some of other packages:
//
//	make test-all PART=debian-13
package debian13
