package contract

import "errors"

// ErrAccepted is wrapped by the error of a TLS handshake whose server has accepted the TCP connection. An error that
// wraps neither this nor engine.ErrNoConnection says nothing about the port.
var ErrAccepted = errors.New("the connection was accepted")
