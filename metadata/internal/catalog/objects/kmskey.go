package objects

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file keeps a KMS key from being deleted while data needs it.
//
// No index lists the versions and uploads that use a key, so a deletion scans them all, in steps, while clients
// keep writing. The key's row holds the progress of the scan. Writing a row that would prevent the deletion clears
// that progress (see noteKMSKeyUse), because the scan may already have passed the row. Each step, and the deletion
// itself, succeeds only if the key's row is unchanged. After the deletion, CheckKMSKey refuses the writes that were
// still in progress.

// CodeDataKey encodes or decodes a stored data key.
func CodeDataKey(c *codec.Coder, dataKey *[]byte) {
	if c.Bytes(dataKey, sse.MaxDataKey); len(*dataKey) > txn.MaxDataKeySize || sse.Of(*dataKey).IsKMS() {
		txn.Needs(c, txn.Version9)
	}
}

// KMSKeyOf reads the KMS key that encrypts a data key. k is nil if the data key is not for SSE-KMS, or if the key
// was deleted.
func KMSKeyOf(rows pebble.Reader, dataKey []byte) (k *access.KMSKey, deleted bool, err error) {
	h, _, isKMS := sse.SplitDataKey(dataKey)
	if !isKMS {
		return nil, false, nil
	}
	k = &access.KMSKey{}
	if _, err := txn.GetRow(rows, access.ItemKey(access.ItemKMSKey, h.KeyName()), k.Code); err != nil || k.Version(h.Version) == nil {
		return nil, err == nil, err
	}
	return k, false, nil
}

// CheckKMSKey refuses new data whose data key is encrypted with a KMS key that is deleted or disabled.
func (m *Machine) CheckKMSKey(dataKey []byte) (txn.Result, error) {
	k, deleted, err := KMSKeyOf(m.Batch, dataKey)
	switch {
	case deleted:
		return txn.Refuse(txn.ErrKMSKeyNotFound), nil
	case k != nil && k.Disabled:
		return txn.Refuse(txn.ErrKMSKeyDisabled), nil
	}
	return txn.Result{}, err
}

// noteKMSKeyUse must be called whenever the row of a version or an upload is written. It cancels a deletion of the
// row's KMS key, if the row could prevent that deletion.
func (m *Machine) noteKMSKeyUse(o *Optional) error {
	k, _, err := KMSKeyOf(m.Batch, o.DataKey)
	if k == nil || k.Deletion.Cursor == "" || k.Deletion.AllowDataLoss && o.Lock.Mode == 0 && o.Lock.Hold != HoldOn {
		return err
	}
	k.Deletion = access.KMSKeyDeletion{}
	return m.Put(access.ItemKey(k.ItemID()), k.Code)
}

// DeleteKMSKey is the command that deletes a key after the last step of the scan.
type DeleteKMSKey struct {
	Request layout.RequestID
	Name    string
	Was     [16]byte // digest of the key's row before that step
}

func (*DeleteKMSKey) CommandKind() txn.Kind { return txn.KindDeleteKMSKey }
func (x *DeleteKMSKey) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Name, access.MaxAccessNameSize)
	c.Fixed(x.Was[:])
}

func (x *DeleteKMSKey) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version9, x.Request, func() (txn.Result, error) {
		var k access.KMSKey
		row := access.ItemKey(access.ItemKMSKey, x.Name)
		if found, err := m.Get(row, k.Code); err != nil || !found {
			return txn.Refuse(txn.ErrKMSKeyNotFound), err
		}
		if is, err := txn.Digest16(k.Code); err != nil || is != x.Was || k.Deletion.Cursor == "" {
			return txn.Refuse(txn.ErrAccessChanged), err
		}
		// After a restore from a backup, a version may lack a lock that it got later; see restorehold.go.
		if held, err := m.Has(holdKey()); err != nil || held && k.Deletion.AllowDataLoss {
			return txn.Refuse(txn.ErrRegistryHold), err
		}
		return txn.Result{}, m.Delete(row)
	})
}

// KMSKeyInUseError names the first version or upload found that prevents the deletion of a key.
type KMSKeyInUseError struct {
	Bucket, Key string
	Upload      bool // an open upload, not a version
	Locked      bool // the version is under retention or a legal hold, so no override helps
}

func (e *KMSKeyInUseError) Error() string {
	what, state := "a version of", ""
	if e.Upload {
		what = "an open upload to"
	} else if e.Locked {
		state = ", which is under retention or a legal hold"
	}
	return fmt.Sprintf("the KMS key encrypts %s %q in bucket %q%s", what, e.Key, e.Bucket, state)
}

// KMSKeyDeletionStep is a request for one step of a key's deletion.
type KMSKeyDeletionStep struct {
	Name          string
	AllowDataLoss bool      // delete the key even if it encrypts versions or uploads, unless one is locked
	Now           time.Time // the wall clock, which says whether a retention has ended
	Rows          int       // how many versions and uploads to check, at least 1
}

// StepKMSKeyDeletion checks the next rows, and deletes the key if they were the last. Call it until deleted is
// true. It returns a *KMSKeyInUseError if a row prevents the deletion, and ErrAccessChanged if the key was changed
// or used during the step. The scan starts over if the key was used between two steps.
func (r *Catalog) StepKMSKeyDeletion(ctx context.Context, s KMSKeyDeletionStep) (checked int, deleted bool, err error) {
	keys := access.New(r.db)
	found, err := keys.KMSKey(ctx, s.Name, txn.ReadCurrent)
	if err != nil {
		return 0, false, err
	}
	k := *found
	advance := func(cursor []byte) error {
		was := k
		k.Deletion = access.KMSKeyDeletion{Scan: layout.NewRequestID(), Cursor: string(cursor), AllowDataLoss: s.AllowDataLoss}
		return keys.ChangeKMSKey(ctx, was, k)
	}
	if k.Deletion.Cursor == "" || k.Deletion.AllowDataLoss != s.AllowDataLoss {
		if err := advance([]byte{txn.RowUpload}); err != nil {
			return 0, false, err
		}
	}
	var next []byte
	err = r.db.Read(ctx, func(rows pebble.Reader) (err error) {
		checked, next, err = s.scan(rows, &k)
		return err
	})
	if err != nil {
		return checked, false, err
	}
	if next != nil {
		return checked, false, advance(next)
	}
	digest, err := txn.Digest16(k.Code)
	if err == nil {
		err = r.db.Do(ctx, &DeleteKMSKey{Request: layout.NewRequestID(), Name: k.Name, Was: digest})
	}
	return checked, err == nil, err
}

// scan checks the rows after the key's cursor. next is nil if none remain.
func (s KMSKeyDeletionStep) scan(rows pebble.Reader, k *access.KMSKey) (checked int, next []byte, err error) {
	position, err := txn.ReadPosition(rows)
	if err != nil {
		return 0, nil, err
	}
	calendar, err := ReadCalendar(rows, s.Now)
	if err != nil {
		return 0, nil, err
	}
	var use error
	checked, next, err = walkDataKeys(rows, []byte(k.Deletion.Cursor), s.Rows, func(held HeldKey, l Lock) {
		h, _, isKMS := sse.SplitDataKey(held.DataKey)
		if use != nil || !isKMS || h.KeyName() != k.Name || k.Version(h.Version) == nil {
			return
		}
		locked := held.Object && (l.Hold == HoldOn || l.Mode != 0 && l.Until.After(s.Now) || l.Mode == txn.Compliance && l.NotBefore > position.Time)
		locked = locked || held.Object && l.Mode == txn.Governance && l.catchUpLeft(calendar, s.Now, position.Time) > 0
		if held.Hidden() {
			held.Bucket, held.Key = held.Destination()
		}
		if locked || !s.AllowDataLoss {
			use = &KMSKeyInUseError{Bucket: held.Bucket, Key: held.Key, Upload: !held.Object, Locked: locked}
		}
	})
	return checked, next, errors.Join(err, use)
}
