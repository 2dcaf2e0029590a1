package basic

import (
	"encoding/json"
	"errors"
	"net/url"
	"strings"

	"certbook/schema"

	"gopkg.in/yaml.v3"
)

const (
	jsonType = "application/json"
	formType = "application/x-www-form-urlencoded"
)

// mediaType returns the Content-Type of the request without its parameters.
func (c call) mediaType() string {
	for name, value := range c.Headers {
		if strings.EqualFold(name, "Content-Type") {
			mediaType, _, _ := strings.Cut(value, ";")
			return strings.ToLower(strings.TrimSpace(mediaType))
		}
	}
	return jsonType
}

// encodeBody returns the body in the format that its Content-Type names, or nil if there is none.
func (c call) encodeBody() ([]byte, error) {
	if c.Body.Node == nil {
		return nil, nil
	}
	mediaType, text := c.mediaType(), c.Body.Node.Value
	wantsJSON := strings.HasSuffix(mediaType, "/json") || strings.HasSuffix(mediaType, "+json")
	switch isScalar := c.Body.Node.Kind == yaml.ScalarNode; {
	case isScalar && (!wantsJSON || isJSONDocument(text)):
		return []byte(text), nil
	case mediaType == formType:
		return encodeForm(c.Body.Node)
	}
	var body any
	new(schema.Decoder).Decode(c.Body, &body) // Every value fits this type.
	return json.Marshal(body)
}

// isJSONDocument reports whether a text is an object or an array in JSON already.
func isJSONDocument(text string) bool {
	return strings.IndexAny(strings.TrimSpace(text), "{[") == 0 && json.Valid([]byte(text))
}

// encodeForm encodes a mapping as a form. A list repeats its field.
func encodeForm(body *yaml.Node) ([]byte, error) {
	notFlat := errors.New("a form must be a text, or a mapping whose values are texts or lists of texts")
	var fields map[string]yaml.Node
	if body.Decode(&fields) != nil {
		return nil, notFlat
	}
	form := url.Values{}
	for name, field := range fields {
		values := []string{""}
		if field.Decode(&values[0]) != nil && field.Decode(&values) != nil {
			return nil, notFlat
		}
		form[name] = values
	}
	return []byte(form.Encode()), nil
}

// isMislabelled reports whether the body is sent as JSON, although its Content-Type says otherwise. JSON is YAML too.
func (c call) isMislabelled() bool {
	mediaType := c.mediaType()
	fitsCollections := mediaType == formType || strings.Contains(mediaType, "json") || strings.Contains(mediaType, "yaml")
	return c.Body.Node != nil && c.Body.Node.Kind != yaml.ScalarNode && !fitsCollections
}
