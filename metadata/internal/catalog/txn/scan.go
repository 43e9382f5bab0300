package txn

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file has helpers for reading rows, which are the key-value pairs in the registry's Pebble database. The
// first byte of a key gives the kind of row, such as bucket or object.

// GetRow reads the row with the given key, decodes it with code, and reports whether it exists. If code is nil,
// the row is not decoded.
func GetRow(r pebble.Reader, key []byte, code func(*codec.Coder)) (bool, error) {
	value, closer, err := r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("row %q: %w", key, err)
	}
	defer closer.Close()
	if code == nil {
		return true, nil
	}
	if err := codec.Decode(value, code); err != nil {
		return false, fmt.Errorf("row %q: %w", key, err)
	}
	return true, nil
}

// ErrStop can be returned by the visit function of Scan or ScanRange to end the scan early. The scan then does not
// return ErrStop as an error.
var ErrStop = errors.New("stop")

// Scan calls visit for every row whose key starts with prefix, in key order. key and value are valid only until
// visit returns.
func Scan(r pebble.Reader, prefix []byte, visit func(key, value []byte) error) error {
	return ScanRange(r, prefix, Successor(prefix), visit)
}

// ScanRange is Scan for the keys from lower up to, but not including, upper.
func ScanRange(r pebble.Reader, lower, upper []byte, visit func(key, value []byte) error) error {
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		if err := visit(it.Key(), it.Value()); errors.Is(err, ErrStop) {
			break
		} else if err != nil {
			return errors.Join(fmt.Errorf("row %q: %w", it.Key(), err), it.Close())
		}
	}
	return it.Close()
}

// Each decodes every row of the given kind with code, and passes the results to visit in key order.
func Each[T any](r pebble.Reader, kind byte, code func(*T, *codec.Coder), visit func(T)) error {
	return Scan(r, []byte{kind}, func(_, value []byte) error {
		var row T
		err := codec.Decode(value, func(c *codec.Coder) { code(&row, c) })
		visit(row)
		return err
	})
}

// Empty reports whether no row has the prefix.
func Empty(r pebble.Reader, prefix []byte) (bool, error) {
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: Successor(prefix)})
	if err != nil {
		return false, err
	}
	any := it.First()
	return !any, it.Close()
}

// Find is like GetRow, but returns the error `absent` if the row does not exist.
func Find(rows pebble.Reader, key []byte, code func(*codec.Coder), absent error) error {
	found, err := GetRow(rows, key, code)
	if err == nil && !found {
		return absent
	}
	return err
}
