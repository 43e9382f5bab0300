package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// modelState is what a client could read in a bucket at one log index.
type modelState struct {
	stamp   time.Time
	objects map[string]*modelUpload
}

func (b *modelBucket) state() modelState {
	s := modelState{b.stamp, map[string]*modelUpload{}}
	for key, versions := range b.keys {
		if versions[0].payload != nil {
			s.objects[key] = versions[0].payload
		}
	}
	return s
}

// record saves the current state as one that a point-in-time restore may return to.
func (b *modelBucket) record() {
	if b.versioning != 0 {
		b.past = append(b.past, b.state())
	}
}

// modelRestore is a running restore.
type modelRestore struct {
	transfer.RestoreRequest
	id     layout.RequestID
	cursor string
	want   map[string]*modelUpload // the expected objects after the restore; nil if the time is too early to restore exactly
}

func (m *model) beginRestore(x *transfer.BeginRestore) error {
	if err := m.writable(x.Bucket); err != nil {
		return err
	}
	b := m.buckets[x.Bucket]
	stamp := slices.MaxFunc([]time.Time{m.clock(b), b.stamp.Add(time.Millisecond)}, time.Time.Compare)
	switch {
	case b.versioning != objects.VersioningEnabled:
		return txn.ErrBucketState
	case !x.To.Before(stamp):
		return txn.ErrFutureRestore
	case x.To.Before(b.horizon) && !x.Inexact:
		return txn.ErrBeforeHorizon
	}
	b.stamp, b.restore = stamp, &modelRestore{RestoreRequest: x.RestoreRequest, id: x.Request}
	if x.To.Before(b.horizon) {
		return nil
	}
	// The expected result comes from a recorded state, not from the versions that are left.
	then := b.past[0]
	for _, s := range b.past {
		if !s.stamp.After(x.To) {
			then = s
		}
	}
	b.restore.want = b.state().objects
	maps.DeleteFunc(b.restore.want, func(key string, _ *modelUpload) bool { return strings.HasPrefix(key, x.Prefix) })
	for key, payload := range then.objects {
		if strings.HasPrefix(key, x.Prefix) {
			b.restore.want[key] = payload
		}
	}
	return nil
}

func (m *model) stepRestore(x *transfer.StepRestore) error {
	b := m.buckets[x.At.Bucket]
	if b == nil || b.restore == nil || b.restore.id != x.At.ID || b.restore.cursor != x.At.Cursor {
		return txn.ErrRestoreChanged
	}
	r := b.restore
	for _, key := range slices.Sorted(maps.Keys(b.keys)) {
		if strings.HasPrefix(key, r.Prefix) && key > r.cursor && (x.Next == "" || key <= x.Next) {
			m.restoreKey(b, key, slices.ContainsFunc(x.Changes, func(c transfer.RestoreChange) bool { return c.Key == key }))
		}
	}
	if r.cursor = x.Next; x.Next != "" {
		return nil
	}
	b.restore = nil
	m.slots.note(topology.Event{Kind: transfer.EventBucketRestore})
	if r.want == nil {
		m.reached["an inexact restore ends"]++
		return nil
	}
	m.reached["an exact restore ends"]++
	if got := b.state().objects; !maps.Equal(got, r.want) {
		return fmt.Errorf("the bucket as it was at %s, %v, but the restore gives %v", r.To, r.want, got)
	}
	return nil
}

// restoreKey restores one key. It decides independently of the leader's plan, unless two versions have the same
// data and tags. It then follows the plan, because the versions may still differ in fields that the model lacks.
func (m *model) restoreKey(b *modelBucket, key string, planned bool) {
	versions, to := b.keys[key], b.restore.To
	var then modelVersion
	at := slices.IndexFunc(versions, func(v modelVersion) bool { return v.serial <= b.base || !v.modified.After(to) })
	if at >= 0 {
		then = versions[at]
	}
	same := then.payload == versions[0].payload && (then.payload == nil || then.mark == versions[0].mark && !planned)
	if at == 0 || same || at > 0 && !then.superseded.After(to) {
		return
	}
	m.push(b.restore.Bucket, key, modelRow{payload: then.payload, size: then.size, mark: then.mark})
	m.reached["a restore changes a key"]++
}

func (m *model) abortRestore(at transfer.RestorePosition) error {
	b := m.buckets[at.Bucket]
	if b == nil || b.restore == nil || b.restore.id != at.ID {
		return txn.ErrRestoreChanged
	}
	b.restore = nil
	return nil
}
