package input

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// MaxListing is the maximum size of a listing in bytes.
const MaxListing = 16 << 20

// DecodeJSON parses JSON of at most MaxListing bytes. what names it in errors.
func DecodeJSON(what string, data []byte, into any) error {
	if len(data) > MaxListing {
		return fmt.Errorf("%s: too large: %d bytes, the maximum is %d", what, len(data), MaxListing)
	}
	if err := json.Unmarshal(data, into); err != nil {
		return fmt.Errorf("%s: not the expected JSON: %v", what, err)
	}
	return nil
}

// Timestamp parses an RFC 3339 time. An invalid one gives the zero time.
func Timestamp(s string) time.Time {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil || t.Year() < 1971 {
		return time.Time{}
	}
	return t.UTC()
}

// Bounded returns at most the first MaxFile bytes.
func Bounded(b []byte) string { return string(b[:min(len(b), MaxFile)]) }

// Clip shortens untrusted text for an error message.
func Clip(s string) string {
	const limit = 120
	if s = strings.TrimSpace(s); len(s) > limit {
		return strings.ToValidUTF8(s[:limit], "") + "..."
	}
	return s
}
