package catalog

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// versionGenerator is the part of the model test's command generator (see model_test.go) that needs cluster
// version 7: versions, locks, quotas and restores.
type versionGenerator struct {
	// allowed says which features each bucket may enable in this run. Versioning and object lock cannot be turned
	// off, so without a limit every bucket would soon have both.
	allowed map[string]modelFeatures
	keys    []string      // only a few, so that each gets many versions
	offset  time.Duration // the error that all nodes' clocks have in common

	// The state before the current batch of commands.
	versions []objects.Object
	charged  map[modelAccount]modelCharge
	spans    map[string][2]time.Time // the horizon and the last stamp of each bucket
	steps    []*transfer.StepRestore
}

type modelFeatures uint8

const (
	staysUnversioned modelFeatures = iota
	getsVersions
	getsLocks
)

func newVersionGenerator(r *rand.Rand) *versionGenerator {
	g := &versionGenerator{allowed: map[string]modelFeatures{
		"b": getsVersions + modelFeatures(r.IntN(2)), "c": modelFeatures(r.IntN(3)), "bb": modelFeatures(r.IntN(3)),
	}}
	for range 2 + r.IntN(6) {
		g.keys = append(g.keys, modelKeys[1+r.IntN(len(modelKeys)-1)])
	}
	return g
}

// clock returns the wall clock of a random node. The clocks differ by more than the time between two batches.
func (g *generator) clock() time.Time {
	skew := time.Duration(g.Int64N(int64(10 * time.Millisecond)))
	return time.Unix(1800000000, 0).UTC().Add(time.Duration(g.now)*time.Millisecond + g.offset + skew)
}

// sampleVersions reads some versions for the next commands to use, and plans the next step of each restore. It may
// also make the clocks jump.
func (g *generator) sampleVersions(t *testing.T, b *bench, m *model) {
	t.Helper()
	if g.IntN(40) == 0 {
		g.offset = []time.Duration{0, 0, 0, time.Second, 15 * time.Minute, -time.Hour, 366 * 24 * time.Hour}[g.IntN(7)]
	}
	g.versions, g.steps, g.charged, g.spans = nil, nil, m.charged(), map[string][2]time.Time{}
	for _, name := range slices.Sorted(maps.Keys(m.buckets)) {
		bucket := m.buckets[name]
		g.spans[name] = [2]time.Time{bucket.horizon, bucket.stamp}
		if bucket.restore != nil {
			g.sampleRestore(t, b, name)
		}
		for _, key := range slices.Concat(g.keys, []string{g.key(), g.key()}) {
			versions := bucket.keys[key]
			if len(versions) == 0 {
				continue
			}
			want := versions[g.IntN(min(len(versions), []int{1, 4, len(versions)}[g.IntN(3)]))].modelRow
			if m.idOf(want) == "" {
				continue
			}
			v, err := objects.FindVersion(b.DB, name, key, m.idOf(want))
			if err != nil || v == nil {
				t.Fatalf("%s/%q: version %s is missing: %v", name, key, want, err)
			}
			if err := m.sameVersion(&v.Object, want); err != nil {
				t.Fatal(err)
			}
			g.versions, m.digests[modelSeen(v.Object).Digest] = append(g.versions, v.Object), want
		}
	}
}

// sampleRestore plans a step of a restore as a leader does. It may shorten the step, so that the restore takes
// several steps.
func (g *generator) sampleRestore(t *testing.T, b *bench, bucket string) {
	t.Helper()
	at, err := b.reader().BucketRestore(t.Context(), bucket)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := b.reader().PlanRestore(t.Context(), at.RestoreRequest, at.Cursor)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // both an old and a new leader propose the step
		g.steps = append(g.steps, plan.Step(at))
		if len(plan.Changes) > 0 {
			plan.Changes = plan.Changes[:1+g.IntN(len(plan.Changes))]
			plan.Next = plan.Changes[len(plan.Changes)-1].Key
		}
	}
}

func modelSeen(o objects.Object) objects.SeenObject {
	v, err := objects.AsSeen(o)
	if err != nil {
		panic(err)
	}
	return v
}

// versioned returns a random command on versions, locks, quotas or restores.
func (g *generator) versioned() txn.Command {
	g.next++
	id := g.next + 100
	request, bucket, key := testRequest(id), g.bucket(), g.keys[g.IntN(len(g.keys))]
	switch n := g.IntN(100); {
	case len(g.steps) > 0 && n == 0:
		return &transfer.HaltRestore{At: g.steps[g.IntN(len(g.steps))].At}
	case len(g.steps) > 0 && n < 25:
		step := *g.steps[g.IntN(len(g.steps))]
		return &step
	case n < 2:
		return &transfer.BeginRestore{Request: request, RestoreRequest: g.restoreRequest(bucket)}
	case n < 9:
		return &objects.ConfigureBucket{Request: request, BucketChange: g.bucketChange(bucket)}
	case n < 10:
		b := objects.Bucket{Name: bucket, Owner: g.user(), ObjectLock: g.allowed[bucket] == getsLocks}
		if g.allowed[bucket] > staysUnversioned {
			b.Versioning = objects.VersioningEnabled
		}
		return &objects.CreateBucket{Request: request, Bucket: b}
	case n < 12:
		user := g.user()
		return &objects.SetUserQuota{Request: request, UserLimit: objects.UserLimit{User: user, Quota: g.quota(modelAccount{user: user})}}
	case n < 15:
		ref := objects.UploadRef{Bucket: bucket, Key: key, ID: testUpload(id)}
		g.refs = append(g.refs, ref)
		return &objects.CreateUpload{Upload: objects.Upload{UploadRef: ref, Optional: objects.Optional{Lock: g.lock(bucket)}}}
	case n < 20:
		return commitOf(g.ref(), g.part())
	case n < 23:
		return &objects.CompleteUploadCommand{Request: request, CompleteUpload: objects.CompleteUpload{UploadRef: g.ref(), Parts: []objects.CompletePart{{Number: g.part().Number}}}}
	case n < 45 || len(g.versions) == 0:
		put := &objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: bucket, Key: key, ID: testUpload(id), Part: g.part()}}
		if g.IntN(4) == 0 {
			g.addOptional(put)
		}
		put.Lock = g.lock(bucket)
		return put
	case n < 52:
		return &objects.DeleteObject{Request: request, Bucket: bucket, Key: key}
	case n < 62:
		return g.copyVersion(id, bucket, key)
	case n < 80:
		return g.changeVersion(id)
	}
	return g.deleteVersions(id)
}

func (g *generator) anyVersion() objects.Object { return g.versions[g.IntN(len(g.versions))] }

func (g *generator) bucketChange(bucket string) objects.BucketChange {
	change := objects.BucketChange{Bucket: bucket}
	if g.allowed[bucket] > staysUnversioned && g.IntN(2) == 0 {
		change.Versioning = []objects.VersioningState{objects.VersioningEnabled, objects.VersioningEnabled, objects.VersioningSuspended}[g.IntN(3)]
	}
	change.EnableLock = g.allowed[bucket] == getsLocks && g.IntN(4) == 0
	if g.IntN(4) == 0 {
		change.DefaultRetention = &[]objects.DefaultRetention{{Mode: txn.Governance, Years: 1}, {Mode: txn.Compliance, Days: 1}, {}, {}, {}, {}}[g.IntN(6)]
	}
	if g.IntN(2) == 0 {
		q := g.quota(modelAccount{bucket: bucket})
		change.Quota = &q
	}
	return change
}

// quota returns no limit, or limits close to the usage.
func (g *generator) quota(a modelAccount) (q objects.Quota) {
	if g.IntN(4) == 0 {
		q.Bytes = max(1, g.charged[a].Bytes+txn.MinPartSize*(g.Int64N(8)-1)+g.Int64N(3)-1)
	}
	if g.IntN(4) == 0 {
		q.Objects = max(1, g.charged[a].Objects+g.Int64N(8)-1)
	}
	return q
}

// retention returns a retention that is short enough to end during the run, or that has already ended.
func (g *generator) retention() txn.Retention {
	period := []time.Duration{0, 10 * time.Millisecond, 40 * time.Millisecond, 2 * time.Second}[g.IntN(4)]
	return txn.Retention{Mode: []txn.LockMode{txn.Governance, txn.Compliance}[g.IntN(2)], Until: g.clock().Add(period).Truncate(time.Millisecond)}
}

func (g *generator) lock(bucket string) (l objects.Lock) {
	if g.allowed[bucket] != getsLocks && g.IntN(20) > 0 {
		return l
	}
	if g.IntN(3) == 0 {
		l.Retention = g.retention()
	}
	if g.IntN(10) == 0 {
		l.Hold = []objects.LegalHold{objects.HoldOn, objects.HoldOff}[g.IntN(2)]
	}
	return l
}

func (g *generator) copyVersion(id uint64, bucket, key string) txn.Command {
	source := g.anyVersion()
	x := &objects.CopyObjectCommand{Request: testRequest(id), From: modelSeen(source), Bucket: bucket, Key: key, Modified: time.Unix(int64(id), 0).UTC()}
	if g.IntN(4) == 0 {
		g.addOptional(x)
	}
	x.Lock = g.lock(bucket)
	switch g.IntN(6) {
	case 0:
		x.Move, x.Bucket, x.Key, x.Modified, x.Lock = true, source.Bucket, source.Key, source.Modified, objects.Lock{}
		x.Tags = objects.Tags{modelTag: fmt.Sprint("moved ", id)}
	case 1:
		x.Move = true
	case 2, 3, 4:
		x.SourceID = source.Version()
	}
	return x
}

func (g *generator) changeVersion(id uint64) txn.Command {
	o := g.anyVersion()
	x := &objects.ChangeVersion{Request: testRequest(id), From: modelSeen(o), Bypass: g.IntN(3) == 0}
	if g.IntN(4) > 0 {
		x.ID = o.Version()
	}
	if g.IntN(4) == 0 {
		x.Tags = &[]objects.Tags{nil, {modelTag: fmt.Sprint("changed ", id)}}[g.IntN(2)]
	}
	if public := g.IntN(2) == 0; g.IntN(6) == 0 {
		x.PublicRead = &public
	}
	if g.allowed[o.Bucket] != getsLocks && g.IntN(10) > 0 {
		return x
	}
	if g.IntN(3) > 0 {
		x.Retention = &[]txn.Retention{{}, g.retention(), g.retention(), g.retention()}[g.IntN(4)]
	}
	if g.IntN(3) == 0 {
		x.Hold = []objects.LegalHold{objects.HoldOn, objects.HoldOff, objects.HoldOff}[g.IntN(3)]
	}
	return x
}

func (g *generator) deleteVersions(id uint64) txn.Command {
	x := &objects.DeleteVersions{Request: testRequest(id), Bucket: g.anyVersion().Bucket, Bypass: g.IntN(3) == 0}
	for range 1 + g.IntN(5) {
		o := g.anyVersion()
		if o.Bucket != x.Bucket && len(x.List) > 0 {
			continue
		}
		d := objects.VersionDeleteEntry{Key: o.Key, ID: o.Version(), When: objects.DeleteWhen(max(0, g.IntN(7)-3))}
		if seen := modelSeen(o); g.IntN(3) == 0 || d.When == objects.DeleteCurrentIfSeen {
			d.Seen = &seen.Digest
		}
		if d.When == objects.DeleteAlways && g.IntN(8) == 0 {
			d.ID = []objects.VersionID{"", objects.NullVersion}[g.IntN(2)]
		}
		x.List = append(x.List, d)
	}
	return x
}

// restoreRequest mostly picks a time between the horizon and the last change.
func (g *generator) restoreRequest(bucket string) transfer.RestoreRequest {
	q := transfer.RestoreRequest{Bucket: bucket, To: g.clock().Add(-time.Duration(g.IntN(100)) * time.Millisecond), Inexact: g.IntN(3) == 0}
	if span := g.spans[bucket]; !span[0].IsZero() && g.IntN(3) > 0 {
		q.To = span[0].Add(time.Duration(g.Int64N(min(span[1].Sub(span[0]).Milliseconds(), 50)+3)-1) * time.Millisecond)
	}
	if g.IntN(4) == 0 {
		q.Prefix = g.key()
	}
	return q
}
