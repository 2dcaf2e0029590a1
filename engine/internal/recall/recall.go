// Package recall keeps the answers of a host, so that nobody asks or waits for them twice.
package recall

import (
	"context"
	"sync"
)

// Memory has answers by their keys. Its zero value is ready, and a nil Memory keeps nothing.
type Memory struct {
	mu    sync.Mutex
	known map[string]any
}

// Answer returns the result of find, or what it has returned before for the same key. An error is not kept.
func Answer[T any](m *Memory, key string, find func() (T, error)) (T, error) {
	if m == nil {
		return find()
	}
	m.mu.Lock()
	old, ok := m.known[key]
	m.mu.Unlock()
	if ok {
		return old.(T), nil
	}
	found, err := find()
	if err == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.known == nil {
			m.known = map[string]any{}
		}
		m.known[key] = found
	}
	return found, err
}

// AnswerOrError is [Answer] for a question whose error may take long. It keeps that too, unless ctx has ended.
func AnswerOrError[T any](ctx context.Context, m *Memory, key string, find func() (T, error)) (T, error) {
	type outcome struct {
		found T
		err   error
	}
	kept, _ := Answer(m, key, func() (outcome, error) {
		found, err := find()
		return outcome{found, err}, ctx.Err()
	})
	return kept.found, kept.err
}
