package catalog

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// modelBucket is a bucket in the reference model of model_test.go. It keeps each key as a list of versions. It has
// no counters and no index, and always recounts its usage. The lists are never changed in place, so a shallow copy
// is a snapshot.
type modelBucket struct {
	versioning objects.VersioningState
	objectLock bool
	retention  objects.DefaultRetention
	quota      objects.Quota
	keys       map[string][]modelVersion // newest first

	stamp, horizon time.Time
	base           int // versions up to this serial number count as older than any time

	restore *modelRestore // nil unless a restore is running
	past    []modelState  // the states since base, for checking point-in-time restores
}

// modelVersion is a version or a delete marker.
type modelVersion struct {
	modelRow
	superseded time.Time // zero while it is current
}

// modelRow is what a client sees of a version. Where a command identifies a version by its digest, the model
// compares these.
type modelRow struct {
	serial     int          // numbers the versions in order of creation; the real ID is learned from the state machine
	payload    *modelUpload // nil for a delete marker
	size       int64
	null       bool
	appendable bool
	mark       string // see modelMark
	modified   time.Time
	lock       objects.Lock
}

func newModelBucket() *modelBucket { return &modelBucket{keys: map[string][]modelVersion{}} }

// current returns the newest version of a key, unless that is a delete marker.
func (m *model) current(bucket, key string) *modelVersion {
	if b := m.buckets[bucket]; b != nil && len(b.keys[key]) > 0 && b.keys[key][0].payload != nil {
		return &b.keys[key][0]
	}
	return nil
}

// payloads yields the upload of every version. A shared upload is yielded once for each version.
func (m *model) payloads() iter.Seq[*modelUpload] {
	return func(yield func(*modelUpload) bool) {
		for _, b := range m.buckets {
			for _, versions := range b.keys {
				for _, v := range versions {
					if v.payload != nil && !yield(v.payload) {
						return
					}
				}
			}
		}
	}
}

// writable returns an error if no object in the bucket can be written.
func (m *model) writable(bucket string) error {
	switch b := m.buckets[bucket]; {
	case b == nil:
		return txn.ErrBucketNotFound
	case b.restore != nil:
		return txn.ErrBucketRestoring
	}
	return nil
}

// idOf returns the ID of a version, or "" if no result or listing has shown it yet.
func (m *model) idOf(v modelRow) objects.VersionID {
	if v.null {
		return objects.NullVersion
	}
	return m.ids[v.serial]
}

// indexOf returns the position of a version in the list of its key, or -1.
func (m *model) indexOf(b *modelBucket, key string, id objects.VersionID) int {
	return slices.IndexFunc(b.keys[key], func(v modelVersion) bool { return id == "" || m.idOf(v.modelRow) == id })
}

// clock returns the wall clock of the command, or the bucket's last timestamp if the command has none.
func (m *model) clock(b *modelBucket) time.Time {
	if m.now.IsZero() {
		return b.stamp
	}
	return m.now.Truncate(time.Millisecond)
}

// tick sets the timestamp for a change in a versioned bucket. All changes of one command share a timestamp, and so
// do all changes of one restore.
func (m *model) tick(b *modelBucket) {
	if b.restore != nil || slices.Contains(m.stamped, b) {
		return
	}
	m.stamped = append(m.stamped, b)
	switch now := m.clock(b); {
	case b.stamp.Sub(now) > 15*time.Minute:
		b.stamp, b.horizon, b.base = now, now, m.serial
		b.past = []modelState{b.state()}
		m.slots.note(topology.Event{Kind: topology.EventBucketClock})
		m.reached["a clock is corrected"]++
	case now.After(b.stamp):
		b.stamp = now
	}
}

// push makes a new version current. Unless versioning is enabled, it replaces the null version.
func (m *model) push(bucket, key string, v modelRow) modelRow {
	b := m.buckets[bucket]
	if b.versioning != 0 {
		m.tick(b)
		v.modified, v.appendable = b.stamp, false
	}
	m.serial++
	v.serial, v.null = m.serial, b.versioning != objects.VersioningEnabled
	if d := b.retention; d.Mode != 0 && v.lock.Mode == 0 && v.payload != nil {
		v.lock.Retention = txn.Retention{Mode: d.Mode, Until: b.stamp.AddDate(d.Years, 0, d.Days)}
		v.lock.NotBefore = m.slots.now + layout.RegistryTime(v.lock.Until.Sub(b.stamp).Milliseconds())
		m.reached["default retention applies"]++
	}
	old := slices.Clone(b.keys[key])
	if len(old) > 0 {
		old[0].superseded, old[0].appendable = b.stamp, false
	}
	if at := m.indexOf(b, key, objects.NullVersion); v.null && at >= 0 {
		b.forget(old, at)
		old = slices.Delete(old, at, at+1)
		if at > 0 {
			m.reached["a noncurrent null version is replaced"]++
		}
	}
	b.keys[key] = slices.Insert(old, 0, modelVersion{modelRow: v})
	b.record()
	return v
}

// forget raises the horizon, the earliest time that can be restored exactly, past the period in which a deleted
// version was current.
func (b *modelBucket) forget(versions []modelVersion, at int) {
	end := versions[at].superseded
	if at == 0 || end.After(b.stamp) {
		end = b.stamp
	}
	if end.After(b.horizon) {
		b.horizon = end
	}
}

// destroy removes a version permanently.
func (m *model) destroy(b *modelBucket, key string, at int) {
	versions := slices.Clone(b.keys[key])
	if lone := len(versions) == 1 && versions[0].payload == nil; b.versioning != 0 && !lone {
		if at == 0 {
			m.tick(b)
		}
		b.forget(versions, at)
	}
	if versions = slices.Delete(versions, at, at+1); len(versions) == 0 {
		delete(b.keys, key)
	} else {
		versions[0].superseded = time.Time{}
		b.keys[key] = versions
	}
	b.record()
}

// remove is a delete without a version ID.
func (m *model) remove(bucket, key string) modelOutcome {
	b := m.buckets[bucket]
	if b.versioning != 0 {
		marker := m.push(bucket, key, modelRow{})
		return modelOutcome{created: &marker}
	}
	delete(b.keys, key)
	return modelOutcome{}
}

func (b *modelBucket) replace(key string, at int, v modelRow) {
	b.keys[key] = slices.Clone(b.keys[key])
	b.keys[key][at].modelRow = v
}

func (m *model) createBucket(x objects.Bucket) error {
	if m.buckets[x.Name] != nil {
		return txn.ErrBucketExists
	}
	m.buckets[x.Name], m.access.owners[x.Name] = newModelBucket(), x.Owner
	return m.configure(objects.BucketChange{Bucket: x.Name, Versioning: x.Versioning, EnableLock: x.ObjectLock})
}

func (m *model) configure(x objects.BucketChange) error {
	b := m.buckets[x.Bucket]
	if b == nil {
		return txn.ErrBucketNotFound
	}
	versioning, lock := cmp.Or(x.Versioning, b.versioning), b.objectLock || x.EnableLock
	switch {
	case b.restore != nil && versioning != b.versioning:
		return txn.ErrBucketRestoring
	case lock && versioning != objects.VersioningEnabled:
		return txn.ErrBucketState
	case !lock && x.DefaultRetention != nil:
		return txn.ErrLockNotEnabled
	}
	if b.versioning == 0 && versioning != 0 {
		if b.stamp = m.clock(b); b.stamp.IsZero() {
			b.stamp = time.Unix(0, 0).UTC()
		}
		b.base, b.horizon, b.past = m.serial, b.stamp, []modelState{b.state()}
	}
	b.versioning, b.objectLock = versioning, lock
	if x.DefaultRetention != nil {
		b.retention = *x.DefaultRetention
	}
	if x.Quota != nil {
		b.quota = *x.Quota
	}
	return nil
}

// modelOutcome is the result of one delete.
type modelOutcome struct {
	created   *modelRow // a delete marker
	destroyed *modelRow
	err       error
}

func (m *model) deleteVersions(x *objects.DeleteVersions) error {
	if err := m.writable(x.Bucket); err != nil {
		return err
	}
	for _, d := range x.List {
		m.outcomes = append(m.outcomes, m.deleteVersion(x.Bucket, d, x.Bypass))
	}
	return nil
}

func (m *model) deleteVersion(bucket string, d objects.VersionDeleteEntry, bypass bool) modelOutcome {
	b := m.buckets[bucket]
	if d.When == objects.DeleteCurrentIfSeen {
		d.ID = ""
	}
	at := m.indexOf(b, d.Key, d.ID)
	switch {
	case d.ID == "" && d.Seen == nil:
		return m.removeWithinQuota(bucket, d.Key)
	case b.versioning == 0 && d.ID != "" && d.ID != objects.NullVersion:
		return modelOutcome{err: txn.ErrInvalidVersionID}
	case at < 0 || d.ID == "" && m.current(bucket, d.Key) == nil:
		return modelOutcome{}
	}
	v := b.keys[d.Key][at].modelRow
	switch {
	case d.Seen != nil && m.digests[*d.Seen] != v,
		d.When == objects.DeleteIfNoncurrent && at == 0,
		d.When == objects.DeleteIfLoneMarker && (v.payload != nil || len(b.keys[d.Key]) > 1):
		return modelOutcome{err: txn.ErrObjectChanged}
	case d.ID == "":
		return m.remove(bucket, d.Key)
	case v.lock.Hold == objects.HoldOn || m.retains(b, v.lock, bypass):
		return modelOutcome{err: txn.ErrObjectLocked}
	case v.lock.Mode == txn.Compliance:
		m.reached["a version is deleted after its compliance retention"]++
	case d.When == objects.DeleteIfLoneMarker:
		m.reached["a lone marker expires"]++
	}
	m.destroy(b, d.Key, at)
	return modelOutcome{destroyed: &v}
}

func (m *model) changeVersion(x *objects.ChangeVersion) error {
	if err := m.writable(x.From.Bucket); err != nil {
		return err
	}
	b, v, at := m.buckets[x.From.Bucket], m.digests[x.From.Digest], m.find(x.From)
	switch {
	case !b.objectLock && (x.Retention != nil || x.Hold != 0):
		return txn.ErrLockNotEnabled
	case at < 0 || at > 0 && x.ID == "" || v.payload == nil:
		return txn.ErrObjectChanged
	}
	if x.Retention != nil {
		var err error
		if v.lock, err = m.changeRetention(b, v.lock, *x.Retention, x.Bypass); err != nil {
			return err
		}
	}
	v.lock.Hold = cmp.Or(x.Hold, v.lock.Hold)
	tag, public := strings.CutSuffix(v.mark, modelPublic)
	optional := objects.Optional{Tags: objects.Tags{modelTag: tag}, PublicRead: public}
	if x.Tags != nil {
		optional.Tags = *x.Tags
	}
	if x.PublicRead != nil {
		optional.PublicRead = *x.PublicRead
	}
	v.mark = modelMark(optional)
	b.replace(x.From.Key, at, v)
	return nil
}

// retains reports whether a retention still protects a version. A compliance retention ends only when both the
// wall clock and registry time have passed its end. Before cluster version 8, so does a governance retention.
func (m *model) retains(b *modelBucket, l objects.Lock, bypass bool) bool {
	if l.Mode == 0 || l.Mode == txn.Governance && bypass {
		return false
	}
	dated, timed := m.clock(b).Before(l.Until), m.slots.now < l.NotBefore && (l.Mode == txn.Compliance || m.version < txn.Version8)
	if l.Mode == txn.Governance && m.slots.now < l.NotBefore && m.expiryDate(m.clock(b)).Before(l.Until) {
		dated = true
	}
	if timed && !dated {
		m.reached["only registry time keeps a lock"]++
	}
	return dated || timed
}

// startLock validates a requested lock, and starts its period in registry time.
func (m *model) startLock(b *modelBucket, l objects.Lock) (objects.Lock, error) {
	switch {
	case l != objects.Lock{} && !b.objectLock:
		return l, txn.ErrLockNotEnabled
	case l.Mode != 0 && !l.Until.After(m.clock(b)):
		return l, txn.ErrRetentionPast
	case l.Mode != 0:
		l.NotBefore = m.slots.now + layout.RegistryTime(l.Until.Sub(m.clock(b)).Milliseconds())
	}
	return l, nil
}

func (m *model) changeRetention(b *modelBucket, old objects.Lock, to txn.Retention, bypass bool) (objects.Lock, error) {
	l, err := m.startLock(b, objects.Lock{Retention: to, Hold: old.Hold})
	switch {
	case err != nil || !m.retains(b, old, false):
	case to.Mode == old.Mode && to.Until.Unix() >= old.Until.Unix():
		if l.NotBefore = max(l.NotBefore, old.NotBefore); old.Until.After(l.Until) {
			l.Until = old.Until
		}
		m.reached["a retention is extended"]++
	case m.retains(b, old, bypass):
		err = txn.ErrObjectLocked
	}
	return l, err
}

// usage recounts all buckets.
func (m *model) usage() map[string]objects.Usage {
	all := map[string]objects.Usage{}
	for name, b := range m.buckets {
		var u objects.Usage
		for _, versions := range b.keys {
			for at := range versions {
				switch v := &versions[at]; {
				case v.payload == nil:
					u.DeleteMarkers++
				case at == 0:
					u.Objects, u.Bytes = u.Objects+1, u.Bytes+v.size
				default:
					u.NoncurrentObjects, u.NoncurrentBytes = u.NoncurrentObjects+1, u.NoncurrentBytes+v.size
				}
			}
		}
		all[name] = u
	}
	for _, upload := range m.uploads {
		u := all[upload.ref.Bucket]
		if upload.tracked {
			u.Uploads, u.UploadParts = u.Uploads+1, u.UploadParts+int64(len(upload.parts))
		}
		for _, p := range upload.parts {
			if !upload.uncounted {
				u.UploadBytes += p.Size
			}
		}
		all[upload.ref.Bucket] = u
	}
	return all
}
