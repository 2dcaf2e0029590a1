// Package notify tells people and programs about runs: by webhook, by a command, or by e-mail.
//
// Its configuration holds secrets and names programs, so that it is a file of the controller's
// administrator, never a part of a playbook, an overlay or an inventory.
package notify

import (
	"path/filepath"
	"slices"
	"strings"

	"certbook/engine/request"
	"certbook/schema"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// What a message can be about. One message can be about several of them.
const (
	Renewed  = "renewed"  // a run succeeded and changed something
	Failed   = "failed"   // a run or a check failed
	Due      = "due"      // certificates are due and were not renewed
	Findings = "findings" // something else needs attention
)

var kinds = []string{Renewed, Failed, Due, Findings}

// Kinds returns all that a message can be about.
func Kinds() []string { return slices.Clone(kinds) }

// Config is the document that says who is notified of what.
type Config struct {
	Version  int       `yaml:"version" required:"true" doc:"the version of the language; 1"`
	Channels []Channel `yaml:"channels" required:"true" doc:"where notifications are sent"`
}

// Channel is one webhook, command or list of mail addresses.
type Channel struct {
	On []schema.Text `yaml:"on" doc:"renewed, failed, due, findings; all of them if left out"`

	Webhook schema.Text            `yaml:"webhook" doc:"URL that gets a POST request with the notification as JSON"`
	Secret  schema.Text            `yaml:"secret" doc:"key that signs the request, as in Standard Webhooks: whsec_ and at least 24 bytes in base64"`
	Headers map[string]schema.Text `yaml:"headers" doc:"additional request headers, such as Authorization"`
	Body    schema.Value           `yaml:"body" doc:"a custom body, for services with a format of their own: any YAML, sent as JSON, with ${title}, ${text}, ${severity}, ${about}, ${name}, ${machine}, ${time}, ${until} and ${id}"`
	MaxText int                    `yaml:"max_text" doc:"bytes to which ${text} is shortened; 4000 if left out"`

	Command []schema.Text `yaml:"command" command:"true" doc:"program and arguments; it gets the notification as JSON on its standard input"`

	Mail []schema.Text `yaml:"mail" doc:"addresses that get an e-mail from the local sendmail"`
	From schema.Text   `yaml:"from" doc:"sender of the e-mail; the local mail server's default if left out"`
}

// Parse parses a configuration. Errors have positions, but no text of the document.
func Parse(name string, data []byte) (*Config, error) {
	var d schema.Decoder
	var c Config
	top, ok := schema.Parse(&schema.Source{Name: name, Data: data, Secret: true}, &d.Diagnostics)
	if !ok {
		return nil, d.Err()
	}
	d.Decode(top, &c)
	if c.Version != 1 && d.Empty() {
		d.Add(top.Pos(), "unknown version; this certbook supports version 1")
	}
	for i := range c.Channels {
		c.Channels[i].check(i+1, top.Pos(), &d.Diagnostics)
	}
	return &c, d.Err()
}

func (c *Channel) check(n int, top schema.Pos, d *schema.Diagnostics) {
	for _, kind := range c.On {
		if !slices.Contains(kinds, kind.Value) {
			d.Add(kind.Pos, "want one of %s", strings.Join(kinds, ", "))
		}
	}
	ways := 0
	for _, given := range []bool{c.Webhook.Value != "", c.Command != nil, c.Mail != nil} {
		if given {
			ways++
		}
	}
	if ways != 1 {
		d.Add(top, "channel %d needs one of webhook, command and mail", n)
		return
	}
	if c.Webhook.Value == "" && len(c.Command)+len(c.Mail) == 0 {
		d.Add(top, "channel %d has an empty list", n)
	}
	if c.MaxText != 0 && c.MaxText < minMaxText {
		d.Add(top, "channel %d: want a max_text of at least %d", n, minMaxText)
	}
	if len(c.Command) > 0 && !filepath.IsAbs(c.Command[0].Value) {
		d.Add(c.Command[0].Pos, "want the absolute path of the program")
	}
	for _, address := range append(slices.Clone(c.Mail), c.From) {
		if strings.ContainsAny(address.Value, "\r\n,") {
			d.Add(address.Pos, "want one address")
		}
	}
	c.checkWebhook(d)
}

func (c *Channel) checkWebhook(d *schema.Diagnostics) {
	if _, err := request.Host(c.Webhook.Value); err != nil && c.Webhook.Value != "" {
		d.Add(c.Webhook.Pos, "%v", err)
	}
	if c.Secret.Value != "" {
		encoded, found := strings.CutPrefix(c.Secret.Value, "whsec_")
		if _, err := standardwebhooks.NewWebhook(encoded); err != nil || !found || len(encoded) < 32 {
			d.Add(c.Secret.Pos, "want whsec_ and at least 24 bytes in base64, such as the output of 'openssl rand -base64 32'")
		}
	}
	if c.Body.Node != nil {
		c.fill(Message{}, d)
	}
}

// Programs returns the paths of the programs that messages can start.
func (c *Config) Programs() []string {
	var list []string
	for _, channel := range c.Channels {
		if len(channel.Command) > 0 {
			list = append(list, channel.Command[0].Value)
		}
	}
	return list
}

// wants reports whether the channel is interested in a message about these kinds.
func (c *Channel) wants(about []string) bool {
	return len(c.On) == 0 || slices.ContainsFunc(c.On, func(kind schema.Text) bool { return slices.Contains(about, kind.Value) })
}
