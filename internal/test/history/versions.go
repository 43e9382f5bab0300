package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Mode is a retention mode.
type Mode uint8

// The retention modes. The zero value is no retention.
const (
	Governance Mode = iota + 1
	Compliance
)

// Lock is the retention and the legal hold of a version. No retention expires during a history.
type Lock struct {
	Mode  Mode  `json:"mode,omitempty"`
	Until int64 `json:"until,omitempty"` // Unix time
	Hold  bool  `json:"hold,omitempty"`
}

// Quota limits a bucket. Zero means no limit.
type Quota struct {
	Bytes   int64 `json:"bytes,omitempty"`   // of all versions and the parts of open uploads
	Objects int64 `json:"objects,omitempty"` // versions, without delete markers
}

// Version is one entry of a version listing.
type Version struct {
	Key  string `json:"key"`
	ID   string `json:"id"`
	ETag string `json:"etag,omitempty"` // "" for a delete marker
}

// bucket is the state of one partition. Like state, it is immutable.
type bucket struct {
	quota Quota
	keys  map[string]key
}

// key is a state and, in a versioned bucket, the versions. The object of the state is that of the
// newest version.
type key struct {
	state
	versions []version // newest first
}

type version struct {
	id     string  // "" until a response reveals it, if the write had no response
	object *object // nil for a delete marker
	lock   Lock
}

// step reports whether out is a possible response to in, and returns the next state.
func (b *bucket) step(in Input, out Output) (bool, *bucket) {
	k := b.keys[in.Key]
	if in.Bucket == "" {
		ok, after := k.step(in, out)
		if after == &k.state {
			return ok, b
		}
		return ok, &bucket{keys: map[string]key{in.Key: {state: *after}}}
	}
	var ok bool
	switch in.Kind {
	case SetQuota:
		ok, b = out.Outcome == OK, &bucket{in.Quota, b.keys}
	case ListVersions:
		ok, b = b.list(out)
	case GetObject, HeadObject:
		ok, k = k.read(in, out)
		b = b.with(in.Key, k)
	case DeleteObject:
		ok, k = k.delete(in, out)
		b = b.with(in.Key, k)
	case SetRetention, SetHold:
		ok, k = k.relock(in, out)
		b = b.with(in.Key, k)
	default:
		ok, b = b.write(in, out)
	}
	return ok || out.Outcome == Unknown, b
}

// write handles PutObject and the operations on uploads. They work as in an unversioned bucket,
// except that a new object becomes a new version and that the quota applies.
func (b *bucket) write(in Input, out Output) (bool, *bucket) {
	k := b.keys[in.Key]
	want, state := k.do(in, out)
	next := key{*state, k.versions}
	if state.object != k.object {
		next = next.push(version{object: state.object, lock: in.Lock})
	}
	before, after := b.usage(), b.with(in.Key, next).usage()
	if in.Kind == PutPart && want.Outcome == NotFound && out.Outcome == OverQuota {
		after.Bytes += in.Parts[0].Size // either refusal may come first
	}
	if in.Kind == Initiate && out.Outcome == OverQuota {
		after.Objects++ // the APIs refuse an upload that could not be completed; the registry does not
	}
	if exceeds(before.Bytes, after.Bytes, b.quota.Bytes) || exceeds(before.Objects, after.Objects, b.quota.Objects) {
		return out.Outcome == OverQuota, b
	}
	ok := want.equal(in.Kind, out)
	if ok && out.Outcome == OK && (in.Kind == PutObject || in.Kind == Complete) {
		// A repeated Complete reports the version that the first one created, if that still exists.
		if at := slices.IndexFunc(next.versions, func(v version) bool { return v.etag() == out.ETag }); at >= 0 {
			ok, next = next.identify(at, out.Version)
		}
	}
	return ok, b.with(in.Key, next)
}

// exceeds reports whether a change raises usage to a value above the limit.
func exceeds(before, after, limit int64) bool { return limit > 0 && after > limit && after > before }

func (b *bucket) usage() (used Quota) {
	for _, k := range b.keys {
		for _, v := range k.versions {
			if v.object != nil {
				used.Objects++
				used.Bytes += sizeOf(v.object.parts)
			}
		}
		for _, u := range k.uploads {
			used.Bytes += sizeOf(u.parts)
		}
	}
	return used
}

func (b *bucket) list(out Output) (bool, *bucket) {
	listed := out.Versions
	for _, name := range slices.Sorted(maps.Keys(b.keys)) {
		k := b.keys[name]
		for at, v := range k.versions {
			ok := len(listed) > 0 && listed[0].Key == name && listed[0].ETag == v.etag()
			if ok {
				ok, k = k.identify(at, listed[0].ID)
			}
			if !ok {
				return false, b
			}
			listed = listed[1:]
		}
		b = b.with(name, k)
	}
	return out.Outcome == OK && len(listed) == 0, b
}

func (b *bucket) with(name string, k key) *bucket {
	keys := map[string]key{}
	maps.Copy(keys, b.keys)
	if keys[name] = k; k.equal(key{}) {
		delete(keys, name)
	}
	return &bucket{b.quota, keys}
}

func (k key) read(in Input, out Output) (bool, key) {
	at := k.index(in.Version)
	if at < 0 {
		return out.Outcome == NotFound && !out.Marker, k
	}
	v := k.versions[at]
	if v.object == nil && in.Version == "" && !out.Marker {
		return out.Outcome == NotFound, k // QingStor does not say that a marker hides the key
	}
	want, _ := (&state{object: v.object}).do(in, out)
	if !want.equal(in.Kind, out) || out.Marker != (v.object == nil) || out.Lock != nil && *out.Lock != v.lock {
		return false, k
	}
	return k.identify(at, out.Version)
}

func (k key) delete(in Input, out Output) (bool, key) {
	if in.Version == "" {
		ok, next := k.push(version{}).identify(0, out.Version)
		return ok && out.Outcome == OK && out.Marker, next
	}
	at := k.index(in.Version)
	if at < 0 {
		return out.Outcome == OK && !out.Marker, k
	}
	v := k.versions[at]
	if v.lock.Hold || v.lock.retains(in.Bypass) {
		return out.Outcome == Locked, k
	}
	return out.Outcome == OK && out.Marker == (v.object == nil), k.withVersions(slices.Delete(slices.Clone(k.versions), at, at+1))
}

func (k key) relock(in Input, out Output) (bool, key) {
	at := k.index(in.Version)
	if at < 0 || k.versions[at].object == nil {
		return out.Outcome == NotFound, k
	}
	versions := slices.Clone(k.versions)
	lock := &versions[at].lock
	switch extends := in.Lock.Mode == lock.Mode && in.Lock.Until >= lock.Until; {
	case in.Kind == SetHold:
		lock.Hold = in.Lock.Hold
	case !extends && lock.retains(in.Bypass):
		return out.Outcome == Locked, k
	default:
		lock.Mode, lock.Until = in.Lock.Mode, in.Lock.Until
	}
	return out.Outcome == OK, k.withVersions(versions)
}

func (l Lock) retains(bypass bool) bool {
	return l.Mode == Compliance || l.Mode == Governance && !bypass
}

// index returns the position of a version, or -1. The ID "" selects the newest.
func (k key) index(id string) int {
	return slices.IndexFunc(k.versions, func(v version) bool { return id == "" || v.id == id })
}

// identify reports whether the version at a position can have the ID, and records it.
func (k key) identify(at int, id string) (bool, key) {
	if known := k.versions[at].id; known != "" || id == "" || k.index(id) >= 0 {
		return id != "" && known == id, k
	}
	versions := slices.Clone(k.versions)
	versions[at].id = id
	return true, k.withVersions(versions)
}

func (k key) push(v version) key { return k.withVersions(slices.Concat([]version{v}, k.versions)) }

func (k key) withVersions(versions []version) key {
	if k.object, k.versions = nil, versions; len(versions) > 0 {
		k.object = versions[0].object
	}
	return k
}

func (v version) etag() string {
	if v.object == nil {
		return ""
	}
	return v.object.etag
}

func (b *bucket) equal(c *bucket) bool {
	return b == c || b.quota == c.quota && maps.EqualFunc(b.keys, c.keys, key.equal)
}

func (k key) equal(l key) bool {
	return k.state.equal(&l.state) && slices.EqualFunc(k.versions, l.versions, func(v, w version) bool {
		return v.id == w.id && v.lock == w.lock && v.object.equal(w.object)
	})
}

func (b *bucket) String() string {
	var text strings.Builder
	if b.quota != (Quota{}) {
		fmt.Fprintf(&text, "quota %+v\n", b.quota)
	}
	for _, name := range slices.Sorted(maps.Keys(b.keys)) {
		k := b.keys[name]
		fmt.Fprintf(&text, "%s: %s", name, &k.state)
		for _, v := range k.versions {
			fmt.Fprintf(&text, "; version %s %+v", describeVersion(v.id, v.etag()), v.lock)
		}
		text.WriteString("\n")
	}
	return text.String()
}

func describeVersion(id, etag string) string { return short(id) + ":" + cmp.Or(short(etag), "marker") }

func describeVersionInput(b *strings.Builder, in Input) {
	if in.Version != "" {
		fmt.Fprintf(b, " version %s", short(in.Version))
	}
	if in.Lock != (Lock{}) {
		fmt.Fprintf(b, " %+v", in.Lock)
	}
	if in.Bypass {
		b.WriteString(" with bypass")
	}
	if in.Kind == SetQuota {
		fmt.Fprintf(b, "%+v", in.Quota)
	}
}

func describeVersionOutput(b *strings.Builder, out Output) {
	if out.Marker {
		b.WriteString(" marker")
	}
	if out.Version != "" {
		fmt.Fprintf(b, " version %s", short(out.Version))
	}
	if out.Lock != nil {
		fmt.Fprintf(b, " %+v", *out.Lock)
	}
	for _, v := range out.Versions {
		fmt.Fprintf(b, " %s/%s", v.Key, describeVersion(v.ID, v.ETag))
	}
}
