package catalog

import (
	"maps"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// This file has the quotas of the reference model in model_test.go.

// modelAccount identifies a bucket or a user.
type modelAccount struct{ bucket, user string }

// modelCharge is what counts against a quota. Records are versions, delete markers and open uploads.
type modelCharge struct{ Bytes, Objects, Records int64 }

// charged returns what counts against the quota of each bucket and owner.
func (m *model) charged() map[modelAccount]modelCharge {
	all := map[modelAccount]modelCharge{}
	for name, u := range m.usage() {
		for _, a := range []modelAccount{{bucket: name}, {user: m.access.owners[name]}} {
			c := all[a]
			c.Bytes += u.Bytes + u.NoncurrentBytes + u.UploadBytes
			c.Objects += u.Objects + u.NoncurrentObjects
			c.Records += u.Objects + u.NoncurrentObjects + u.DeleteMarkers + u.Uploads
			all[a] = c
		}
	}
	return all
}

// exceeds reports whether a change has raised a charge above a quota. No run has enough parts to reach their limit.
func (m *model) exceeds(q objects.Quota, before, after modelCharge) bool {
	above := func(limit, before, after int64) bool { return limit > 0 && after > max(limit, before) }
	var records int64
	switch {
	case m.version < txn.Version8:
	case q.Objects > 0:
		records = 256 + 2*q.Objects
	case q.Bytes > 0:
		records = 256 + q.Bytes/256
	}
	return above(q.Bytes, before.Bytes, after.Bytes) || above(q.Objects, before.Objects, after.Objects) ||
		above(records, before.Records, after.Records)
}

// removeWithinQuota is like remove, but a delete marker that hides no object must fit the quotas.
func (m *model) removeWithinQuota(bucket, key string) (outcome modelOutcome) {
	if m.current(bucket, key) != nil {
		return m.remove(bucket, key)
	}
	if err := m.withinQuota(func() { outcome = m.remove(bucket, key) }); err != nil {
		return modelOutcome{err: err}
	}
	return outcome
}

// withinQuota makes a change, and rolls the buckets back if it raised any usage above a limit. The
// caller must roll back changes to uploads.
func (m *model) withinQuota(change func()) error {
	before, saved, events := m.charged(), map[string]modelBucket{}, len(m.slots.events)
	for name, b := range m.buckets {
		saved[name] = *b
		b.keys = maps.Clone(b.keys)
	}
	stamped := m.stamped
	change()
	for a, after := range m.charged() {
		limit, kind := m.access.quotas[a.user], "user"
		if a.bucket != "" {
			limit, kind = m.buckets[a.bucket].quota, "bucket"
		}
		if m.exceeds(limit, before[a], after) {
			for name, b := range m.buckets {
				*b = saved[name]
			}
			m.slots.events = m.slots.events[:events]
			m.stamped = stamped
			m.reached["a "+kind+" quota is exceeded"]++
			return txn.ErrQuotaExceeded
		}
	}
	return nil
}

func (a *accessModel) setQuota(user string, q objects.Quota) error {
	if _, found := a.users[user]; !found {
		return txn.ErrUserNotFound
	}
	if a.quotas[user] = q; q == (objects.Quota{}) {
		delete(a.quotas, user)
	}
	return nil
}
