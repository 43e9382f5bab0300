package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// HeldKey is the data key of a version of an object, or of an open upload, as its row has it.
type HeldKey struct {
	UploadRef // of an object: the one it came from
	Object    bool
	DataKey   []byte
	Seq       uint64 // of an object: which version of its key it is
}

// DataKeys looks at up to limit rows of open uploads and object versions that come after a
// position, nil for the start, and returns the data keys there, how many rows it saw, and the
// position to go on from, nil at the end. Uploads come first: what becomes an object meanwhile is
// met as one or the other.
func (r *Catalog) DataKeys(ctx context.Context, after []byte, limit int) (keys []HeldKey, seen int, next []byte, err error) {
	if len(after) == 0 {
		after = []byte{txn.RowUpload}
	}
	if _, valid := firstCurrentRow(after); !valid && after[0] != txn.RowUpload {
		return nil, 0, nil, fmt.Errorf("%w: no position among data keys", txn.ErrInvalid)
	}
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		keys, seen, next, err = DataKeys(rows, after, limit)
		return err
	})
	return keys, seen, next, err
}

func DataKeys(rows pebble.Reader, after []byte, limit int) (keys []HeldKey, seen int, next []byte, err error) {
	walk := walkVersionKeys
	if after[0] == txn.RowUpload {
		walk, next = walkUploadKeys, []byte{txn.RowVersion}
	}
	var last []byte
	err = walk(rows, after, func(position []byte, held HeldKey) error {
		if seen == limit {
			next = last
			return txn.ErrStop
		}
		if len(held.DataKey) > 0 {
			keys = append(keys, held)
		}
		seen, last = seen+1, bytes.Clone(position)
		return nil
	})
	return keys, seen, next, err
}

func walkUploadKeys(rows pebble.Reader, after []byte, visit func(position []byte, held HeldKey) error) error {
	return txn.ScanRange(rows, append(bytes.Clone(after), 0), []byte{txn.RowUpload + 1}, func(key, value []byte) error {
		var u UploadRow
		if err := codec.Decode(value, u.Code); err != nil {
			return err
		}
		return visit(key, HeldKey{UploadRef: u.UploadRef, DataKey: u.DataKey})
	})
}

// walkVersionKeys visits current and noncurrent versions in one order. The position of a version
// is the key of the row v that it has or would have, so it does not change when the version is
// promoted or demoted. Two separate passes would miss a version that moves between their pages.
func walkVersionKeys(rows pebble.Reader, after []byte, visit func(position []byte, held HeldKey) error) (err error) {
	old, err := rows.NewIter(&pebble.IterOptions{LowerBound: append(bytes.Clone(after), 0), UpperBound: []byte{txn.RowVersion + 1}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, old.Close()) }()
	stopped := false
	version := func(position []byte, o *Object) error {
		err := visit(position, HeldKey{UploadRef: UploadRef{Bucket: o.Bucket, Key: o.Key, ID: o.ID}, Object: true, DataKey: o.DataKey, Seq: o.Seq})
		stopped = errors.Is(err, txn.ErrStop)
		return err
	}
	more := old.First()
	noncurrentBefore := func(end []byte) error {
		for ; more && bytes.Compare(old.Key(), end) < 0; more = old.Next() {
			var v VersionRow
			if err := codec.Decode(old.Value(), v.Code); err != nil {
				return fmt.Errorf("row %q: %w", old.Key(), err)
			}
			if err := version(old.Key(), &v.Object); err != nil {
				return err
			}
		}
		return old.Error()
	}
	first, _ := firstCurrentRow(after)
	err = txn.ScanRange(rows, first, []byte{txn.RowObject + 1}, func(_, value []byte) error {
		var o Object
		if err := codec.Decode(value, o.Code); err != nil {
			return err
		}
		position := VersionKey(o.Bucket, o.Key, o.Seq)
		if bytes.Compare(position, after) <= 0 {
			return nil
		}
		if err := noncurrentBefore(position); err != nil {
			return err
		}
		return version(position, &o)
	})
	if err == nil && !stopped {
		err = noncurrentBefore([]byte{txn.RowVersion + 1})
	}
	if stopped {
		return nil
	}
	return err
}

// firstCurrentRow returns the key of the first row o that can come after a position among versions.
func firstCurrentRow(position []byte) (key []byte, valid bool) {
	if len(position) == 1 {
		return []byte{txn.RowObject}, position[0] == txn.RowVersion
	}
	bucket, rest, _ := bytes.Cut(position[1:], []byte{0})
	name, valid := Unescape(rest)
	return ObjectKey(string(bucket), name), valid && position[0] == txn.RowVersion
}

// ResealedKey is a data key and its new seal.
type ResealedKey struct {
	HeldKey
	Sealed []byte
}

// MaxResealedKeys bounds one call of ResealDataKeys.
const MaxResealedKeys = 64

// ResealDataKeys puts new seals in the place of those that rows still have.
func (r *Catalog) ResealDataKeys(ctx context.Context, keys []ResealedKey) error {
	return r.db.Do(ctx, &ResealKeys{keys})
}

// ResealKeys needs no memory of having been done: no seal is ever made twice.
type ResealKeys struct {
	Keys []ResealedKey
}

func (*ResealKeys) CommandKind() txn.Kind { return txn.KindResealKeys }
func (x *ResealKeys) Code(c *codec.Coder) {
	codec.List(c, &x.Keys, MaxResealedKeys, func(k *ResealedKey, c *codec.Coder) {
		k.UploadRef.Code(c)
		k.codeHolder(c)
		c.Bytes(&k.DataKey, txn.MaxDataKeySize)
		c.Bytes(&k.Sealed, txn.MaxDataKeySize)
	})
}

// What holds a data key. The first two were a boolean before Version7.
const (
	heldByUpload  = 0
	heldByObject  = 1 // with Seq 0
	heldByVersion = 2 // Seq follows
)

func (k *HeldKey) codeHolder(c *codec.Coder) {
	holder := uint8(heldByUpload)
	if k.Object && k.Seq == 0 {
		holder = heldByObject
	} else if k.Object {
		holder = heldByVersion
	}
	c.Byte(&holder)
	if holder == heldByVersion {
		txn.Needs(c, txn.Version7)
		c.Uint(&k.Seq)
	}
	if holder > heldByVersion || holder == heldByVersion && k.Seq == 0 {
		c.Fail("data key holder %d with change number %d", holder, k.Seq)
	}
	if c.Decoding {
		k.Object = holder != heldByUpload
	}
}

func (x *ResealKeys) Apply(m *Machine) (txn.Result, error) {
	for _, k := range x.Keys {
		if len(k.DataKey) == 0 || len(k.Sealed) == 0 {
			return txn.Refuse(txn.ErrInvalid), nil
		}
	}
	for _, k := range x.Keys {
		if err := k.reseal(m); err != nil {
			return txn.Result{}, err
		}
	}
	return txn.Result{}, nil
}

// reseal replaces the key in the row that holds it now. A version may have been promoted or
// demoted since it was read, so both of its possible rows are tried.
func (k *ResealedKey) reseal(m *Machine) error {
	if !k.Object {
		var u UploadRow
		return k.replace(m, UploadKey(k.ID), u.Code, &u.DataKey)
	}
	var current Object
	var old VersionRow
	return errors.Join(
		k.replace(m, ObjectKey(k.Bucket, k.Key), current.Code, &current.DataKey),
		k.replace(m, VersionKey(k.Bucket, k.Key, k.Seq), old.Code, &old.DataKey),
	)
}

// replace rewrites a row if it still has the old key. code decodes the row's key into held.
func (k *ResealedKey) replace(m *Machine, row []byte, code func(*codec.Coder), held *[]byte) error {
	if found, err := m.Get(row, code); err != nil || !found || !bytes.Equal(*held, k.DataKey) {
		return err
	}
	*held = k.Sealed
	return m.Put(row, code)
}
