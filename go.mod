module certbook

go 1.26.0

// Old CAs have given out negative serial numbers, which kubeadm has long accepted.
godebug x509negativeserial=1

require (
	filippo.io/age v1.3.2 // encrypted secrets; by the author of age, released in 2026, keys of age and of SSH
	github.com/expr-lang/expr v1.17.8 // conditions and ${...}
	github.com/google/renameio/v2 v2.0.2 // replaces a file wholly or not at all; of Google, needs nothing else
	github.com/hashicorp/go-multierror v1.1.1 // all mistakes at once; one of the libraries that this project is built on
	github.com/hiddeco/sshsig v0.2.0 // signatures that ssh-keygen -Y verifies; small, needs only x/crypto
	github.com/rogpeppe/go-internal v1.16.0 // diff, as Go's own tools have it; testscript: the command line as a user types it
	github.com/smallstep/pkcs7 v0.2.3 // certificates that a CA returns as PKCS#7; the maintained fork of Mozilla's
	github.com/spf13/cobra v1.10.2 // the command line, as kubectl and kubeadm have it
	github.com/spf13/pflag v1.0.9 // cobra's flags
	github.com/standard-webhooks/standard-webhooks/libraries v1.3.0 // signed webhooks; by the authors of that standard, needs nothing else
	golang.org/x/crypto v0.58.0 // ssh
	golang.org/x/sys v0.49.0 // the lock of a log; extended attributes; pseudo-terminals in tests
	golang.org/x/term v0.47.0 // is this a terminal; read a passphrase
	golang.org/x/text v0.43.0 // which characters take two columns on a terminal; UTF-16
	gopkg.in/yaml.v3 v3.0.1 // documents with the place of every value
)

// Only for tests.
require (
	github.com/google/jsonschema-go v0.4.4 // validates documents with the generated schemas; of Google, needs nothing else and adds nothing to the start of each certbook in tests
	github.com/stretchr/testify v1.12.1 // assertions
	go.uber.org/goleak v1.3.0 // no goroutine is left
)

require (
	filippo.io/edwards25519 v1.2.0 // indirect
	filippo.io/hpke v0.4.0 // indirect
	github.com/cpuguy83/go-md2man/v2 v2.0.6 // indirect
	github.com/hashicorp/errwrap v1.0.0 // indirect
	github.com/inconshreveable/mousetrap v1.1.0 // indirect
	github.com/kr/text v0.2.0 // indirect
	github.com/russross/blackfriday/v2 v2.1.0 // indirect
	go.yaml.in/yaml/v3 v3.0.5 // indirect
	golang.org/x/tools v0.51.0 // indirect
)
