package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A row is a key-value pair in the registry's Pebble database. The current version of an object and its noncurrent
// versions are stored in different kinds of rows. Each bucket numbers its changes with an increasing counter. A
// version stores the change number of the write that created it in Seq, so change numbers order the versions of a
// key.

// HeldKey is the data key of an object version or an open upload, with the location of the row that holds it. A
// data key encrypts the object's data, and is itself stored encrypted ("sealed") with a key-encryption key. To
// rotate the key-encryption key, a node lists all data keys with DataKeys, encrypts them with the new key, and
// stores them with ResealDataKeys.
type HeldKey struct {
	UploadRef // for an object, ID is the upload that created the object
	Object    bool
	DataKey   []byte
	Seq       uint64 // for an object, the change number that identifies its version
}

// DataKeys returns one page of data keys. It reads up to limit rows of open uploads and object versions. `after`
// is the position at which the previous page ended, or nil for the first page. The result `seen` is the number of
// rows that were read, and `next` is the position for the next page, or nil at the end.
//
// Uploads are listed before objects, so an upload that is completed during the scan is found at least once.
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

// DataKeys implements Catalog.DataKeys on the given rows.
func DataKeys(rows pebble.Reader, after []byte, limit int) (keys []HeldKey, seen int, next []byte, err error) {
	seen, next, err = walkDataKeys(rows, after, limit, func(held HeldKey, _ Lock) { keys = append(keys, held) })
	return keys, seen, next, err
}

// walkDataKeys reads one page of rows, as Catalog.DataKeys does. It passes each data key to visit, with the lock of
// its row.
func walkDataKeys(rows pebble.Reader, after []byte, limit int, visit func(HeldKey, Lock)) (seen int, next []byte, err error) {
	walk := walkVersionKeys
	if after[0] == txn.RowUpload {
		walk, next = walkUploadKeys, []byte{txn.RowVersion}
	}
	var last []byte
	err = walk(rows, after, func(position []byte, held HeldKey, l Lock) error {
		if seen == limit {
			next = last
			return txn.ErrStop
		}
		if len(held.DataKey) > 0 {
			visit(held, l)
		}
		seen, last = seen+1, bytes.Clone(position)
		return nil
	})
	return seen, next, err
}

func walkUploadKeys(rows pebble.Reader, after []byte, visit func(position []byte, held HeldKey, l Lock) error) error {
	return txn.ScanRange(rows, append(bytes.Clone(after), 0), []byte{txn.RowUpload + 1}, func(key, value []byte) error {
		var u UploadRow
		if err := codec.Decode(value, u.Code); err != nil {
			return err
		}
		return visit(key, HeldKey{UploadRef: u.UploadRef, DataKey: u.DataKey}, u.Lock)
	})
}

// walkVersionKeys visits current and noncurrent versions in one merged pass. The position of each version in the
// pass is its VersionKey, even if the version is current and therefore not stored under that row key. A version
// thus keeps its position when it becomes current or noncurrent. With a separate pass for each kind of row, the
// scan could miss a version that moved from one kind to the other between two pages.
func walkVersionKeys(rows pebble.Reader, after []byte, visit func(position []byte, held HeldKey, l Lock) error) (err error) {
	old, err := rows.NewIter(&pebble.IterOptions{LowerBound: append(bytes.Clone(after), 0), UpperBound: []byte{txn.RowVersion + 1}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, old.Close()) }()
	stopped := false
	version := func(position []byte, o *Object) error {
		err := visit(position, HeldKey{UploadRef: UploadRef{Bucket: o.Bucket, Key: o.Key, ID: o.ID}, Object: true, DataKey: o.DataKey, Seq: o.Seq}, o.Lock)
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

// firstCurrentRow converts a position of walkVersionKeys to the row key at which the scan of current versions
// (txn.RowObject) must resume. valid is false if position is not a valid position of walkVersionKeys.
func firstCurrentRow(position []byte) (key []byte, valid bool) {
	if len(position) == 1 {
		return []byte{txn.RowObject}, position[0] == txn.RowVersion
	}
	bucket, rest, _ := bytes.Cut(position[1:], []byte{0})
	name, valid := Unescape(rest)
	return ObjectKey(string(bucket), name), valid && position[0] == txn.RowVersion
}

// ResealedKey is a stored data key together with its replacement, Sealed, which is the same key encrypted again.
type ResealedKey struct {
	HeldKey
	Sealed []byte
}

// MaxResealedKeys limits the number of keys in one call of ResealDataKeys.
const MaxResealedKeys = 64

// ResealDataKeys replaces each data key with its re-encrypted form. It skips a key whose row no longer holds the
// old value.
func (r *Catalog) ResealDataKeys(ctx context.Context, keys []ResealedKey) error {
	return r.db.Do(ctx, &ResealKeys{keys})
}

// ResealKeys is the command for ResealDataKeys. It is harmless to apply it twice, because it replaces a data key
// only if the row still holds the old encrypted value. A row never returns to that value, because encrypting the
// same key again always gives different bytes.
type ResealKeys struct {
	Keys []ResealedKey
}

func (*ResealKeys) CommandKind() txn.Kind { return txn.KindResealKeys }
func (x *ResealKeys) Code(c *codec.Coder) {
	codec.List(c, &x.Keys, MaxResealedKeys, func(k *ResealedKey, c *codec.Coder) {
		k.UploadRef.Code(c)
		k.codeHolder(c)
		CodeDataKey(c, &k.DataKey)
		CodeDataKey(c, &k.Sealed)
	})
}

// These are the values of the byte that encodes which kind of row holds a data key. Before cluster version 7, the
// byte was a boolean, so only 0 and 1 existed.
const (
	heldByUpload  = 0
	heldByObject  = 1 // an object whose Seq is 0, because it was written before its bucket was versioned
	heldByVersion = 2 // an object version; its Seq is encoded next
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
		if len(k.DataKey) == 0 || sse.Of(k.Sealed).Algorithm != sse.S3 { // a KMS key is re-encrypted instead of its data keys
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

// reseal replaces the key in the row that holds it now. A version may have become current or noncurrent since it
// was read, so reseal tries both of its possible rows.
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

// replace stores k.Sealed as the data key of a row, if the row still has the old value, k.DataKey. `code` is the
// Code method of a variable of the row's type, and `held` points to the DataKey field of that variable.
func (k *ResealedKey) replace(m *Machine, row []byte, code func(*codec.Coder), held *[]byte) error {
	if found, err := m.Get(row, code); err != nil || !found || !bytes.Equal(*held, k.DataKey) {
		return err
	}
	*held = k.Sealed
	return m.Put(row, code)
}
