// Package commit describes what became of a command that records the chunks of an attempt.
//
// An error says why a request failed. Only an Outcome says whether its chunks may be deleted. The outcome travels with
// the error, because the released interfaces of the registry return nothing else.
package commit

import (
	"errors"

	"github.com/partstore/partstore/internal/layout"
)

// Outcome is what is known about an attempt after it was proposed.
type Outcome uint8

const (
	// Unknown means that a record may reference the chunks, now or later. They must stay.
	Unknown Outcome = iota
	// Committed means that the attempt was recorded.
	Committed
	// Refused means that no record references the chunks, and none ever will.
	Refused
	// PlaceAgain is like Refused, but the same data may be accepted as a new attempt.
	PlaceAgain
)

// FreesChunks reports whether safety rule 4 allows the chunks of the attempt to be deleted.
func (o Outcome) FreesChunks() bool { return o == Refused || o == PlaceAgain }

// outcomeError is the error of a command, with the outcome of its attempt.
type outcomeError struct {
	error
	attempt layout.AttemptID
	outcome Outcome
}

func (e *outcomeError) Unwrap() error { return e.error }

// WithOutcome attaches the outcome of an attempt to err, which must not be nil. The caller must have proof of it.
func WithOutcome(err error, attempt layout.AttemptID, o Outcome) error {
	return &outcomeError{err, attempt, o}
}

// OutcomeOf returns the outcome of an attempt whose command returned err. An error that has no outcome for this very
// attempt yields Unknown, whatever it wraps.
func OutcomeOf(err error, attempt layout.AttemptID) Outcome {
	if err == nil {
		return Committed
	}
	if e, ok := errors.AsType[*outcomeError](err); ok && e.attempt == attempt {
		return e.outcome
	}
	return Unknown
}
