// Package tunable gives background work a setting that can change while the work runs or sleeps.
//
// A node's copy of a setting can be stale, for example after it was offline. That is harmless for the pace of work,
// but work must call Confirmed or Confirm before it deletes anything because of a setting.
package tunable

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ErrChanged means that a decision was based on a value that no longer applies.
var ErrChanged = errors.New("the setting has changed")

// Source is where a Value comes from.
type Source interface {
	// Changed returns a channel that is closed when any of the source's values may have changed.
	Changed() <-chan struct{}
	// CatchUp returns nil once the values include every change that was acknowledged before the call.
	CatchUp(context.Context) error
}

// Value is one setting. The zero Value is always the zero T. A Value is safe for concurrent use.
type Value[T comparable] struct {
	source Source // nil if the value is fixed
	get    func() T
	fixed  T
}

// Duration is the most common kind of Value.
type Duration = Value[time.Duration]

// New returns the Value that get reads from source.
func New[T comparable](source Source, get func() T) Value[T] {
	return Value[T]{source: source, get: get}
}

// Fixed returns a Value that never changes.
func Fixed[T comparable](value T) Value[T] { return Value[T]{fixed: value} }

// Or returns v if it has a source, and otherwise the fixed value.
func (v Value[T]) Or(fixed T) Value[T] {
	if v.source == nil {
		return Fixed(fixed)
	}
	return v
}

// Get returns the value as this node knows it, without any I/O.
func (v Value[T]) Get() T {
	if v.source == nil {
		return v.fixed
	}
	return v.get()
}

// Changed returns a channel that is closed when the value may have changed. Call it before Get, to miss no change.
func (v Value[T]) Changed() <-chan struct{} {
	if v.source == nil {
		return nil
	}
	return v.source.Changed()
}

// Confirmed returns the value from a linearizable read.
func (v Value[T]) Confirmed(ctx context.Context) (value T, err error) {
	if v.source != nil {
		if err := v.source.CatchUp(ctx); err != nil {
			return value, fmt.Errorf("confirm the cluster's settings: %w", err)
		}
	}
	return v.Get(), nil
}

// Confirm returns nil if a linearizable read gives the value that was used, and ErrChanged if it gives another.
func (v Value[T]) Confirm(ctx context.Context, used T) error {
	value, err := v.Confirmed(ctx)
	if err == nil && value != used {
		return ErrChanged
	}
	return err
}

// Fraction returns the n-th part of v, but at most limit and at least a millisecond. It suits the interval of a check.
func Fraction(v Duration, n int, limit time.Duration) Duration {
	get := func() time.Duration { return max(min(v.Get()/time.Duration(n), limit), time.Millisecond) }
	return New(v.source, get).Or(get())
}
