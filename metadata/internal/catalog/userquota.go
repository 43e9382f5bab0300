package catalog

import (
	"context"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// UserQuota is a user's limits, and the usage of all buckets that the user owns. Only a user with
// a limit has this row.
type UserQuota struct {
	Quota          Quota
	Bytes, Objects int64

	// These are counted from the first change at Version8 on.
	OtherRecords int64 // delete markers and open uploads
	UploadParts  int64
	counted      bool
}

func (q *UserQuota) charge() charge { return charge{q.Bytes, q.Objects, q.OtherRecords, q.UploadParts} }

func (q *UserQuota) setCharge(c charge) {
	if q.Bytes, q.Objects = c.bytes, c.objects; q.counted {
		q.OtherRecords, q.UploadParts = c.others, c.parts
	}
}

func (q *UserQuota) code(c *codec.Coder) {
	q.Quota.code(c)
	c.Size(&q.Bytes)
	c.Size(&q.Objects)
	if c.Decoding {
		q.counted = len(c.Buf) > 0
	}
	if q.counted {
		c.Size(&q.OtherRecords)
		c.Size(&q.UploadParts)
	}
}

// decodeForCaller leaves out what only the state machine needs.
func (q *UserQuota) decodeForCaller(c *codec.Coder) {
	q.code(c)
	q.counted = false
}

// userQuota reads the row of a user who has one, and adds the counters that Version8 introduced.
func (m *Machine) userQuota(user string) (q UserQuota, err error) {
	if _, err := m.get(quotaKey(user), q.code); err != nil || q.counted || m.meta.version() < Version8 {
		return q, err
	}
	used, _, err := ownedUsage(m.batch, user)
	q.OtherRecords, q.UploadParts, q.counted = used.others, used.parts, true
	return q, err
}

func quotaKey(user string) []byte { return rowKey(rowQuota, []byte(user)) }

func (m *Machine) loadLimitedUsers() error {
	m.limitedUsers = map[string]bool{}
	return scan(m.db, []byte{rowQuota}, func(key, _ []byte) error {
		m.limitedUsers[string(key[1:])] = true
		return nil
	})
}

// chargeOwner keeps a user's usage equal to that of the user's buckets. Call it for every change.
func (m *Machine) chargeOwner(user string, net charge) error {
	if net == (charge{}) || !m.limitedUsers[user] {
		return nil
	}
	q, err := m.userQuota(user)
	if err != nil {
		return err
	}
	q.setCharge(q.charge().plus(net))
	return m.put(quotaKey(user), q.code)
}

// UserLimit is the quota of a user without its usage. The zero Quota means that there is none.
type UserLimit struct {
	User  string
	Quota Quota
}

func (l *UserLimit) provisionID() ProvisionID { return ProvisionID{ProvisionQuota, l.User} }

func (l *UserLimit) code(c *codec.Coder) {
	c.String(&l.User, maxNameSize)
	l.Quota.code(c)
}

// decodeRow takes the limits from a rowQuota.
func (l *UserLimit) decodeRow(c *codec.Coder) {
	var row UserQuota
	row.code(c)
	l.Quota = row.Quota
}

// setUserQuota changes the limits of a user.
type setUserQuota struct {
	Request layout.RequestID
	UserLimit
}

func (*setUserQuota) kind() commandKind { return kindSetUserQuota }
func (x *setUserQuota) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.User, maxNameSize)
	x.Quota.codeChange(c)
}

func (x *setUserQuota) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) { return m.putUserQuota(x.User, x.Quota) })
}

func (m *Machine) putUserQuota(user string, change Quota) (Result, error) {
	if _, found, err := getUser(m.batch, user); err != nil || !found {
		return refuse(ErrUserNotFound), err
	}
	var old UserQuota
	if _, err := m.get(quotaKey(user), old.code); err != nil {
		return Result{}, err
	}
	limit := old.Quota.with(change)
	if limit == (Quota{}) {
		return Result{}, m.deleteUserQuota(user)
	}
	used, fits, err := ownedUsage(m.batch, user)
	if err != nil || !fits {
		return refuse(ErrInvalid), err
	}
	m.limitedUsers[user], m.touched[bucketTable] = true, true // see bucketLimited
	q := UserQuota{Quota: limit, counted: m.meta.version() >= Version8}
	q.setCharge(used)
	return Result{}, m.put(quotaKey(user), q.code)
}

func (m *Machine) deleteUserQuota(user string) error {
	if !m.limitedUsers[user] {
		return nil
	}
	delete(m.limitedUsers, user)
	m.touched[bucketTable] = true
	return m.delete(quotaKey(user))
}

// ownedUsage adds up the buckets of a user. Quotas change too rarely to keep an index for it.
// fits is false if the sum is so large that counting on could overflow.
func ownedUsage(rows pebble.Reader, user string) (sum charge, fits bool, err error) {
	fits = true
	err = scan(rows, []byte{rowBucket}, func(key, value []byte) error {
		if owner, err := bucketOwner(value); err != nil || string(owner) != user {
			return err
		}
		var u usageRow
		_, err := getRow(rows, usageKey(string(key[1:])), u.code)
		fits = fits && u.charge().bytes <= math.MaxInt64/2-sum.bytes
		sum = sum.plus(u.charge())
		return err
	})
	return sum, fits, err
}

// SetUserQuota changes the limits on all buckets that a user owns. A limit of 0 is removed, and
// KeepLimit stays as it is.
func (r *Catalog) SetUserQuota(ctx context.Context, user string, q Quota) error {
	return r.do(ctx, &setUserQuota{layout.NewRequestID(), UserLimit{user, q}})
}

// UserQuota returns the quota of a user, or the zero value if there is none.
func (r *Catalog) UserQuota(ctx context.Context, user string) (UserQuota, error) {
	return query(ctx, r, func(rows pebble.Reader) (q UserQuota, err error) {
		_, err = getRow(rows, quotaKey(user), q.decodeForCaller)
		return q, err
	})
}

// UserQuotas returns all quotas of users, by user ID.
func (r *Catalog) UserQuotas(ctx context.Context) (map[string]UserQuota, error) {
	return query(ctx, r, func(rows pebble.Reader) (map[string]UserQuota, error) {
		all := map[string]UserQuota{}
		return all, scan(rows, []byte{rowQuota}, func(key, value []byte) error {
			var q UserQuota
			err := codec.Decode(value, q.decodeForCaller)
			all[string(key[1:])] = q
			return err
		})
	})
}
