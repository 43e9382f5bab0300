// Package objecttest provides an object service without a cluster, for tests of the client APIs.
package objecttest

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Registry is an in-memory fake of the metadata registry. It implements only the methods that the client APIs and
// the object service call.
//
// Deprecated: use package metadatatest, which runs the real state machine. Registry gets no new features.
type Registry struct{ *memory }

type memory struct {
	mu    sync.Mutex
	state State
}

// State is the contents of a Registry, and the faults that a test injects.
type State struct {
	Buckets  map[string]metadata.Bucket
	Objects  map[string]map[string]Object // by bucket and key
	Uploads  []*Upload                    // in order of creation
	Settings map[SettingOf][]byte
	Domains  map[string]metadata.Domain
	Now      time.Time // the modification time of new objects

	Broken     error  // if set, every operation returns it
	DeleteErr  error  // if set, DeleteObject returns it
	Cut        bool   // if set, reading a chunk fails after Readable blocks
	Readable   int    // see Cut
	Copies     int    // number of successful calls of CopyObject
	BeforeCopy func() // called at the start of CopyObject
}

// Object is an object and its parts.
type Object struct {
	metadata.Object
	Records []metadata.Part
}

// Upload is an upload and its parts.
type Upload struct {
	metadata.Upload
	Parts map[layout.PartNumber]metadata.Part
}

// New returns an empty Registry whose clock is fixed at now.
func New(now time.Time) *Registry {
	m := &memory{state: State{
		Buckets: map[string]metadata.Bucket{}, Objects: map[string]map[string]Object{},
		Settings: map[SettingOf][]byte{}, Domains: map[string]metadata.Domain{}, Now: now,
	}}
	return &Registry{m}
}

// SettingOf identifies one setting of one bucket.
type SettingOf struct {
	Bucket  string
	Setting metadata.Setting
}

// With calls f with the state, while holding the lock.
func (r *Registry) With(f func(*State)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.state)
}

// enter locks m. It returns an error if State.Broken is set, or if a bucket is named and does not exist. The
// caller must call leave to unlock m, even after an error.
func (m *memory) enter(bucket string) (leave func(), err error) {
	m.mu.Lock()
	_, ok := m.state.Buckets[bucket]
	switch {
	case m.state.Broken != nil:
		err = m.state.Broken
	case bucket != "" && !ok:
		err = metadata.ErrBucketNotFound
	}
	return m.mu.Unlock, err
}

func (m *memory) CreateBucket(_ context.Context, b metadata.Bucket) error {
	leave, err := m.enter("")
	defer leave()
	if _, ok := m.state.Buckets[b.Name]; ok && err == nil {
		return metadata.ErrBucketExists
	}
	m.state.Buckets[b.Name], m.state.Objects[b.Name] = b, map[string]Object{}
	return err
}

func (m *memory) DeleteBucket(_ context.Context, name string) error {
	leave, err := m.enter(name)
	defer leave()
	if err != nil {
		return err
	}
	if len(m.state.Objects[name]) > 0 || slices.ContainsFunc(m.state.Uploads, func(u *Upload) bool { return u.Bucket == name }) {
		return metadata.ErrBucketNotEmpty
	}
	delete(m.state.Buckets, name)
	return nil
}

func (m *memory) BucketRights(_ context.Context, name string) (metadata.BucketRights, error) {
	leave, err := m.enter(name)
	defer leave()
	return metadata.BucketRights{
		Bucket: m.state.Buckets[name],
		ACL:    m.state.Settings[SettingOf{name, metadata.SettingACL}],
		Policy: m.state.Settings[SettingOf{name, metadata.SettingPolicy}],
		Public: m.state.Settings[SettingOf{name, metadata.SettingPublicAccess}],
		CORS:   m.state.Settings[SettingOf{name, metadata.SettingCORS}],

		Lifecycle: m.state.Settings[SettingOf{name, metadata.SettingLifecycle}],
		Ownership: metadata.ReadOwnership(m.state.Settings[SettingOf{name, metadata.SettingOwnership}]),
	}, err
}

func (m *memory) ChangeSetting(_ context.Context, bucket string, s metadata.Setting, document []byte) error {
	leave, err := m.enter(bucket)
	defer leave()
	if err == nil {
		m.state.Settings[SettingOf{bucket, s}] = document
	}
	return err
}

func (m *memory) Setting(_ context.Context, bucket string, s metadata.Setting) ([]byte, error) {
	leave, err := m.enter(bucket)
	defer leave()
	return m.state.Settings[SettingOf{bucket, s}], err
}

func (m *memory) Encrypts(_ context.Context, bucket string) (bool, error) {
	leave, err := m.enter("")
	defer leave()
	return len(m.state.Settings[SettingOf{bucket, metadata.SettingEncryption}]) > 0, err
}

func (m *memory) BindDomain(_ context.Context, d metadata.Domain) error {
	leave, err := m.enter(d.Bucket)
	defer leave()
	if of, ok := m.state.Domains[d.Name]; ok && of.Bucket != d.Bucket {
		return cmp.Or(err, metadata.ErrDomainTaken)
	}
	if err == nil {
		m.state.Domains[d.Name] = d
	}
	return err
}

func (m *memory) UnbindDomain(_ context.Context, bucket, name string) error {
	leave, err := m.enter(bucket)
	defer leave()
	if err == nil && m.state.Domains[name].Bucket == bucket {
		delete(m.state.Domains, name)
	}
	return err
}

func (m *memory) Domains(_ context.Context, bucket string) (list []metadata.Domain, err error) {
	leave, err := m.enter(bucket)
	defer leave()
	for _, d := range m.state.Domains {
		if d.Bucket == bucket {
			list = append(list, d)
		}
	}
	slices.SortFunc(list, func(a, b metadata.Domain) int { return cmp.Compare(a.Name, b.Name) })
	return list, err
}

func (m *memory) DomainBucket(_ context.Context, name string) (string, error) {
	leave, err := m.enter("")
	defer leave()
	return m.state.Domains[name].Bucket, err
}

func (m *memory) Bucket(_ context.Context, name string) (metadata.Bucket, error) {
	leave, err := m.enter(name)
	defer leave()
	return m.state.Buckets[name], err
}

func (m *memory) Buckets(_ context.Context, q metadata.BucketQuery) ([]metadata.Bucket, int, error) {
	leave, err := m.enter("")
	defer leave()
	var own []metadata.Bucket
	for _, b := range m.state.Buckets {
		if b.Owner == q.Owner && (q.Named == nil || q.Named(b.Name)) {
			own = append(own, b)
		}
	}
	slices.SortFunc(own, func(a, b metadata.Bucket) int { return cmp.Compare(a.Name, b.Name) })
	from := min(q.Offset, len(own))
	return own[from : from+min(q.Limit, len(own)-from)], len(own), err
}

func (m *memory) CreateUpload(_ context.Context, u metadata.Upload) error {
	leave, err := m.enter(u.Bucket)
	defer leave()
	if err == nil {
		m.state.Uploads = append(m.state.Uploads, &Upload{Upload: u, Parts: map[layout.PartNumber]metadata.Part{}})
	}
	return err
}

func (m *memory) UploadOpen(_ context.Context, ref metadata.UploadRef) (metadata.Upload, error) {
	u, leave, err := m.enterUpload(ref)
	defer leave()
	return u.Upload, err
}

// enterUpload is like enter, but also looks up an open upload. On error, u is an empty upload instead of nil.
func (m *memory) enterUpload(ref metadata.UploadRef) (u *Upload, leave func(), err error) {
	leave, err = m.enter(ref.Bucket)
	i := slices.IndexFunc(m.state.Uploads, func(u *Upload) bool { return u.UploadRef == ref })
	if err != nil || i < 0 {
		return &Upload{}, leave, cmp.Or(err, metadata.ErrUploadNotFound)
	}
	return m.state.Uploads[i], leave, nil
}

func (m *memory) drop(ref metadata.UploadRef) {
	m.state.Uploads = slices.DeleteFunc(m.state.Uploads, func(u *Upload) bool { return u.UploadRef == ref })
}

func (m *memory) Parts(_ context.Context, ref metadata.UploadRef, after, limit int) (metadata.PartPage, error) {
	u, leave, err := m.enterUpload(ref)
	defer leave()
	page := metadata.PartPage{Total: len(u.Parts)}
	for n := after + 1; n <= int(layout.MaxPartNumber) && len(page.Parts) < limit; n++ {
		if p, ok := u.Parts[layout.PartNumber(n)]; ok {
			page.Parts = append(page.Parts, p)
		}
	}
	return page, err
}

func (m *memory) CompleteUpload(_ context.Context, c metadata.CompleteUpload) (metadata.Object, error) {
	u, leave, err := m.enterUpload(c.UploadRef)
	defer leave()
	if err := cmp.Or(err, m.checkCondition(c.If, c.Bucket, c.Key), m.checkCondition(u.UploadIf, c.Bucket, c.Key)); err != nil {
		return metadata.Object{}, err
	}
	var parts []metadata.Part
	var sums []byte
	var checksums []checksum.Part
	for i, want := range c.Parts {
		p, ok := u.Parts[want.Number]
		switch {
		case !ok:
			return metadata.Object{}, metadata.ErrPartNotFound
		case want.ETag != nil && *want.ETag != p.ETag:
			return metadata.Object{}, metadata.ErrPartMismatch
		case i < len(c.Parts)-1 && p.Size < metadata.MinPartSize:
			return metadata.Object{}, metadata.ErrPartTooSmall
		}
		parts, sums = append(parts, p), append(sums, p.ETag[:]...)
		if p.Checksum.Algorithm == u.Checksum.Algorithm {
			checksums = append(checksums, checksum.Part{Sum: p.Checksum.Sum, Size: p.Size})
		}
	}
	optional := u.Optional
	if optional.Checksum = (metadata.Checksum{}); len(checksums) == len(parts) {
		optional.Checksum = u.Checksum.OfParts(checksums)
	}
	etag := c.ETag
	if etag == "" {
		sum := md5.Sum(sums)
		etag = fmt.Sprintf("%s-%d", hex.EncodeToString(sum[:]), len(c.Parts))
	}
	headers := metadata.Headers{}
	maps.Copy(headers, u.Headers)
	maps.Copy(headers, c.Headers)
	m.drop(c.UploadRef)
	m.state.Put(c.UploadRef, etag, headers, parts...)
	return m.state.setOptional(c.Bucket, c.Key, optional), nil
}

// Put stores an object with the given parts.
func (s *State) Put(ref metadata.UploadRef, etag string, headers metadata.Headers, parts ...metadata.Part) metadata.Object {
	o := metadata.Object{Bucket: ref.Bucket, Key: ref.Key, ID: ref.ID, ETag: etag, Parts: len(parts), Modified: s.Now, Headers: headers}
	for _, p := range parts {
		o.Size += p.Size
	}
	s.Objects[ref.Bucket][ref.Key] = Object{o, parts}
	return o
}

// setOptional sets the optional fields of an object, such as its tags, and returns the object.
func (s *State) setOptional(bucket, key string, optional metadata.Optional) metadata.Object {
	o := s.Objects[bucket][key]
	o.Optional = optional
	s.Objects[bucket][key] = o
	return o.Object
}

func (m *memory) Require(metadata.Version) error { return nil }

// checkCondition evaluates the condition of a write. m.mu must be held.
func (m *memory) checkCondition(i metadata.Condition, bucket, key string) error {
	if o, ok := m.state.Objects[bucket][key]; ok {
		return i.Judge(&o.Object)
	}
	return i.Judge(nil)
}

func (m *memory) CommitPart(_ context.Context, ref metadata.UploadRef, p metadata.Part) error {
	u, leave, err := m.enterUpload(ref)
	defer leave()
	if err == nil {
		u.Parts[p.Number] = p
	}
	return err
}

func (m *memory) PutObject(_ context.Context, p metadata.PutObject) (metadata.Object, error) {
	leave, err := m.enter(p.Bucket)
	defer leave()
	if err := cmp.Or(err, m.checkCondition(p.If, p.Bucket, p.Key)); err != nil {
		return metadata.Object{}, err
	}
	m.state.Put(metadata.UploadRef{Bucket: p.Bucket, Key: p.Key, ID: p.ID}, hex.EncodeToString(p.Part.ETag[:]), p.Headers, p.Part)
	return m.state.setOptional(p.Bucket, p.Key, p.Optional), nil
}

func (m *memory) AppendObject(_ context.Context, a metadata.AppendObject) (metadata.Object, error) {
	leave, err := m.enter(a.Bucket)
	defer leave()
	if err != nil {
		return metadata.Object{}, err
	}
	o := m.state.Objects[a.Bucket][a.Key]
	if !a.Create {
		a.Headers, a.Optional = o.Headers, o.Optional
	}
	parts := append(slices.Clone(o.Records), a.Part)
	o.Object = m.state.Put(metadata.UploadRef{Bucket: a.Bucket, Key: a.Key, ID: a.ID}, fmt.Sprintf("%s-%d", hex.EncodeToString(a.Part.ETag[:]), len(parts)), a.Headers, parts...)
	o.Appendable, o.Records, o.Optional = true, parts, a.Optional
	o.PublicRead = o.PublicRead && a.Part.Size == 0
	m.state.Objects[a.Bucket][a.Key] = o
	return o.Object, nil
}

func (m *memory) ObjectParts(_ context.Context, bucket, key string) (metadata.Object, []metadata.Part, error) {
	leave, err := m.enter(bucket)
	defer leave()
	o, ok := m.state.Objects[bucket][key]
	if err == nil && !ok {
		err = metadata.ErrObjectNotFound
	}
	return o.Object, o.Records, err
}

func (m *memory) AbortUpload(_ context.Context, ref metadata.UploadRef) error {
	leave, err := m.enter(ref.Bucket)
	defer leave()
	if err == nil {
		m.drop(ref)
	}
	return err
}

func (m *memory) Object(ctx context.Context, bucket, key string) (metadata.Object, error) {
	o, _, err := m.ObjectParts(ctx, bucket, key)
	return o, err
}

func (m *memory) DeleteObject(_ context.Context, bucket, key string) error {
	leave, err := m.enter(bucket)
	defer leave()
	if err == nil {
		err = m.state.DeleteErr
	}
	if err == nil {
		delete(m.state.Objects[bucket], key)
	}
	return err
}

func (m *memory) ExpireObject(_ context.Context, seen metadata.Object) error {
	leave, err := m.enter(seen.Bucket)
	defer leave()
	if o := m.state.Objects[seen.Bucket][seen.Key]; err == nil && !reflect.DeepEqual(o.Object, seen) {
		return metadata.ErrObjectNotFound
	}
	delete(m.state.Objects[seen.Bucket], seen.Key)
	return err
}

func (m *memory) Usage(_ context.Context, bucket string) (u metadata.Usage, err error) {
	leave, err := m.enter(bucket)
	defer leave()
	for _, o := range m.state.Objects[bucket] {
		u.Objects, u.Bytes = u.Objects+1, u.Bytes+o.Size
	}
	return u, err
}

func (m *memory) CopyObject(_ context.Context, c metadata.CopyObject) (metadata.Object, error) {
	if f := m.state.BeforeCopy; f != nil {
		f()
	}
	leave, err := m.enter(c.Bucket)
	defer leave()
	if err := cmp.Or(err, m.checkCondition(c.If, c.Bucket, c.Key)); err != nil {
		return metadata.Object{}, err
	}
	o, ok := m.state.Objects[c.Source.Bucket][c.Source.Key]
	if !ok || !reflect.DeepEqual(o.Object, c.Source) {
		return metadata.Object{}, metadata.ErrObjectChanged
	}
	if c.Move {
		delete(m.state.Objects[c.Source.Bucket], c.Source.Key)
	}
	m.state.Copies++
	o.Bucket, o.Key, o.Headers, o.Modified, o.Tags, o.Owner = c.Bucket, c.Key, c.Headers, c.Modified, c.Tags, c.Owner
	o.PublicRead, o.UploadACL, o.UploadIf = c.PublicRead, c.UploadACL, c.UploadIf
	m.state.Objects[c.Bucket][c.Key] = o
	return o.Object, nil
}

func (m *memory) Objects(_ context.Context, bucket string, q metadata.ListQuery) (page metadata.ObjectPage, err error) {
	leave, err := m.enter(bucket)
	defer leave()
	if err != nil {
		return page, err
	}
	keys := slices.Sorted(maps.Keys(m.state.Objects[bucket]))
	page.CommonPrefixes, page.Next = grouped(keys, q, -1, func(i int) {
		page.Objects = append(page.Objects, m.state.Objects[bucket][keys[i]].Object)
	})
	return page, nil
}

func (m *memory) OpenUploads(_ context.Context, bucket string, most int) (n int, err error) {
	leave, err := m.enter(bucket)
	defer leave()
	for _, u := range m.state.Uploads {
		if u.Bucket == bucket && n < most {
			n++
		}
	}
	return n, err
}

func (m *memory) Uploads(_ context.Context, bucket string, q metadata.ListQuery, afterID string) (metadata.UploadPage, error) {
	leave, err := m.enter(bucket)
	defer leave()
	if err != nil {
		return metadata.UploadPage{}, err
	}
	var page metadata.UploadPage
	ups := slices.DeleteFunc(slices.Clone(m.state.Uploads), func(u *Upload) bool { return u.Bucket != bucket })
	slices.SortStableFunc(ups, func(a, b *Upload) int { return cmp.Compare(a.Key, b.Key) })
	var keys []string
	for _, u := range ups {
		keys = append(keys, u.Key)
	}
	after := slices.IndexFunc(ups, func(u *Upload) bool { return u.ID.String() == afterID })
	page.CommonPrefixes, page.NextKey = grouped(keys, q, after, func(i int) { page.Uploads = append(page.Uploads, ups[i].Upload) })
	if n := len(page.Uploads); page.NextKey != "" && n > 0 && page.Uploads[n-1].Key == page.NextKey {
		page.NextID = page.Uploads[n-1].ID.String()
	}
	return page, nil
}

// grouped walks sorted keys as a listing does: it calls emit with the index of each listed key, and
// returns the common prefixes and the next marker. Unless after is negative, keys that equal the
// marker are listed if their index is above it.
func grouped(keys []string, q metadata.ListQuery, after int, emit func(int)) (prefixes []string, next string) {
	count, last := 0, ""
	for i, key := range keys {
		rest, ok := strings.CutPrefix(key, q.Prefix)
		if !ok {
			continue
		}
		name, group := key, false
		if at := strings.Index(rest, q.Delimiter); q.Delimiter != "" && at >= 0 {
			name, group = q.Prefix+rest[:at+len(q.Delimiter)], true
		}
		if name < q.Marker || name == q.Marker && (after < 0 || i <= after) || group && name == last {
			continue
		}
		if count == q.Limit {
			return prefixes, last
		}
		count, last = count+1, name
		if group {
			prefixes = append(prefixes, name)
		} else {
			emit(i)
		}
	}
	return prefixes, ""
}
