package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/engine/language"
	"certbook/engine/request"
	"certbook/schema"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"gopkg.in/yaml.v3"
)

// post delivers a message to a webhook, and tries again if the server has not got it or could not
// take it, but no sooner than it asks.
func (c *Channel) post(ctx context.Context, m Message, body []byte) error {
	if c.Body.Node != nil {
		var err error
		if body, err = c.ownBody(m); err != nil {
			return err
		}
	}
	for pause := time.Second; ; pause *= 3 {
		resp, err := c.try(ctx, m, body)
		wait := max(pause, resp.RetryAfter)
		if end, limited := ctx.Deadline(); err == nil || !again(resp.Status, pause) || limited && time.Until(end) < wait {
			return err
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return err
		}
	}
}

// again reports whether to try again after this pause. The status is 0 without a response. A slow server gets only one
// copy all the same, because the first request uses up the whole time.
func again(status int, pause time.Duration) bool {
	if status == http.StatusTooManyRequests { // which passes
		return pause < limit
	}
	return pause < 5*time.Second && (status == 0 || status == http.StatusRequestTimeout || status/100 == 5)
}

// try sends one request. The error is nil if the server has taken the message.
func (c *Channel) try(ctx context.Context, m Message, body []byte) (request.Response, error) {
	req := request.Request{Method: http.MethodPost, URL: c.Webhook.Value, Header: http.Header{}, Body: body, Within: limit}
	for name, value := range c.Headers {
		req.Header.Set(name, value.Value)
	}
	if err := c.sign(req.Header, m.ID, time.Now(), body); err != nil {
		return request.Response{}, err
	}
	resp, err := sendUnlessUnreachable(ctx, req)
	switch {
	case resp.Status/100 == 2: // The status counts even if the rest of the answer is lost.
		if why, isRefused := refusal(req.URL, resp.Body); isRefused {
			return resp, fmt.Errorf("the server has not taken it: %q", c.excerpt(why))
		}
		return resp, nil
	case resp.Status != 0:
		if why := c.excerpt(string(resp.Body)); why != "" {
			return resp, fmt.Errorf("%w: %q", request.StatusError(resp.Status), why)
		}
		return resp, request.StatusError(resp.Status)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return resp, fmt.Errorf("no response within %s", limit)
	}
	if text := c.secrets().maskLong(err.Error()); text != err.Error() { // The error quotes an answer that is not HTTP.
		return resp, errors.New(text)
	}
	return resp, err
}

// connectLimit is how long a webhook may take to accept a connection. The rest of its time is left for other attempts.
var connectLimit = request.Limit

// sendUnlessUnreachable sends a request, but gives up early if no connection is made.
func sendUnlessUnreachable(ctx context.Context, req request.Request) (request.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(connectLimit, func() { cancel(fmt.Errorf("no connection within %s", connectLimit)) })
	defer timer.Stop()
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { timer.Stop() }}
	return req.Send(httptrace.WithClientTrace(ctx, trace))
}

// refusal returns the reason in the answers of services that have the status 200 whatever happens:
// the connectors of Teams, Slack's Web API, DingTalk, WeCom and Lark.
func refusal(webhook string, body []byte) (why string, isRefused bool) {
	if isOfLark(webhook) {
		return refusalOfLark(body)
	}
	answer := struct {
		OK      bool        `json:"ok"`
		Error   string      `json:"error"`
		Code    json.Number `json:"errcode"`
		Message string      `json:"errmsg"`
	}{OK: true, Code: "0"}
	why, isOfTeams := strings.CutPrefix(string(body), "Webhook message delivery failed with error: ")
	switch {
	case isOfTeams:
		why, _, _ = strings.Cut(why, " with ContextId")
		return why, true
	case json.Unmarshal(body, &answer) != nil:
		return "", false
	case answer.Code != "0":
		return fmt.Sprintf("errcode %s: %s", answer.Code, answer.Message), true
	}
	return answer.Error, !answer.OK
}

// isOfLark reports whether a webhook is a bot of Lark or Feishu. Only there is a code other than 0 a refusal; other
// services answer with a code such as 200. A site may have its own host name for Lark, or a proxy with a prefix.
func isOfLark(webhook string) bool {
	address, err := url.Parse(webhook)
	return err == nil && strings.Contains(address.Path, "/open-apis/bot/")
}

func refusalOfLark(body []byte) (why string, isRefused bool) {
	answer := struct {
		Code    json.Number `json:"code"`
		Message string      `json:"msg"`
	}{Code: "0"}
	if json.Unmarshal(body, &answer) != nil || answer.Code == "0" {
		return "", false
	}
	return fmt.Sprintf("code %s: %s", answer.Code, answer.Message), true
}

// sign adds the headers of Standard Webhooks.
func (c *Channel) sign(header http.Header, id string, now time.Time, body []byte) error {
	if c.Secret.Value == "" {
		return nil
	}
	key, err := standardwebhooks.NewWebhook(c.Secret.Value)
	if err != nil {
		return errors.New("invalid secret")
	}
	signature, err := key.Sign(id, now, body)
	if err != nil {
		return err
	}
	header.Set(standardwebhooks.HeaderWebhookID, id)
	header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	header.Set(standardwebhooks.HeaderWebhookSignature, signature)
	return nil
}

// ownBody returns the channel's own body for a message, as JSON.
func (c *Channel) ownBody(m Message) ([]byte, error) {
	var d schema.Diagnostics
	body := c.fill(m, &d)
	if err := d.Err(); err != nil {
		return nil, err
	}
	return json.Marshal(body.Plain())
}

// fill returns the channel's own body with each ${NAME} replaced by that field of the message.
func (c *Channel) fill(m Message, d *schema.Diagnostics) schema.Value {
	machine, _ := os.Hostname() // "" if unknown
	// A body for a chat puts the text into a code block. The output of a command must not be able to end that.
	m.Text = strings.ReplaceAll(m.Text, "```", "'''")
	fields := map[string]any{
		"id": m.ID, "time": m.Time.Format(time.RFC3339), "until": m.until().Format(time.RFC3339), "about": strings.Join(m.About, ", "),
		"severity": m.Severity, "title": m.Title, "text": shorten(m.Text, max(cmp.Or(c.MaxText, defaultMaxText), minMaxText)),
		"name": m.Name, "machine": machine,
	}
	value := func(code string, at language.Places) (any, bool) {
		field, known := fields[strings.TrimSpace(code)]
		if !known {
			d.Add(at(0), "no such field; known are %s", strings.Join(slices.Sorted(maps.Keys(fields)), ", "))
		}
		return field, known
	}
	return language.Interpolate(c.Body, value, func(v schema.Value) *yaml.Node { return v.Node }, d)
}
