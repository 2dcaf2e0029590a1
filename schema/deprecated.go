package schema

import (
	"bytes"
	"fmt"
	"os"
	"strconv"

	"certbook/schema/display"
)

// Locked is [Inventory.SecretsUnopened].
//
// Deprecated: use that.
func (inv *Inventory) Locked() bool { return inv.SecretsUnopened() }

// CheckJSONSchema returns an error if a file is not what [JSONSchema] returns.
//
// Deprecated: compare them yourself.
func CheckJSONSchema(file, kind string, actions []ActionDoc) error {
	want, err := JSONSchema(kind, actions)
	if err != nil {
		return err
	}
	have, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("schema of the %s: %s: %v", kind, file, cause(err))
	}
	if !bytes.Equal(have, want) {
		return display.Errorf("%s is not the schema of the %s any more; generate it again", file, kind)
	}
	return nil
}

// sizes returns Sizes, unless a program has set Count or Percent instead.
func (s Serial) sizes() []Amount {
	switch first := (Amount{s.Count, s.Percent}); first {
	case s.parsed:
		return s.Sizes
	case Amount{}:
		return nil
	default:
		return []Amount{first}
	}
}

// Size returns the size of the first batch of n hosts.
//
// Deprecated: use [Serial.Batches].
func (s Serial) Size(n int) int {
	if sizes := s.sizes(); len(sizes) > 0 {
		n = sizes[0].Of(n)
	}
	return max(1, n)
}

// String returns the size of the first batch, as documents write it.
//
// Deprecated: use Sizes.
func (s Serial) String() string {
	switch sizes := s.sizes(); {
	case len(sizes) == 0 || sizes[0].Percent == 100:
		return "all"
	case sizes[0].Percent > 0:
		return strconv.Itoa(sizes[0].Percent) + "%"
	default:
		return strconv.Itoa(sizes[0].Count)
	}
}
