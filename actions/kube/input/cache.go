package input

import (
	"sync"

	"gopkg.in/yaml.v3"
)

// Cache remembers what was parsed from a text, and errors. The results are shared and must not be
// changed. A Cache may be used concurrently.
type Cache[T any] struct {
	Most int // how much text to remember, in bytes; 0: no limit

	mu    sync.Mutex
	bytes int
	known map[string]parsed[T] // by text
}

type parsed[T any] struct {
	value T
	err   error
}

// Parse returns the result of parse for a text, or what it returned before.
func (c *Cache[T]) Parse(data []byte, parse func([]byte) (T, error)) (T, error) {
	c.mu.Lock()
	p, ok := c.known[string(data)]
	c.mu.Unlock()
	if ok {
		return p.value, p.err
	}
	p.value, p.err = parse(data)
	if c.Most > 0 && len(data) > c.Most {
		return p.value, p.err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || c.Most > 0 && c.bytes+len(data) > c.Most {
		c.known, c.bytes = map[string]parsed[T]{}, 0
	}
	c.known[string(data)] = p
	c.bytes += len(data)
	return p.value, p.err
}

var recent = Cache[*yaml.Node]{Most: 2 << 20}

// ParseRecent is [ParseYAML] for files that are read repeatedly, and are the same on many hosts. Use
// it for no file that may contain a secret, because it remembers them until the program ends.
func ParseRecent(data []byte) (*yaml.Node, error) { return recent.Parse(data, ParseYAML) }
