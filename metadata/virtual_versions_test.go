package metadata

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/history"
)

// versionedBuckets provides the simulated clients with a bucket that has versioning, object lock and a quota. It
// switches to a new bucket before the recorded operations on the old one become expensive to check for
// linearizability.
type versionedBuckets struct {
	mu      sync.Mutex
	number  int
	current *versionedBucket
}

type versionedBucket struct {
	*history.Workload
	name           string
	created        atomic.Bool
	asked, unknown atomic.Int64
}

func (v *versionedBuckets) pick() *versionedBucket {
	v.mu.Lock()
	defer v.mu.Unlock()
	if b := v.current; b == nil || b.asked.Load() >= 3*subjectLength || b.unknown.Load() >= 2*subjectUnknown {
		v.number++
		name := fmt.Sprint("versioned-", v.number)
		v.current = &versionedBucket{Workload: history.NewWorkload(name, MinPartSize), name: name}
	}
	return v.current
}

// askVersioned performs one random operation on a versioned bucket, and records its result.
func (w *world) askVersioned(ctx context.Context, c *history.Client, b *versionedBucket, p *process, rng *rand.Rand) {
	if !b.created.Load() {
		err := p.CreateBucket(ctx, Bucket{Name: b.name, Owner: "me", Versioning: VersioningEnabled, ObjectLock: true})
		if (errors.Is(err, ErrBucketExists) || w.outcomeOf(0, err) == history.OK) && !p.dead.Load() {
			b.created.Store(true)
		}
		return
	}
	b.asked.Add(1)
	in, part := b.Next(rng), p.part(1)
	if in.Kind == history.PutObject || in.Kind == history.PutPart {
		in.Parts = []history.Part{historyPart(part)}
	}
	pending := c.Begin(in)
	out, err := p.performVersioned(ctx, in, part)
	if out.Outcome = w.outcomeOf(in.Kind, err); out.Outcome == history.Unknown || p.dead.Load() {
		out = history.Output{}
		if !in.Kind.Reads() {
			b.unknown.Add(1)
		}
	}
	pending.End(out)
	b.Learn(in, out)
	w.hit("versioned: " + out.Outcome.String())
}

func (p *process) performVersioned(ctx context.Context, in history.Input, part Part) (history.Output, error) {
	switch in.Kind {
	case history.SetQuota:
		return history.Output{}, p.ConfigureBucket(ctx, BucketChange{Bucket: in.Bucket, Quota: &Quota{Bytes: in.Quota.Bytes, Objects: in.Quota.Objects}})
	case history.ListVersions:
		return p.listVersions(ctx, in.Bucket)
	case history.PutObject:
		put := PutObject{Bucket: in.Bucket, Key: in.Key, ID: layout.NewUploadID(), Part: part}
		put.Lock.Retention = retentionFrom(in.Lock)
		o, err := p.PutObject(ctx, put)
		return history.Output{ETag: o.ETag, Version: string(o.VersionID)}, err
	case history.GetObject, history.HeadObject:
		return p.readVersion(ctx, in)
	case history.DeleteObject:
		return p.deleteVersion(ctx, in)
	case history.SetRetention, history.SetHold:
		return history.Output{}, p.changeLock(ctx, in)
	case history.Initiate:
		ref := UploadRef{Bucket: in.Bucket, Key: in.Key, ID: layout.NewUploadID()}
		return history.Output{Upload: ref.ID.String()}, p.CreateUpload(ctx, Upload{UploadRef: ref, Created: time.Now()})
	}
	id, err := layout.ParseUploadID(in.Upload)
	if err != nil {
		return history.Output{}, err
	}
	ref := UploadRef{Bucket: in.Bucket, Key: in.Key, ID: id}
	switch in.Kind {
	case history.PutPart:
		return history.Output{ETag: in.Parts[0].ETag}, p.CommitPart(ctx, ref, part)
	case history.Complete:
		o, err := p.CompleteUpload(ctx, CompleteUpload{UploadRef: ref, Parts: []CompletePart{{Number: 1}}})
		return history.Output{ETag: o.ETag, Version: string(o.VersionID)}, err
	}
	return history.Output{}, p.AbortUpload(ctx, ref)
}

func (p *process) listVersions(ctx context.Context, bucket string) (out history.Output, err error) {
	page, err := p.ObjectVersions(ctx, bucket, VersionQuery{Limit: 1000})
	for _, v := range page.Versions {
		out.Versions = append(out.Versions, history.Version{Key: v.Key, ID: string(v.VersionID), ETag: v.ETag})
	}
	return out, err
}

func (p *process) readVersion(ctx context.Context, in history.Input) (history.Output, error) {
	o, parts, err := p.VersionParts(ctx, in.Bucket, in.Key, VersionID(in.Version))
	if err != nil {
		return history.Output{}, err
	}
	if o.DeleteMarker {
		return history.Output{Marker: true, Version: string(o.VersionID)}, ErrObjectNotFound
	}
	lock := history.Lock{Hold: o.Lock.Hold == HoldOn}
	if o.Lock.Mode != 0 {
		lock.Mode, lock.Until = map[LockMode]history.Mode{Governance: history.Governance, Compliance: history.Compliance}[o.Lock.Mode], o.Lock.Until.Unix()
	}
	return history.Output{ETag: o.ETag, Size: o.Size, Parts: historyParts(parts, false), Version: string(o.VersionID), Lock: &lock}, nil
}

func (p *process) deleteVersion(ctx context.Context, in history.Input) (history.Output, error) {
	if in.Version == "" {
		d, err := p.DeleteCurrent(ctx, in.Bucket, in.Key, nil)
		return history.Output{Version: string(d.VersionID), Marker: d.DeleteMarker}, err
	}
	outcomes, err := p.DeleteVersions(ctx, in.Bucket, []VersionDelete{{Key: in.Key, ID: VersionID(in.Version)}}, in.Bypass)
	if err != nil {
		return history.Output{}, err
	}
	return history.Output{Marker: outcomes[0].DeleteMarker}, outcomes[0].Err
}

// changeLock reads the version and changes it, and starts over if another client was faster.
func (p *process) changeLock(ctx context.Context, in history.Input) error {
	change := VersionChange{ByID: true, Bypass: in.Bypass}
	switch retention := retentionFrom(in.Lock); {
	case in.Kind == history.SetRetention:
		change.Retention = &retention
	case in.Lock.Hold:
		change.Hold = HoldOn
	default:
		change.Hold = HoldOff
	}
	for {
		var err error
		if change.Seen, err = p.ObjectVersion(ctx, in.Bucket, in.Key, VersionID(in.Version)); err != nil {
			return err
		}
		if change.Seen.DeleteMarker {
			return ErrObjectNotFound
		}
		if err := p.ChangeVersion(ctx, change); !errors.Is(err, ErrObjectChanged) {
			return err
		}
	}
}

func retentionFrom(l history.Lock) Retention {
	if l.Mode == 0 {
		return Retention{}
	}
	return Retention{Mode: map[history.Mode]LockMode{history.Governance: Governance, history.Compliance: Compliance}[l.Mode], Until: time.Unix(l.Until, 0).UTC()}
}
