package catalog

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// model is a reference implementation of the registry, with plain maps and no regard for speed. Unlike the
// registry, it never expires stored results. The tests apply random commands to both, and compare the results.
type model struct {
	calendar modelCalendar
	buckets  map[string]*modelBucket
	uploads  map[layout.UploadID]*modelUpload
	ended    map[layout.UploadID]string // identifies the request that created the object; "" if aborted
	seen     map[layout.AttemptID]bool
	answered map[layout.RequestID]error
	refused  map[string]error
	order    int
	access   accessModel
	slots    *slotsModel

	digests map[[16]byte]modelRow // the version that each digest in a command refers to
	every   map[layout.UploadID]*modelUpload
	freed   map[layout.UploadID]bool // uploads whose garbage has been freed
	etags   map[string]modelPayload

	version txn.Version               // the cluster version
	now     time.Time                 // the wall clock of the current command; zero if it has none
	stamped []*modelBucket            // the buckets in which the current command has taken its timestamp
	serial  int                       // the serial number of the last version
	ids     map[int]objects.VersionID // by serial number
	reached map[string]int            // how often each rare case occurred

	// What the last command must return, unless it was a duplicate.
	made     *modelRow
	outcomes []modelOutcome
}

type modelUpload struct {
	ref   objects.UploadRef
	order int
	parts map[layout.PartNumber]objects.Part
	size  int64
	rest  map[layout.PartNumber]objects.Part // the parts that CompleteUpload did not list

	tag       string       // the tag of an open upload
	lock      objects.Lock // the lock of an open upload
	uncounted bool         // it has a part from before cluster version 7
	tracked   bool         // it was opened at cluster version 8 or later
	made      *modelRow    // the version that CompleteUpload created
}

func newModel(b *bench) *model {
	return &model{
		buckets: map[string]*modelBucket{"b": newModelBucket()}, uploads: map[layout.UploadID]*modelUpload{}, ended: map[layout.UploadID]string{},
		seen: map[layout.AttemptID]bool{}, answered: map[layout.RequestID]error{}, refused: map[string]error{},
		access:  newAccessModel(),
		slots:   newSlotsModel(b),
		digests: map[[16]byte]modelRow{}, every: map[layout.UploadID]*modelUpload{},
		etags: map[string]modelPayload{}, ids: map[int]objects.VersionID{}, reached: map[string]int{},
	}
}

func (m *model) once(id layout.RequestID, decide func() error) error {
	if _, ok := m.answered[id]; !ok {
		m.answered[id] = decide()
	}
	return m.answered[id]
}

// keepRefusal is like once, but stores only a refusal. It models txn.Machine.Firmly.
func (m *model) keepRefusal(id string, decide func() error) error {
	if err := m.refused[id]; err != nil {
		return err
	}
	err := decide()
	if err != nil {
		m.refused[id] = err
	}
	return err
}

func (m *model) apply(cmd txn.Command) error {
	m.made, m.outcomes, m.stamped = nil, nil, nil
	switch x := cmd.(type) {
	case *maintenance.BuildIndex, *maintenance.ClearIndex:
		return nil
	case *objects.ConfigureBucket:
		return m.once(x.Request, func() error { return m.configure(x.BucketChange) })
	case *objects.DeleteVersions:
		return m.once(x.Request, func() error { return m.deleteVersions(x) })
	case *objects.ChangeVersion:
		return m.once(x.Request, func() error { return m.changeVersion(x) })
	case *objects.SetUserQuota:
		return m.once(x.Request, func() error { return m.access.setQuota(x.User, x.Quota) })
	case *transfer.BeginRestore:
		return m.once(x.Request, func() error { return m.beginRestore(x) })
	case *transfer.StepRestore:
		return m.stepRestore(x)
	case *transfer.HaltRestore:
		return m.abortRestore(x.At)
	case *objects.CreateBucket:
		return m.once(x.Request, func() error { return m.createBucket(x.Bucket) })
	case *deleteBucket:
		return m.once(x.Request, func() error { return m.deleteBucket(x.Name) })
	case *objects.CreateUpload:
		return m.keepRefusal(x.Upload.ID.String(), func() error { return m.createUpload(x.Upload) })
	case *objects.CommitPart:
		return m.commitPart(x)
	case *objects.CompleteUploadCommand:
		return m.keepRefusal(fmt.Sprint(x.Request), func() error { return m.complete(x) })
	case *objects.AbortUpload:
		return m.abort(x.Ref)
	case *objects.PutObjectCommand:
		return m.keepRefusal(x.ID.String(), func() error { return m.put(x) })
	case *objects.DeleteObject:
		return m.once(x.Request, func() error { return m.deleteObject(x.Bucket, x.Key) })
	case *objects.ExpireObject:
		return m.once(x.Request, func() error { return m.expire(x.From) })
	case *objects.AppendObjectCommand:
		return m.once(x.Request, func() error { return m.append(x) })
	case *objects.CopyObjectCommand:
		return m.once(x.Request, func() error { return m.copy(x) })
	case *maintenance.WidenPart:
		return m.reencode(x.WidenedPart, false)
	case *maintenance.ReencodePart:
		return m.reencode(x.WidenedPart, true)
	case *maintenance.RestorePart:
		return m.restorePart(x.RestoredPart)
	}
	return m.applySlots(cmd)
}

func (m *model) deleteBucket(name string) error {
	if err := m.writable(name); err != nil {
		return err
	}
	for _, u := range m.uploads {
		if u.ref.Bucket == name {
			return txn.ErrBucketNotEmpty
		}
	}
	if len(m.buckets[name].keys) > 0 {
		return txn.ErrBucketNotEmpty
	}
	delete(m.buckets, name)
	m.access.forget(name)
	return nil
}

func (m *model) createUpload(upload objects.Upload) error {
	ref := upload.UploadRef
	if _, ended := m.ended[ref.ID]; ended || m.uploads[ref.ID] != nil {
		return nil
	}
	if m.buckets[ref.Bucket] == nil {
		return txn.ErrBucketNotFound
	}
	lock, err := m.startLock(m.buckets[ref.Bucket], upload.Lock)
	if err != nil {
		return err
	}
	m.order++
	u := &modelUpload{ref: ref, order: m.order, parts: map[layout.PartNumber]objects.Part{}, tag: modelMark(upload.Optional), lock: lock, tracked: m.version >= txn.Version8}
	if err := m.withinQuota(func() { m.uploads[ref.ID] = u }); err != nil {
		delete(m.uploads, ref.ID)
		return err
	}
	m.every[ref.ID] = u
	return nil
}

func (m *model) commitPart(x *objects.CommitPart) error {
	if m.seen[x.Part.Layout.Attempt] {
		return nil
	}
	u := m.uploads[x.Upload]
	if u == nil || objects.DigestKey(u.ref.Bucket, u.ref.Key) != x.Key {
		return txn.ErrUploadNotFound
	}
	return m.keepRefusal(x.Part.Layout.Attempt.String(), func() error {
		p, err := m.place(x.Part)
		if err != nil {
			return err
		}
		before := maps.Clone(u.parts)
		if err := m.withinQuota(func() { u.parts[p.Number] = p }); err != nil {
			u.parts = before
			return err
		}
		u.uncounted = u.uncounted || m.version < txn.Version7
		m.seen[x.Part.Layout.Attempt] = true
		return nil
	})
}

// place returns p without the chunks whose slots were reassigned during the upload. It returns an error if too few
// chunks remain.
func (m *model) place(p objects.Part) (objects.Part, error) {
	if p.Layout = m.slots.forget(p.Layout); len(p.Layout.Slots) > 0 && p.Layout.DurableCount() < m.slots.quorum(p.Layout) {
		return p, txn.ErrSlotsMoved
	}
	return p, nil
}

func (m *model) abort(ref objects.UploadRef) error {
	if _, ended := m.ended[ref.ID]; ended {
		return nil
	}
	if m.buckets[ref.Bucket] == nil {
		return txn.ErrBucketNotFound
	}
	if u := m.uploads[ref.ID]; u != nil && u.ref == ref {
		delete(m.uploads, ref.ID)
		m.ended[ref.ID] = ""
	}
	return nil
}

func (m *model) complete(x *objects.CompleteUploadCommand) error {
	request := fmt.Sprint(x.UploadRef, x.Parts, x.ETag, x.Headers)
	if w, ended := m.ended[x.ID]; ended && w == request {
		m.made = m.every[x.ID].made
		return nil
	} else if ended {
		return txn.ErrUploadNotFound
	}
	if err := m.writable(x.Bucket); err != nil {
		return err
	}
	u := m.uploads[x.ID]
	if u == nil || u.ref != x.UploadRef {
		return txn.ErrUploadNotFound
	}
	if err := m.checkCondition(x.If, x.Bucket, x.Key); err != nil {
		return err
	}
	kept := map[layout.PartNumber]objects.Part{}
	u.size = 0 // an earlier Complete may have been refused
	for i, want := range x.Parts {
		p, ok := u.parts[want.Number]
		if !ok {
			return txn.ErrPartNotFound
		}
		if i < len(x.Parts)-1 && p.Size < txn.MinPartSize {
			return txn.ErrPartTooSmall
		}
		kept[want.Number] = p
		u.size += p.Size
	}
	err := m.withinQuota(func() {
		delete(m.uploads, x.ID)
		m.create(x.Bucket, x.Key, modelRow{payload: u, size: u.size, mark: u.tag, modified: x.Modified, lock: u.lock})
	})
	if err != nil {
		m.uploads[x.ID] = u
		return err
	}
	if !x.ByRow {
		u.rest = maps.Clone(u.parts)
		maps.DeleteFunc(u.rest, func(n layout.PartNumber, _ objects.Part) bool { _, named := kept[n]; return named })
	}
	u.parts, u.made = kept, m.made
	m.ended[x.ID] = request
	return nil
}

// create adds a version and expects it as the result of the command.
func (m *model) create(bucket, key string, v modelRow) {
	v = m.push(bucket, key, v)
	m.made = &v
}

// find returns the position of the version that matches v, or -1.
func (m *model) find(v objects.SeenObject) int {
	b := m.buckets[v.Bucket]
	if b == nil {
		return -1
	}
	return slices.IndexFunc(b.keys[v.Key], func(w modelVersion) bool { return w.modelRow == m.digests[v.Digest] })
}

func (m *model) deleteObject(bucket, key string) error {
	if err := m.writable(bucket); err != nil {
		return err
	}
	m.outcomes = []modelOutcome{m.removeWithinQuota(bucket, key)}
	return m.outcomes[0].err
}

func (m *model) expire(seen objects.SeenObject) error {
	if m.find(seen) != 0 || m.current(seen.Bucket, seen.Key) == nil {
		return txn.ErrObjectNotFound
	}
	return m.deleteObject(seen.Bucket, seen.Key)
}

func (u *modelUpload) nextPart() (next layout.PartNumber) {
	for n := range u.parts {
		next = max(next, n+1)
	}
	return next
}

// mayGrow reports whether a part can be added to the upload of an object that is not appendable.
func (m *model) mayGrow(u *modelUpload) bool {
	references := 0
	for _, b := range m.buckets {
		for _, versions := range b.keys {
			for _, v := range versions {
				if v.payload == u {
					references++
				}
			}
		}
	}
	return references == 1 && len(u.rest) == 0 && u.parts[u.nextPart()-1].Size > 0
}

func (m *model) append(x *objects.AppendObjectCommand) error {
	if err := m.writable(x.Bucket); err != nil {
		return err
	}
	if m.buckets[x.Bucket].versioning != 0 {
		return txn.ErrVersioned
	}
	part, err := m.place(x.Part)
	if err != nil {
		return err
	}
	old := m.current(x.Bucket, x.Key)
	exists := old != nil
	if !exists && !x.Create {
		return txn.ErrPosition
	}
	ref := objects.UploadRef{Bucket: x.Bucket, Key: x.Key, ID: x.ID}
	v := modelRow{payload: &modelUpload{ref: ref, parts: map[layout.PartNumber]objects.Part{}}, appendable: true}
	if exists {
		v = old.modelRow
	}
	u := v.payload
	switch {
	case !v.appendable && (!x.AnyObject || !m.mayGrow(u)):
		return txn.ErrNotAppendable
	case exists == x.Create || u.ref.ID != x.ID || v.size != x.Position:
		return txn.ErrPosition
	case u.nextPart() != x.Part.Number:
		return txn.ErrInvalid
	}
	if x.Part.Size == 0 && exists {
		return nil
	}
	v.size, v.mark, v.modified = v.size+x.Part.Size, strings.TrimSuffix(v.mark, modelPublic), x.Part.Modified
	if err := m.withinQuota(func() { m.create(x.Bucket, x.Key, v) }); err != nil {
		return err
	}
	if x.Part.Size > 0 {
		u.parts[x.Part.Number] = part
	}
	if !exists {
		m.ended[x.ID], m.every[x.ID] = "appended", u
	}
	return nil
}

func (m *model) copy(x *objects.CopyObjectCommand) error {
	if err := m.writable(x.Bucket); err != nil {
		return err
	}
	if err := m.checkCondition(x.If, x.Bucket, x.Key); err != nil {
		return err
	}
	at := m.find(x.From)
	if at < 0 || at > 0 && x.SourceID == "" || m.digests[x.From.Digest].payload == nil {
		return txn.ErrObjectChanged
	}
	from, inPlace := m.buckets[x.From.Bucket], x.From.Bucket == x.Bucket && x.From.Key == x.Key
	source := from.keys[x.From.Key][at].modelRow
	switch {
	case source.appendable && !x.Move:
		return txn.ErrInvalid
	case from.restore != nil:
		return txn.ErrBucketRestoring
	case x.Move && inPlace && from.versioning != 0 && x.Modified.Equal(source.modified): // how earlier releases set tags
		source.mark = modelMark(x.Optional)
		from.replace(x.Key, at, source)
		m.made = &source
		return nil
	case x.Move && !inPlace && (source.lock.Hold == objects.HoldOn || m.retains(from, source.lock, false)):
		return txn.ErrObjectLocked
	}
	lock, err := m.startLock(m.buckets[x.Bucket], x.Lock)
	if err != nil {
		return err
	}
	if at > 0 {
		m.reached["a noncurrent version is copied"]++
	}
	return m.withinQuota(func() {
		m.create(x.Bucket, x.Key, modelRow{
			payload: source.payload, size: source.size, appendable: source.appendable && from.versioning == 0,
			mark: modelMark(x.Optional), modified: x.Modified, lock: lock,
		})
		if x.Move && !inPlace {
			m.remove(x.From.Bucket, x.From.Key)
		}
	})
}

func (m *model) reencode(x maintenance.WidenedPart, any bool) error {
	if m.seen[x.Layout.Attempt] {
		return nil
	}
	u := m.every[x.Upload]
	if u == nil {
		return txn.ErrPartChanged
	}
	parts := u.parts
	if _, named := parts[x.Number]; !named {
		parts = u.rest
	}
	switch p, found := parts[x.Number]; {
	case !found || p.Layout.Attempt != x.Attempt:
		return txn.ErrPartChanged
	case p.Size == 0, p.Size <= layout.SmallPartSize && m.version < txn.Version7, any && m.slots.purposes[x.Layout.Group].Scheme != m.slots.class.Scheme,
		!any && !p.Layout.NarrowIn(layout.Purpose{Scheme: m.slots.purposes[p.Layout.Group].Scheme}):
		return txn.ErrInvalid
	case m.slots.forget(x.Layout).Durable != x.Layout.Durable, m.refused[x.Layout.Attempt.String()] != nil:
		m.refused[x.Layout.Attempt.String()] = txn.ErrSlotsMoved // even if the group becomes current again
		return txn.ErrSlotsMoved
	default:
		p.Layout = x.Layout
		parts[x.Number], m.seen[x.Layout.Attempt] = p, true
		return nil
	}
}

func (m *model) put(x *objects.PutObjectCommand) error {
	if w, ended := m.ended[x.ID]; ended && w == "put" {
		return nil
	}
	if err := m.writable(x.Bucket); err != nil {
		return err
	}
	if err := m.checkCondition(x.If, x.Bucket, x.Key); err != nil {
		return err
	}
	part, err := m.place(x.Part)
	if err != nil {
		return err
	}
	lock, err := m.startLock(m.buckets[x.Bucket], x.Lock)
	if err != nil {
		return err
	}
	u := &modelUpload{ref: objects.UploadRef{Bucket: x.Bucket, Key: x.Key, ID: x.ID}, parts: map[layout.PartNumber]objects.Part{0: part}}
	err = m.withinQuota(func() {
		m.create(x.Bucket, x.Key, modelRow{payload: u, size: x.Part.Size, mark: modelMark(x.Optional), modified: x.Part.Modified, lock: lock})
	})
	if err == nil {
		m.ended[x.ID], m.every[x.ID] = "put", u
	}
	return err
}

// modelPayload is the data that an ETag identifies. It includes the size, because each append that adds bytes
// gives the object a new ETag.
type modelPayload struct {
	*modelUpload
	size int64
}

func (m *model) checkCondition(i objects.Condition, bucket, key string) error {
	u := m.current(bucket, key)
	if i.Kind == 0 || u == nil && (i.Kind == objects.IfAbsent || i.Kind == objects.IfOtherETag) {
		return nil
	}
	if u == nil {
		return txn.ErrObjectNotFound
	}
	same := m.etags[i.ETag] == modelPayload{u.payload, u.size}
	if i.Kind == objects.IfPresent || i.Kind == objects.IfETag && same || i.Kind == objects.IfOtherETag && !same {
		return nil
	}
	return txn.ErrPrecondition
}

// generator makes random commands, which often act on what earlier commands have created.
type generator struct {
	*rand.Rand
	next uint64
	refs []objects.UploadRef
	past []txn.Command
	seen []objects.SeenObject    // the objects before the current batch
	ends []objects.AppendObject  // the ends of the appendable objects at that time
	rows []maintenance.OwnedPart // some part rows at that time

	version txn.Version // the cluster version whose features may be used; 0 means Version1
	etags   []string    // the ETags of the objects before the current batch

	now         layout.RegistryTime
	groups      []layout.Group // the groups before the current batch; if nil, no slots are moved
	driveStates map[layout.DriveID]topology.DriveState
	class       uint64 // the version of the storage class

	*versionGenerator // if nil, no versioning, locks or quotas are used; needs Version7
}

// sample reads the objects that the next commands may use, and registers their digests with the model.
func (g *generator) sample(t *testing.T, b *bench, m *model) {
	g.seen, g.ends, g.etags = g.seen[:0], g.ends[:0], append(g.etags[:0], "nobody's")
	err := txn.Scan(b.DB, []byte{txn.RowObject}, func(_, value []byte) error {
		var o objects.Object
		err := codec.Decode(value, o.Code)
		v, versionErr := objects.AsSeen(o)
		g.seen, g.etags = append(g.seen, v), append(g.etags, o.ETag)
		if u := m.current(o.Bucket, o.Key); u != nil {
			m.digests[v.Digest], m.etags[o.ETag] = u.modelRow, modelPayload{u.payload, u.size}
			if next := u.payload.nextPart(); g.version >= txn.Version8 && next <= layout.MaxPartNumber {
				g.ends = append(g.ends, objects.AppendObject{Bucket: o.Bucket, Key: o.Key, ID: o.ID, Position: o.Size, Part: objects.Part{Number: next}, AnyObject: true})
			}
		}
		if o.Appendable {
			g.ends = append(g.ends, objects.AppendObject{Bucket: o.Bucket, Key: o.Key, ID: o.ID, Position: o.Size, Part: objects.Part{Number: layout.PartNumber(o.Parts)}})
		}
		return errors.Join(err, versionErr)
	})
	if err != nil {
		t.Fatal(err)
	}
	if g.rows, err = maintenance.AllParts(b.DB, &maintenance.OwnedPart{Upload: testUpload(g.Uint64N(g.next + 101))}, 20); err != nil {
		t.Fatal(err)
	}
}

var modelKeys = []string{"", "a", "a/", "a/b", "a/b/c", "a/\x00", "a\x00", "a\x00b", "a\x00\xff", "\x00", "\xff", "\xff\xff", "ab", "b/x", "b/y", "b0"}

func (g *generator) key() string { return modelKeys[1+g.IntN(len(modelKeys)-1)] }

func (g *generator) bucket() string { return []string{"b", "b", "b", "c", "bb"}[g.IntN(5)] }

func (g *generator) ref() objects.UploadRef {
	if len(g.refs) == 0 || g.IntN(50) == 0 {
		return objects.UploadRef{Bucket: g.bucket(), Key: g.key(), ID: testUpload(1 << 40)}
	}
	ref := g.refs[len(g.refs)-1-g.IntN(min(len(g.refs), 8))]
	if g.IntN(30) == 0 {
		ref.Key += "x"
	}
	return ref
}

func (g *generator) part() objects.Part {
	g.next++
	size := []int64{0, 1, txn.MinPartSize - 1, txn.MinPartSize, txn.MinPartSize + 1}[g.IntN(5)]
	shape := testPart
	if g.IntN(3) == 0 {
		shape = narrowPart
	}
	p := shape(layout.PartNumber(g.IntN(4)), size, g.attempt(g.next))
	if at := g.IntN(max(1, len(g.groups))); p.Size > 0 && at > 1 && g.groups[at].Scheme.Data > 1 { // a group that resulted from a split
		p.Layout.Group = layout.GroupID(at)
	} else if p.Size > 0 && at > 1 { // a group that AddGroups created
		p.Layout.Group, p.Layout.Scheme, p.Layout.Slots, p.Layout.Durable = layout.GroupID(at), layout.Scheme{Data: 1, Parity: 1}, []uint8{0, 1}, 3
		if g.groups[at].HasEmpty() {
			p.Layout.Durable = 1
		}
	}
	return p
}

// attempt returns the ID of an attempt that began now or a moment ago.
func (g *generator) attempt(sequence uint64) layout.AttemptID {
	return layout.NewAttemptID(1, g.now-min(g.now, layout.RegistryTime(g.IntN(3))), sequence)
}

func (g *generator) command() txn.Command {
	if len(g.past) > 0 && g.IntN(4) == 0 {
		if g.versionGenerator != nil && g.IntN(10) == 0 {
			return g.past[g.IntN(len(g.past))] // a long-delayed duplicate, perhaps from before the upgrade
		}
		return g.past[len(g.past)-1-g.IntN(min(len(g.past), 60))]
	}
	var cmd txn.Command
	if g.versionGenerator != nil && g.IntN(3) > 0 {
		cmd = g.versioned()
	} else if cmd = g.fresh(); g.version >= txn.Version2 && g.IntN(2) == 0 {
		g.addOptional(cmd)
	}
	g.past = append(g.past, cmd)
	return cmd
}

const modelTag, modelPublic = "tag", " public"

// modelMark returns the optional fields that the model tracks, the tag and the ACL, as a string.
func modelMark(o objects.Optional) string {
	if o.PublicRead {
		return o.Tags[modelTag] + modelPublic
	}
	return o.Tags[modelTag]
}

// addOptional adds fields to a command that were introduced with cluster version 2.
func (g *generator) addOptional(cmd txn.Command) {
	g.next++
	optional := objects.Optional{Tags: objects.Tags{modelTag: fmt.Sprint(g.next)}, PublicRead: g.version >= txn.Version7 && g.next%3 == 0}
	if g.IntN(2) == 0 {
		optional.Checksum, optional.Owner = objects.Checksum{Algorithm: checksum.CRC32, Sum: []byte{1, 2, 3, byte(g.next)}}, g.user()
	}
	condition := objects.Condition{Kind: objects.ConditionKind(g.IntN(int(objects.IfOtherETag) + 1))}
	if condition.Kind >= objects.IfETag {
		condition.ETag = g.etags[g.IntN(len(g.etags))]
	}
	switch x := cmd.(type) {
	case *objects.CreateUpload:
		x.Upload.Optional = optional
	case *objects.CommitPart:
		x.Part.Checksum = optional.Checksum
	case *objects.CompleteUploadCommand:
		x.If = condition
	case *objects.PutObjectCommand:
		x.Optional, x.If = optional, condition
	case *objects.CopyObjectCommand:
		x.Optional, x.If = optional, condition
	}
}

func (g *generator) fresh() txn.Command {
	g.next++
	id := g.next + 100
	switch n := g.IntN(38); {
	case n == 37 && len(g.groups) > 0 && g.version >= txn.Version3:
		return g.growth(id)
	case n >= 35 && len(g.groups) > 0:
		return g.slotChange(id)
	case n >= 32 && len(g.rows) > 0:
		p := g.rows[g.IntN(len(g.rows))]
		if g.IntN(20) == 0 {
			p.Number++
		}
		x := reencodeOf(p.Upload, p.Part, g.attempt(1<<40+id)) // an attempt ID that no other command uses
		if g.version >= txn.Version10 && id%2 == 0 {
			if id%10 == 0 {
				p.ETag[0]++
			}
			return restoreOf(p.Upload, p.Part, x.Layout.Attempt)
		}
		if g.version >= txn.Version3 && g.IntN(2) == 0 {
			return &maintenance.ReencodePart{WidenedPart: x.WidenedPart}
		}
		return x
	case n >= 28:
		return &objects.AppendObjectCommand{Request: testRequest(id), AppendObject: g.randomAppend(id)}
	case n >= 24 && len(g.seen) > 0:
		return &objects.CopyObjectCommand{
			Request: testRequest(id), From: g.seen[g.IntN(len(g.seen))], Bucket: g.bucket(), Key: g.key(),
			Modified: time.Unix(int64(id), 0).UTC(), Move: g.IntN(3) == 0,
		}
	case n >= 20:
		return g.access(id)
	case n == 0:
		return &objects.CreateBucket{Request: testRequest(id), Bucket: objects.Bucket{Name: g.bucket(), Owner: g.user()}}
	case n == 1:
		return &deleteBucket{Request: testRequest(id), Name: g.bucket()}
	case n < 6:
		ref := objects.UploadRef{Bucket: g.bucket(), Key: g.key(), ID: testUpload(id)}
		g.refs = append(g.refs, ref)
		return &objects.CreateUpload{Upload: objects.Upload{UploadRef: ref, Created: time.Unix(int64(id), 0).UTC()}}
	case n < 13:
		return commitOf(g.ref(), g.part())
	case n < 15:
		c := objects.CompleteUpload{UploadRef: g.ref()}
		for n := range layout.PartNumber(4) {
			if g.IntN(3) == 0 || n == 3 && len(c.Parts) == 0 {
				c.Parts = append(c.Parts, objects.CompletePart{Number: n})
			}
		}
		return &objects.CompleteUploadCommand{Request: testRequest(id), CompleteUpload: c, ByRow: g.IntN(4) == 0}
	case n < 16:
		return &objects.AbortUpload{Ref: g.ref()}
	case n < 18:
		return &objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: g.bucket(), Key: g.key(), ID: testUpload(id), Part: g.part()}}
	default:
		return &objects.DeleteObject{Request: testRequest(id), Bucket: g.bucket(), Key: g.key()}
	}
}

// randomAppend returns a request that extends an appendable object, or that creates one under a key that may
// already be in use.
func (g *generator) randomAppend(id uint64) (a objects.AppendObject) {
	a = objects.AppendObject{Bucket: g.bucket(), Key: g.key(), Create: true, ID: testUpload(id)}
	if len(g.ends) > 0 && g.IntN(4) > 0 {
		a = g.ends[g.IntN(len(g.ends))]
	}
	number := a.Part.Number
	a.Part = g.part()
	a.Part.Number = number
	if g.IntN(20) == 0 {
		a.Position++
	}
	return a
}

var modelCommands = flag.Int("model.commands", 20_000, "number of commands in TestStateMachineFollowsTheModel")

// The state machine must return the same results as the model and hold the same data. Its rows must be identical,
// byte for byte, after a snapshot is restored, and however the log entries are grouped into Pebble batches.
func TestStateMachineFollowsTheModel(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	r, more := testrand.New(t), testrand.More(t)
	done, reached := 0, map[string]int{}
	for round := 0; done < *modelCommands && !t.Failed() || more(); round++ {
		t.Run(fmt.Sprint("round ", round), func(t *testing.T) { done += followTheModel(t, r, reached) })
	}
	t.Logf("in all: %d commands", done)
	for _, what := range mustReach {
		t.Logf("%8d  %s", reached[what], what)
		if reached[what] == 0 && done >= 200_000 {
			t.Errorf("in %d commands it never happened that %s", done, what)
		}
	}
}

// followTheModel runs one registry from its creation, with small or large batches of commands. The registry starts
// at cluster version 6 and is upgraded during the run. It returns the number of commands.
func followTheModel(t *testing.T, r *rand.Rand, reached map[string]int) (done int) {
	one, two, g := newSpareBench(t), newSpareBench(t), &generator{Rand: r, version: txn.Version6}
	for _, b := range []*bench{one, two} {
		b.addEmptyNode()
		b.must(&RaiseVersion{To: g.version})
	}
	m := newModel(one)
	m.version, m.reached = g.version, reached
	largest, upgrade := []int{5, 20, 60}[r.IntN(3)], r.IntN(150)
	var pending [][]byte // log entries that the bench two has yet to apply, in different Pebble batches than the bench one
	answers, index := map[txn.Command]txn.Result{}, newIndexDisturber(r)
	feeds := newFeedModel(m, r)
	feeds.listen(one)
	for step := range 400 {
		index.shorten(one, two)
		g.sample(t, one, m)
		g.groups, g.driveStates, g.class = slices.Clone(one.Groups), maps.Clone(one.DriveStates), one.Class(layout.StandardClass).Version
		g.now = layout.RegistryTime(step + 3) // no attempt may begin at time 0, which marks a class as closed
		m.slots.now = g.now
		var commands []txn.Command
		if g.versionGenerator != nil {
			g.sampleVersions(t, one, m)
		}
		for range 1 + r.IntN(largest) {
			commands = append(commands, g.command())
		}
		if g.version >= txn.Version9 && r.IntN(2) == 0 {
			commands = append(commands, g.driveChange(one.Drives))
		}
		commands = feeds.mix(t, one, g, index.mix(one, commands))
		p, clocks := txn.CommandBatch{Time: g.now}, make([]time.Time, len(commands))
		for i, cmd := range commands {
			if g.versionGenerator != nil && r.IntN(50) > 0 { // commands without a clock come from a node that has not seen the upgrade yet
				clocks[i] = g.clock()
				cmd = feeds.envelope(cmd, clocks[i])
			}
			enc, err := EncodeCommand(cmd)
			if err != nil || enc.Needs > g.version {
				t.Fatalf("%T needs version %d: %v", cmd, enc.Needs, err)
			}
			p.Commands = append(p.Commands, enc.Command)
		}
		done += len(commands)
		pending = append(pending, txn.EncodeBatch(p))
		for i, got := range one.applyBytes(txn.EncodeBatch(p)) {
			m.now = clocks[i]
			if err := feeds.follow(commands[i], got, answers); err != nil {
				t.Fatalf("step %d, clock %s: %T %+v: %v", step, m.now.Format(time.RFC3339Nano), commands[i], commands[i], err)
			}
			m.observeDate(kinds[commands[i].CommandKind()].grows && got.Code == txn.CodeOK)
		}
		feeds.compare(t, one)
		if step == upgrade || r.IntN(10) == 0 {
			two.dropCachedRows() // the rows must not depend on what a node has cached
			two.applyBytes(pending...)
			pending = nil
			if one.hash() != two.hash() {
				t.Fatalf("step %d: replicas differ", step)
			}
		}
		if step == upgrade {
			one.must(&RaiseVersion{To: txn.Known})
			two.must(&RaiseVersion{To: txn.Known})
			m.version, g.version, g.versionGenerator = txn.Known, txn.Known, newVersionGenerator(r)
			first := txn.Clocked(&TakeDigest{}, g.clock()) // it starts the calendar, from an estimate that the model does not make
			one.must(first)
			two.must(first)
			k := one.Meta.Calendar
			m.calendar = modelCalendar{clock: k.Date, expiry: k.ExpiryDate(k.Date, k.Time), at: k.Time}
		}
		if r.IntN(25) == 0 {
			one = one.fromSnapshot()
			feeds.listen(one)
		}
		if r.IntN(10) == 0 {
			m.compare(t, one, r)
			if found := one.audit(); found.Failed() {
				t.Fatalf("step %d: the audit raises a false alarm: %+v", step, found)
			}
		}
	}
	m.compare(t, one, r)
	if report, err := verifyBytes(backupOf(t, one)); err != nil || len(report.Problems) > 0 {
		t.Fatalf("a backup has problems: %v, %v", report.Problems, err)
	}
	one.leaveMachines()
	return done
}

// fromSnapshot returns a new bench with a copy of the rows of b, like a node that has installed a snapshot.
func (b *bench) fromSnapshot() *bench {
	b.t.Helper()
	other := vfs.NewMem()
	if err := errors.Join(b.DB.Flush(), b.DB.Checkpoint("copy")); err != nil {
		b.t.Fatal(err)
	}
	if _, err := vfs.Clone(b.fs, other, "copy", ""); err != nil {
		b.t.Fatal(err)
	}
	if err := b.fs.RemoveAll("copy"); err != nil {
		b.t.Fatal(err)
	}
	next := openBench(b.t, other)
	if next.hash() != b.hash() || next.index != b.index {
		b.t.Fatal("the same rows have another hash or index")
	}
	next.now, next.requests = b.now, b.requests
	return next
}

// compare checks everything that queries can return against the model.
func (m *model) compare(t *testing.T, b *bench, r *rand.Rand) {
	t.Helper()
	m.access.compare(t, b)
	m.compareIndex(t, b)
	m.slots.compare(t, b)
	for _, name := range slices.Sorted(maps.Keys(m.buckets)) {
		m.compareBucket(t, b, name)
	}
	m.compareReferences(t, b)
	m.compareGarbage(t, b)
	m.compareUsage(t, b)
	for _, u := range m.uploads {
		parts, err := objects.AppendParts(nil, b.DB, u.ref.ID, 0, nil, false, txn.MaxParts)
		if err != nil {
			t.Fatal(err)
		}
		compareParts(t, parts, u)
		m.comparePages(t, b, u, 1+r.IntN(5))
	}
	for range 5 {
		q := objects.ListQuery{Limit: 1 + r.IntN(6), Delimiter: []string{"", "/", "\x00", "a/"}[r.IntN(4)]}
		if r.IntN(2) == 0 {
			q.Prefix = modelKeys[r.IntN(len(modelKeys))]
		}
		if r.IntN(2) == 0 {
			q.Marker = modelKeys[r.IntN(len(modelKeys))]
		}
		m.compareObjects(t, b, q)
		m.compareUploads(t, b, q)
		m.compareVersions(t, b, q, r)
	}
}

// compareGarbage checks the garbage queue. Each ended upload that no object references must have exactly one entry
// until it is freed. For an upload that an object references, only the parts that the object does not use may be
// queued.
func (m *model) compareGarbage(t *testing.T, b *bench) {
	t.Helper()
	want, got := map[layout.UploadID]int{}, map[layout.UploadID]int{}
	for id := range m.ended {
		want[id] = 1
	}
	for id := range m.freed {
		delete(want, id)
	}
	rest := map[layout.UploadID]map[layout.PartNumber]objects.Part{}
	for u := range m.payloads() {
		delete(want, u.ref.ID)
		if len(u.rest) > 0 {
			rest[u.ref.ID] = u.rest
		}
	}
	for _, g := range b.queue() {
		switch g.Extent() {
		case objects.GarbageWhole:
			got[g.Upload]++
		case objects.GarbageRest:
			m.compareRest(t, b, g, rest[g.Upload])
			delete(rest, g.Upload)
		}
	}
	if !maps.Equal(got, want) {
		t.Fatalf("garbage = %v; want %v", got, want)
	}
	if len(rest) > 0 && m.freed == nil {
		t.Fatalf("not in the garbage queue: %v", rest)
	}
}

func (m *model) compareRest(t *testing.T, b *bench, g objects.Garbage, want map[layout.PartNumber]objects.Part) {
	t.Helper()
	parts, err := objects.GarbageParts(b.DB, &g, -1, txn.MaxParts)
	if err != nil || len(parts) != g.Left || len(parts) == 0 || m.freed == nil && len(parts) != len(want) {
		t.Fatalf("%d of %d parts left of upload %s, which had %d, %v", len(parts), g.Left, g.Upload, len(want), err)
	}
	for _, p := range parts {
		if want[p.Number].Layout.Attempt != p.Layout.Attempt {
			t.Fatalf("garbage has part %d of upload %s", p.Number, g.Upload)
		}
	}
}

func compareParts(t *testing.T, got []objects.Part, u *modelUpload) {
	t.Helper()
	if len(got) != len(u.parts) {
		t.Fatalf("parts of %+v = %v; want %v", u.ref, got, u.parts)
	}
	for _, p := range got {
		if want := u.parts[p.Number].Layout; p.Layout.Attempt != want.Attempt || p.Layout.Durable != want.Durable {
			t.Fatalf("part %d of %+v is %+v, want %+v", p.Number, u.ref, p.Layout, want)
		}
	}
}

// comparePages lists the parts of an open upload in pages.
func (m *model) comparePages(t *testing.T, b *bench, u *modelUpload, limit int) {
	t.Helper()
	var got []layout.PartNumber
	for after := -1; ; after = int(got[len(got)-1]) {
		page, err := objects.ListParts(b.DB, u.ref, after, limit)
		if err != nil || page.Total != len(u.parts) {
			t.Fatalf("parts of %+v after %d: %d in all, %v; want %d", u.ref, after, page.Total, err, len(u.parts))
		}
		if len(page.Parts) == 0 {
			break
		}
		for _, p := range page.Parts {
			got = append(got, p.Number)
		}
	}
	if want := slices.Sorted(maps.Keys(u.parts)); !slices.Equal(got, want) {
		t.Fatalf("parts of %+v in pages of %d: %v, want %v", u.ref, limit, got, want)
	}
}

// naive returns the expected lines of a listing, in order: "key " and the key for an object, and "group " and the
// prefix for a common prefix.
func naive(keys []string, q objects.ListQuery) (lines []string) {
	for _, key := range keys {
		if !strings.HasPrefix(key, q.Prefix) {
			continue
		}
		line := "key " + key
		shown := key
		if q.Delimiter != "" {
			if i := strings.Index(key[len(q.Prefix):], q.Delimiter); i >= 0 {
				shown = key[:len(q.Prefix)+i+len(q.Delimiter)]
				line = "group " + shown
			}
		}
		if q.Marker != "" && shown <= q.Marker || len(lines) > 0 && lines[len(lines)-1] == line && shown != key {
			continue
		}
		if strings.HasPrefix(line, "group") && slices.Contains(lines, line) {
			continue
		}
		lines = append(lines, line)
	}
	return lines
}

func (m *model) compareObjects(t *testing.T, b *bench, q objects.ListQuery) {
	t.Helper()
	if m.writable("b") != nil {
		return
	}
	var keys []string
	for k := range m.buckets["b"].keys {
		if m.current("b", k) != nil {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	want, start := naive(keys, q), q
	var got []string
	for {
		page, err := objects.ListObjects(b.DB, "b", q)
		if err != nil {
			t.Fatal(err)
		}
		var lines []string
		for _, o := range page.Objects {
			lines = append(lines, "key "+o.Key)
		}
		for _, p := range page.CommonPrefixes {
			lines = append(lines, "group "+p)
		}
		slices.SortFunc(lines, func(a, b string) int { return cmp.Compare(after(a), after(b)) })
		if got = append(got, lines...); page.Next == "" {
			break
		}
		q.Marker = page.Next
	}
	if !slices.Equal(got, want) {
		t.Fatalf("objects %+v:\n got %q\nwant %q", start, got, want)
	}
}

func after(line string) string {
	_, key, _ := strings.Cut(line, " ")
	return key
}

func (m *model) compareUploads(t *testing.T, b *bench, q objects.ListQuery) {
	t.Helper()
	if m.buckets["b"] == nil {
		return
	}
	open := slices.SortedFunc(maps.Values(m.uploads), func(x, y *modelUpload) int {
		return cmp.Or(cmp.Compare(x.ref.Key, y.ref.Key), cmp.Compare(x.order, y.order))
	})
	var want, got []string
	for _, u := range open {
		if u.ref.Bucket != "b" {
			continue
		}
		for _, line := range naive([]string{u.ref.Key}, q) {
			if strings.HasPrefix(line, "key") {
				want = append(want, line+" "+u.ref.ID.String())
			} else if !slices.Contains(want, line) {
				want = append(want, line)
			}
		}
	}
	start, afterID := q, ""
	for {
		page, err := objects.ListUploads(b.DB, "b", q, afterID)
		if err != nil {
			t.Fatal(err)
		}
		for _, u := range page.Uploads {
			got = append(got, "key "+u.Key+" "+u.ID.String())
		}
		for _, p := range page.CommonPrefixes {
			got = append(got, "group "+p)
		}
		if page.NextKey == "" {
			break
		}
		q.Marker, afterID = page.NextKey, page.NextID
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("uploads %+v:\n got %q\nwant %q", start, got, want)
	}
}
