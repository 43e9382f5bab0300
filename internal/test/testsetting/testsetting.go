// Package testsetting is a cluster setting for the tests of one worker. The node's copy of it can be stale.
package testsetting

import (
	"context"
	"sync"

	"github.com/partstore/partstore/internal/tunable"
)

// Setting implements tunable.Source.
type Setting[T comparable] struct {
	mu            sync.Mutex
	local, actual T
	failure       error
	changed       chan struct{}
}

// New returns a Setting whose copy is up to date.
func New[T comparable](value T) *Setting[T] {
	return &Setting[T]{local: value, actual: value, changed: make(chan struct{})}
}

// Value returns what the worker reads.
func (s *Setting[T]) Value() tunable.Value[T] {
	return tunable.New(s, func() T {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.local
	})
}

// Set changes the cluster's value and the node's copy.
func (s *Setting[T]) Set(value T) {
	s.SetUnnoticed(value, nil)
	_ = s.CatchUp(context.Background())
}

// SetUnnoticed changes only the cluster's value. If failure is not nil, the node cannot catch up either.
func (s *Setting[T]) SetUnnoticed(value T, failure error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.actual, s.failure = value, failure
}

// Changed implements tunable.Source.
func (s *Setting[T]) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

// CatchUp implements tunable.Source.
func (s *Setting[T]) CatchUp(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil && s.local != s.actual {
		close(s.changed)
		s.local, s.changed = s.actual, make(chan struct{})
	}
	return s.failure
}
