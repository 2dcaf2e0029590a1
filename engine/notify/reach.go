package notify

import (
	"context"
	"net/http"
	"net/url"
	"os/exec"
	"sync"

	"certbook/engine/request"
)

// Reach finds out whether each channel can be reached, without sending a message.
func (c *Config) Reach(ctx context.Context) []Result {
	results := make([]Result, len(c.Channels))
	var wg sync.WaitGroup
	for i := range c.Channels {
		wg.Go(func() { results[i] = Result{c.Channels[i].String(), c.Channels[i].reach(ctx)} })
	}
	wg.Wait()
	return results
}

// reach looks for the channel's program, or asks the server of a webhook for its first page, which
// needs the same name, proxy and CAs as a message.
func (c *Channel) reach(ctx context.Context) error {
	if c.Webhook.Value == "" {
		program := sendmail
		if c.Command != nil {
			program = c.Command[0].Value
		}
		_, err := exec.LookPath(program)
		return err
	}
	u, _ := url.Parse(c.Webhook.Value) // checked by Parse
	resp, err := request.Request{Method: http.MethodHead, URL: u.Scheme + "://" + u.Host + "/", Within: request.Limit}.Send(ctx)
	switch resp.Status {
	case http.StatusProxyAuthRequired, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout: // not from the service itself
		return request.StatusError(resp.Status)
	}
	return err
}
