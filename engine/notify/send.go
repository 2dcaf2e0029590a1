package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"certbook/engine/request"
	"certbook/schema/display"
)

// limit is how long all channels together may take.
const limit = 30 * time.Second

// Message is what a channel gets. Its text holds no secrets.
type Message struct {
	APIVersion string    `json:"apiVersion" enum:"certbook/v1" doc:"the version of this format"`
	ID         string    `json:"id" doc:"the same for every attempt to deliver this notification"`
	Time       time.Time `json:"time" doc:"when the notification was written"`
	About      []string  `json:"about" examples:"[[renewed]]" doc:"what happened: renewed, failed, due, findings"`
	Severity   string    `json:"severity" enum:"info|warning|critical" doc:"info if there is nothing to do, critical if a certificate has expired or a run has failed"`
	Title      string    `json:"title" doc:"one line"`
	Text       string    `json:"text" doc:"the title, the details and what to do"`
	Cluster    any       `json:"cluster" doc:"the cluster after the run, as in 'certbook status -o json'"`
	Name       string    `json:"name,omitempty" doc:"what people call the cluster: its name, its inventory, or the name of the machine"`
}

// until returns how long the message holds unless another one follows. A problem that lasts is
// reported again after a week.
func (m Message) until() time.Time {
	if m.Severity == "info" {
		return m.Time.Add(5 * time.Minute)
	}
	return m.Time.Add(8 * 24 * time.Hour)
}

// Result says how the delivery to one channel went.
type Result struct {
	Channel string // the webhook's host, the program, or the addresses: never a secret
	Err     error
}

// Send delivers a message to all channels that want it, at the same time and within 30 seconds.
func (c *Config) Send(ctx context.Context, m Message) []Result {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var wanted []*Channel
	for i := range c.Channels {
		if c.Channels[i].wants(m.About) {
			wanted = append(wanted, &c.Channels[i])
		}
	}
	results := make([]Result, len(wanted))
	var wg sync.WaitGroup
	for i, channel := range wanted {
		wg.Go(func() { results[i] = Result{channel.String(), channel.send(ctx, m)} })
	}
	wg.Wait()
	return results
}

// String names the channel. The path of a webhook's URL is often a secret, so that only the host
// is named.
func (c *Channel) String() string {
	switch {
	case c.Webhook.Value != "":
		host, _ := request.Host(c.Webhook.Value) // checked by Parse
		return "webhook at " + host
	case c.Command != nil:
		return "command " + c.Command[0].Value
	}
	names := make([]string, len(c.Mail))
	for i, address := range c.Mail {
		names[i] = address.Value
	}
	return "mail to " + display.Names(names, 3)
}

func (c *Channel) send(ctx context.Context, m Message) error {
	text, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("message: %w", err)
	}
	switch {
	case c.Webhook.Value != "":
		return c.post(ctx, m, text)
	case c.Command != nil:
		return c.run(ctx, text)
	}
	return c.mail(ctx, m)
}
