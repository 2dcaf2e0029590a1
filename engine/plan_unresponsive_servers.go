package engine

import (
	"net/url"
	"sync"
	"time"
)

// silentServers are the servers that have not answered a host during a plan. A plan changes
// nothing, so it would only wait again: for minutes, if no API server answers.
type silentServers struct {
	mu   sync.Mutex
	errs map[string]error // by host:port
}

// silence is how long a failed request must have taken for its server to count as silent. It is
// less than the shortest time limit of a request.
const silence = 4 * time.Second

// askOnce sends a request to a server, given as URL or host:port, unless that is silent. A
// request without a server is always sent.
func askOnce[T any](f *planProbe, server string, request func() (T, error)) (T, error) {
	if u, err := url.Parse(server); err == nil && u.Host != "" {
		server = u.Host
	}
	s := f.silent
	s.mu.Lock()
	known := s.errs[server]
	s.mu.Unlock()
	if known != nil {
		var none T
		return none, known
	}
	started := f.now()
	answer, err := request()
	if err != nil && server != "" && f.now().Sub(started) >= silence {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.errs == nil {
			s.errs = map[string]error{}
		}
		s.errs[server] = err
	}
	return answer, err
}
