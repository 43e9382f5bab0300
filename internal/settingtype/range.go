package settingtype

import (
	"errors"
	"fmt"
)

// The errors of Field.Judge.
var (
	ErrOutOfRange = errors.New("is out of range")
	ErrExtreme    = errors.New("is extreme")
)

// Range declares the sensible values of a setting that is a quantity. Each limit is written like a value, or is empty. A value
// outside Min and Max is surely a mistake. One outside Low and High is extreme, but can be meant, as in a test.
type Range struct{ Min, Low, High, Max string }

// Valid describes the values between Min and Max, or returns "".
func (r Range) Valid() string { return span(r.Min, r.Max) }

// Usual describes the values between Low and High, or returns "".
func (r Range) Usual() string { return span(r.Low, r.High) }

func span(from, to string) string {
	switch {
	case from == "" && to == "":
		return ""
	case to == "":
		return "at least " + from
	case from == "":
		return "at most " + to
	}
	return from + " to " + to
}

// Quantity is the amount that a field holds.
type Quantity struct {
	Amount int64  // 0 if nothing is set, as with auto or never
	Words  string // with its unit spelled out, so that a wrong one is noticed
}

// Judge returns an error that wraps ErrOutOfRange or ErrExtreme, unless the value in c is a usual one.
func (f Field[C]) Judge(c *C, r Range) error {
	if f.Measure == nil {
		return nil
	}
	switch q := f.Measure(c); {
	case q.Amount == 0:
	case f.isOutside(q.Amount, r.Min, r.Max):
		return fmt.Errorf("%s %w; use %s", q.Words, ErrOutOfRange, r.Valid())
	case f.isOutside(q.Amount, r.Low, r.High):
		return fmt.Errorf("%s %w; usual values are %s", q.Words, ErrExtreme, r.Usual())
	}
	return nil
}

func (f Field[C]) isOutside(amount int64, from, to string) bool {
	return from != "" && amount < f.amountOf(from) || to != "" && amount > f.amountOf(to)
}

func (f Field[C]) amountOf(limit string) int64 {
	c := new(C)
	if err := f.Set(c, limit); err != nil {
		panic("invalid limit in the declaration of a setting: " + err.Error())
	}
	return f.Measure(c).Amount
}
