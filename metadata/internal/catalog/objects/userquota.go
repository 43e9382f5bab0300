package objects

import (
	"context"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A user's quota and total usage are stored together in one row, a key-value pair in the registry's Pebble
// database.

// UserQuota holds a user's limits, and the total usage of all buckets that the user owns. It is stored only for a
// user that has a limit.
type UserQuota struct {
	Quota          Quota
	Bytes, Objects int64

	// Cluster version 8 added OtherRecords and UploadParts. If a row was stored before that version, they are
	// computed and added the next time the row is written. Counted is true if the row contains these two counters.
	OtherRecords int64 // delete markers and open uploads
	UploadParts  int64
	Counted      bool
}

func (q *UserQuota) Charge() Charge { return Charge{q.Bytes, q.Objects, q.OtherRecords, q.UploadParts} }

func (q *UserQuota) setCharge(c Charge) {
	if q.Bytes, q.Objects = c.Bytes, c.Objects; q.Counted {
		q.OtherRecords, q.UploadParts = c.Others, c.Parts
	}
}

func (q *UserQuota) Code(c *codec.Coder) {
	q.Quota.Code(c)
	c.Size(&q.Bytes)
	c.Size(&q.Objects)
	if c.Decoding {
		q.Counted = len(c.Buf) > 0
	}
	if q.Counted {
		c.Size(&q.OtherRecords)
		c.Size(&q.UploadParts)
	}
}

// decodeForCaller decodes the row and clears Counted, which only the state machine needs.
func (q *UserQuota) decodeForCaller(c *codec.Coder) {
	q.Code(c)
	q.Counted = false
}

// userQuota reads the row of a user that has a quota. If the row lacks the counters that cluster version 8 added,
// userQuota computes them from the user's buckets.
func (m *Machine) userQuota(user string) (q UserQuota, err error) {
	if _, err := m.Get(QuotaKey(user), q.Code); err != nil || q.Counted || m.Meta.Version() < txn.Version8 {
		return q, err
	}
	used, _, err := ownedUsage(m.Batch, user)
	q.OtherRecords, q.UploadParts, q.Counted = used.Others, used.Parts, true
	return q, err
}

func QuotaKey(user string) []byte { return txn.RowKey(txn.RowQuota, []byte(user)) }

func (m *Machine) loadLimitedUsers() error {
	m.limitedUsers = map[string]bool{}
	return txn.Scan(m.DB, []byte{txn.RowQuota}, func(key, _ []byte) error {
		m.limitedUsers[string(key[1:])] = true
		return nil
	})
}

// ChargeOwner adds net to the usage of a user, if the user has a quota. It must be called for every change in the
// usage of a bucket, so that the user's usage remains the sum over the user's buckets.
func (m *Machine) ChargeOwner(user string, net Charge) error {
	if net == (Charge{}) || !m.limitedUsers[user] {
		return nil
	}
	q, err := m.userQuota(user)
	if err != nil {
		return err
	}
	q.setCharge(q.Charge().Plus(net))
	return m.Put(QuotaKey(user), q.Code)
}

// UserLimit is a user's quota without the usage. A zero Quota means no limit.
type UserLimit struct {
	User  string
	Quota Quota
}

func (l *UserLimit) ProvisionID() access.ProvisionID {
	return access.ProvisionID{Kind: access.ProvisionQuota, Name: l.User}
}

func (l *UserLimit) Code(c *codec.Coder) {
	c.String(&l.User, txn.MaxNameSize)
	l.Quota.Code(c)
}

// DecodeRow decodes a stored UserQuota and keeps only its limits.
func (l *UserLimit) DecodeRow(c *codec.Coder) {
	var row UserQuota
	row.Code(c)
	l.Quota = row.Quota
}

// SetUserQuota is the command that changes the limits of a user.
type SetUserQuota struct {
	Request layout.RequestID
	UserLimit
}

func (*SetUserQuota) CommandKind() txn.Kind { return txn.KindSetUserQuota }
func (x *SetUserQuota) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.User, txn.MaxNameSize)
	x.Quota.codeChange(c)
}

func (x *SetUserQuota) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) { return m.PutUserQuota(x.User, x.Quota) })
}

// PutUserQuota changes the limits of a user, and computes the user's usage. It deletes the user's row if no limit
// remains. Catalog.SetUserQuota describes how the given Quota is interpreted.
func (m *Machine) PutUserQuota(user string, change Quota) (txn.Result, error) {
	if _, found, err := access.GetUser(m.Batch, user); err != nil || !found {
		return txn.Refuse(txn.ErrUserNotFound), err
	}
	var old UserQuota
	if _, err := m.Get(QuotaKey(user), old.Code); err != nil {
		return txn.Result{}, err
	}
	limit := old.Quota.with(change)
	if limit == (Quota{}) {
		return txn.Result{}, m.DeleteUserQuota(user)
	}
	used, fits, err := ownedUsage(m.Batch, user)
	if err != nil || !fits {
		return txn.Refuse(txn.ErrInvalid), err
	}
	m.limitedUsers[user], m.Touched[txn.BucketTable] = true, true // setting Touched invalidates the cached results of bucketLimited
	q := UserQuota{Quota: limit, Counted: m.Meta.Version() >= txn.Version8}
	q.setCharge(used)
	return txn.Result{}, m.Put(QuotaKey(user), q.Code)
}

func (m *Machine) DeleteUserQuota(user string) error {
	if !m.limitedUsers[user] {
		return nil
	}
	delete(m.limitedUsers, user)
	m.Touched[txn.BucketTable] = true
	return m.Delete(QuotaKey(user))
}

// ownedUsage returns the total usage of a user's buckets. It scans all buckets, because it runs too rarely to
// justify an index by owner. fits is false if the sum is so large that further additions could overflow.
func ownedUsage(rows pebble.Reader, user string) (sum Charge, fits bool, err error) {
	fits = true
	err = txn.Scan(rows, []byte{txn.RowBucket}, func(key, value []byte) error {
		if owner, err := bucketOwner(value); err != nil || string(owner) != user {
			return err
		}
		var u UsageRow
		_, err := txn.GetRow(rows, UsageKey(string(key[1:])), u.Code)
		fits = fits && u.Charge().Bytes <= math.MaxInt64/2-sum.Bytes
		sum = sum.Plus(u.Charge())
		return err
	})
	return sum, fits, err
}

// SetUserQuota changes the limits on the total usage of a user's buckets. A field of 0 removes that limit, and a
// field of KeepLimit leaves it unchanged.
func (r *Catalog) SetUserQuota(ctx context.Context, user string, q Quota) error {
	return r.db.Do(ctx, &SetUserQuota{layout.NewRequestID(), UserLimit{user, q}})
}

// UserQuota returns the quota of a user, or the zero value if there is none.
func (r *Catalog) UserQuota(ctx context.Context, user string) (UserQuota, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (q UserQuota, err error) {
		_, err = txn.GetRow(rows, QuotaKey(user), q.decodeForCaller)
		return q, err
	})
}

// UserQuotas returns all quotas of users, by user ID.
func (r *Catalog) UserQuotas(ctx context.Context) (map[string]UserQuota, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (map[string]UserQuota, error) {
		all := map[string]UserQuota{}
		return all, txn.Scan(rows, []byte{txn.RowQuota}, func(key, value []byte) error {
			var q UserQuota
			err := codec.Decode(value, q.decodeForCaller)
			all[string(key[1:])] = q
			return err
		})
	})
}
