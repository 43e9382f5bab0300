// Package strictjson finds the parts of a JSON document that encoding/json silently ignores: unknown
// fields, repeated fields, and data after the value. Callers word their own error messages.
package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// ErrTrailingData reports that the input did not end after the JSON value.
var ErrTrailingData = errors.New("data after the JSON value")

// Decode reads one JSON value from r into v, and refuses unknown fields. If the input does not end
// after the value, the error wraps ErrTrailingData, and also the error from reading further, if any.
// All other errors are those of json.Decoder.
func Decode(r io.Reader, v any) error {
	d := newDecoder(r)
	if err := d.Decode(v); err != nil {
		return err
	}
	switch _, err := d.Token(); err {
	case io.EOF:
		return nil
	case nil:
		return ErrTrailingData
	default:
		return fmt.Errorf("%w: %w", ErrTrailingData, err)
	}
}

// DecodeFirst decodes the first JSON value of text into v, and refuses unknown fields. Unlike Decode,
// it ignores what follows the value.
func DecodeFirst(text []byte, v any) error { return newDecoder(bytes.NewReader(text)).Decode(v) }

func newDecoder(r io.Reader) *json.Decoder {
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	return d
}
