package objects

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Delete markers, open uploads, their parts and empty objects take space in the registry, but no
// bytes of a quota. From Version8 on, every quota therefore also limits their number. These constants
// are part of the state machine, and must not change.
const (
	baseRecords    = 256      // that even the smallest quota allows
	bytesPerRecord = 256      // of a quota without an object limit
	bytesPerPart   = 64 << 10 // far below MinPartSize, so only tiny parts reach the limit
)

// RecordLimit returns how many versions, delete markers and open uploads the quota allows together,
// or 0 if there is no quota. It leaves space for a delete marker above each object.
func (q Quota) RecordLimit() int64 {
	switch {
	case q.Objects > 0:
		return baseRecords + 2*q.Objects
	case q.Bytes > 0:
		return baseRecords + q.Bytes/bytesPerRecord
	}
	return 0
}

// exceeded is Quota.exceeded with the limits on records.
func (m *Machine) exceeded(q Quota, used, net Charge) *txn.QuotaError {
	if e := q.exceeded(used, net); e != nil || m.Meta.Version() < txn.Version8 {
		return e
	}
	added := net.Objects + net.Others
	if limit := q.RecordLimit(); limit > 0 && added > 0 && used.Objects+used.Others+added > limit {
		return &txn.QuotaError{Records: true, Limit: limit}
	}
	if limit := int64(txn.MaxParts) + q.Bytes/bytesPerPart; q.Bytes > 0 && net.Parts > 0 && used.Parts+net.Parts > limit {
		return &txn.QuotaError{Records: true, Limit: limit}
	}
	return nil
}

// AdmitMarker checks the quotas for a delete marker. One that hides an object is always accepted.
func (b *BucketState) AdmitMarker(hidden *VersionRow, delta Usage) (txn.Result, error) {
	if hidden != nil && !hidden.DeleteMarker {
		return txn.Result{}, nil
	}
	return b.M.Admit(UsageChange{b, delta})
}
