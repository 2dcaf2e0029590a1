package kubeapi

import (
	"errors"
	"testing"

	"certbook/schema/display"

	"github.com/stretchr/testify/require"
)

func TestOnlySilenceIsSummarizedAsAnAPIThatIsDown(t *testing.T) {
	for output, isDown := range map[string]bool{
		"The connection to the server 127.0.0.1:6443 was refused - did you specify the right host or port?":              true,
		"Unable to connect to the server: dial tcp 127.0.0.1:6443: connect: no route to host":                            true,
		"Unable to connect to the server: net/http: request canceled (Client.Timeout exceeded while awaiting headers)":   true,
		"Unable to connect to the server: tls: failed to verify certificate: x509: certificate has expired":              true,
		"Unable to connect to the server: tls: failed to verify certificate: x509: certificate signed by unknown issuer": false,
		"Error from server: dial tcp 127.0.0.1:2379: connect: connection refused":                                        false,
		"error: You must be logged in to the server (Unauthorized)":                                                      false,
	} {
		text := "cannot ask: " + output
		require.Equal(t, text, Warning(text, errors.New(output)), "the log keeps everything")
		require.Equal(t, isDown, display.Summarize(text) != text, output)
	}
}
