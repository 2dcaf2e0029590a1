module certbook/cmd/certbook-fleet

go 1.26.0

// As in the module certbook.
godebug x509negativeserial=1

replace certbook => ../..

// Temporal's SDK stays at 1.45, and its API at 1.62. Later versions link the module
// nexus-proto-annotations, which has no licence; 'make dist' refuses to ship such a module.
require (
	certbook v0.0.0
	github.com/spf13/cobra v1.10.2 // the command line, as in certbook
	github.com/spf13/pflag v1.0.9 // cobra's flags
	go.temporal.io/api v1.62.12 // the SDK's errors and messages
	go.temporal.io/sdk v1.45.0 // task queues, timers and schedules that survive a crash
)

// Only for tests.
require (
	github.com/stretchr/testify v1.12.1 // assertions
	google.golang.org/grpc v1.83.2 // holds heartbeats back; the SDK needs it anyway
)

require (
	filippo.io/age v1.3.2 // indirect
	filippo.io/edwards25519 v1.2.0 // indirect
	filippo.io/hpke v0.4.0 // indirect
	github.com/expr-lang/expr v1.17.8 // indirect
	github.com/google/renameio/v2 v2.0.2 // indirect
	github.com/hiddeco/sshsig v0.2.0 // indirect
	github.com/rogpeppe/go-internal v1.16.0 // indirect
	github.com/smallstep/pkcs7 v0.2.3 // indirect
	github.com/standard-webhooks/standard-webhooks/libraries v1.3.0 // indirect
	golang.org/x/crypto v0.60.0 // indirect
)

require (
	github.com/facebookgo/clock v0.0.0-20150410010913-600d898af40a // indirect
	github.com/gogo/protobuf v1.3.2 // indirect
	github.com/golang/mock v1.6.0 // indirect
	github.com/google/uuid v1.6.0 // indirect
	github.com/grpc-ecosystem/go-grpc-middleware/v2 v2.3.2 // indirect
	github.com/grpc-ecosystem/grpc-gateway/v2 v2.22.0 // indirect
	github.com/hashicorp/errwrap v1.0.0 // indirect
	github.com/hashicorp/go-multierror v1.1.1 // indirect
	github.com/inconshreveable/mousetrap v1.1.0 // indirect
	github.com/nexus-rpc/sdk-go v0.8.0 // indirect
	github.com/robfig/cron v1.2.0 // indirect
	github.com/stretchr/objx v0.5.3 // indirect
	go.yaml.in/yaml/v3 v3.0.5 // indirect
	golang.org/x/net v0.64.0 // indirect
	golang.org/x/sync v0.25.0 // indirect
	golang.org/x/sys v0.50.0 // indirect
	golang.org/x/text v0.44.0 // indirect
	golang.org/x/time v0.3.0 // indirect
	google.golang.org/genproto/googleapis/api v0.0.0-20260526163538-3dc84a4a5aaa // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260526163538-3dc84a4a5aaa // indirect
	google.golang.org/protobuf v1.36.11 // indirect
	gopkg.in/yaml.v3 v3.0.1 // indirect
)
