package recall

import (
	"net/url"
	"sync"
	"time"
)

// noAnswerAfter is how long a failed request must have taken for its server to count as silent. It is less than the
// shortest time limit of a request.
const noAnswerAfter = 4 * time.Second

// SilentServers are the servers that have not answered a host. As long as nothing is changed, another request would
// only wait again: for minutes, if no API server answers. The zero value is ready.
type SilentServers struct {
	errs sync.Map // It has the error of each server, by host:port.
}

// Request sends a request to a server, given as URL or host:port, unless that is silent. A request without a server is
// always sent.
func Request[T any](silent *SilentServers, now func() time.Time, server string, send func() (T, error)) (T, error) {
	if u, err := url.Parse(server); err == nil && u.Host != "" {
		server = u.Host
	}
	if known, isSilent := silent.errs.Load(server); isSilent {
		var none T
		return none, known.(error)
	}
	started := now()
	answer, err := send()
	if err != nil && server != "" && now().Sub(started) >= noAnswerAfter {
		silent.errs.Store(server, err)
	}
	return answer, err
}
