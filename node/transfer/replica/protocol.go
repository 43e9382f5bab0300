// Package replica keeps an exact copy of a bucket in another Partstore cluster. It has both ends of
// the protocol: Sender runs on the source's leader, and Receiver serves the destination's S3 API.
//
// The sender lists what the replica has, then reads the source, and sends the differences. Each
// change names the state that the sender saw, so a delayed request cannot undo a newer one.
//
// Before it sends a change, the sender announces a checkpoint that covers it. The replica refuses a
// source that lacks its last checkpoint, and counts its writes so that the source notices a loss.
// DESIGN.md describes the requests.
package replica

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// Parameter is the S3 sub-resource of the protocol. Its value names the operation.
const Parameter = "partstore-replica"

// KeyParameter has the key that a request is about. It is not part of the path, because proxies
// rewrite some paths.
const KeyParameter = "key"

// VersionParameter has the ID of the version that a request names.
const VersionParameter = "id"

// Headers of the protocol.
const (
	modeHeader    = "X-Partstore-Replica" // in every response of a replica
	versionHeader = "X-Partstore-Replica-Version"
	uploadHeader  = "X-Partstore-Replica-Upload"
	partsHeader   = "X-Partstore-Replica-Parts"
	tryKeysHeader = "X-Partstore-Replica-Try-Keys" // asks a listing to set entry.KeyUnusable
	statusHeader  = "X-Partstore-Replica-Status"   // from a replica at cluster version 8
)

// The operations. The first four are GET requests, and the others are POST requests.
const (
	opProbe    = "probe"
	opList     = "list"     // one page of all keys
	opVersions = "versions" // the versions of one key
	opDescribe = "describe" // one version, with its parts
	opReport   = "report"   // a checkpoint, and news of the source
	opRetain   = "retain"   // the source no longer has a version
	opPut      = "put"      // a version, with its bytes in the body or in an upload
	opUpdate   = "update"   // the tags, ACL and lock of a version
	opBegin    = "begin"
	opPart     = "part"
	opAbort    = "abort"
	opAppend   = "append" // more parts of a version, in the body
	opLink     = "link"   // a version whose data the replica has under another key

	// OpDelete removes a version permanently.
	OpDelete = "delete"
)

// What opLink does with the old key. Without a mode, it stays as it is.
const (
	modeMove = "move" // it is deleted
	modeSwap = "swap" // it gets the object that the link replaces
)

// The last line of a listing. It shows that the response was not cut short.
const (
	endOfList = "end"
	endOfPage = "more"
)

// pageSize is the number of versions that one step of a comparison reads from each side.
const pageSize = 1000

// version describes a version to the replica. It is sent in form encoding, which keeps every byte.
type version struct {
	metadata.Object
	Superseded time.Time                // zero if it is current at the source
	Versioning metadata.VersioningState // of the source bucket
	SSE        sse.Mode                 // the encryption that the receiver must give it
}

// fields builds a form in which zero values are left out.
type fields url.Values

func (f fields) text(name, value string) {
	if value != "" {
		f[name] = []string{value}
	}
}

func (f fields) number(name string, n uint64) {
	if n != 0 {
		f.text(name, strconv.FormatUint(n, 10))
	}
}

func (f fields) flag(name string, set bool) {
	if set {
		f.text(name, "1")
	}
}

func (f fields) time(name string, t time.Time) {
	if !t.IsZero() {
		f.text(name, t.UTC().Format(time.RFC3339Nano))
	}
}

func (f fields) each(prefix string, values map[string]string) {
	for name, value := range values {
		f[prefix+name] = []string{value}
	}
}

func (f fields) encode() string { return url.Values(f).Encode() }

func (f fields) digest() string {
	sum := sha256.Sum256([]byte(f.encode()))
	return hex.EncodeToString(sum[:12])
}

// contentFields are those that change only when a null version is replaced.
func contentFields(o *metadata.Object) fields {
	f := fields{}
	f.number("seq", o.Seq)
	f.text("id", string(o.VersionID))
	f.flag("marker", o.DeleteMarker)
	f.number("size", uint64(o.Size))
	f.text("etag", o.ETag)
	f.time("modified", o.Modified)
	f.number("algorithm", uint64(o.Checksum.Algorithm))
	f.flag("composite", o.Checksum.Composite)
	f.text("checksum", string(o.Checksum.Sum))
	f.each("h.", o.Headers)
	return f
}

// stateFields are those that clients can change in place.
func stateFields(o *metadata.Object) fields {
	f := fields{}
	f.each("t.", o.Tags)
	f.flag("public", o.PublicRead)
	f.number("mode", uint64(o.Lock.Mode))
	f.time("until", o.Lock.Until)
	f.number("hold", uint64(o.Lock.Hold))
	return f
}

func (v *version) encode() string {
	f := contentFields(&v.Object)
	maps.Copy(f, stateFields(&v.Object))
	f.flag("appendable", v.Appendable)
	f.time("superseded", v.Superseded)
	f.number("versioning", uint64(v.Versioning))
	f.flag("encrypt", v.SSE.Encrypts())
	f.text("kms-key", v.SSE.KeyID) // a release without SSE-KMS refuses the version because of this field
	f.text("kms-context", v.SSE.Context)
	f.flag("kms-bucket-key", v.SSE.BucketKey)
	return f.encode()
}

// form reads fields, and keeps the first error.
type form struct {
	url.Values
	err error
}

func parseForm(text string) *form {
	values, err := url.ParseQuery(text)
	return &form{values, err}
}

func (f *form) number(name string, limit uint64) uint64 {
	if !f.Has(name) {
		return 0
	}
	n, err := strconv.ParseUint(f.Get(name), 10, 64)
	if f.err == nil && (err != nil || n > limit) {
		f.err = fmt.Errorf("%s must be a number from 0 to %d", name, limit)
	}
	return n
}

func (f *form) time(name string) (t time.Time) {
	if !f.Has(name) {
		return t
	}
	t, err := time.Parse(time.RFC3339Nano, f.Get(name))
	if f.err == nil && err != nil {
		f.err = fmt.Errorf("%s must be a time in RFC 3339 form", name)
	}
	return t.UTC()
}

func (f *form) each(prefix string) (values map[string]string) {
	for name := range f.Values {
		if own, ok := strings.CutPrefix(name, prefix); ok {
			if values == nil {
				values = map[string]string{}
			}
			values[own] = f.Get(name)
		}
	}
	return values
}

func (f *form) encryption() (m sse.Mode) {
	if f.Has("kms-key") {
		m = sse.Mode{Algorithm: sse.KMS, KeyID: f.Get("kms-key"), Context: f.Get("kms-context"), BucketKey: f.Has("kms-bucket-key")}
	} else if f.Has("encrypt") {
		m.Algorithm = sse.S3
	}
	if f.err == nil {
		f.err = m.Validate()
	}
	return m
}

// kmsDigest identifies the key and the context of SSE-KMS. It is "" for any other encryption.
func kmsDigest(m sse.Mode) string {
	if !m.IsKMS() {
		return ""
	}
	return fields{"key": {m.KeyName()}, "context": {m.Context}}.digest()
}

// maxSeq leaves a promoted replica enough change numbers of its own.
const maxSeq = 1 << 62

// parseVersion is the inverse of encode. It refuses fields that it would drop.
func parseVersion(text string) (v version, err error) {
	f := parseForm(text)
	v.Seq, v.VersionID, v.DeleteMarker = f.number("seq", maxSeq), metadata.VersionID(f.Get("id")), f.Has("marker")
	v.Size, v.ETag, v.Modified = int64(f.number("size", metadata.MaxObjectSize)), f.Get("etag"), f.time("modified")
	v.Checksum = metadata.Checksum{Algorithm: checksum.Algorithm(f.number("algorithm", 255)), Composite: f.Has("composite")}
	if f.Has("checksum") {
		v.Checksum.Sum = []byte(f.Get("checksum"))
	}
	v.Headers, v.Tags, v.PublicRead = f.each("h."), f.each("t."), f.Has("public")
	v.Lock.Mode, v.Lock.Until = metadata.LockMode(f.number("mode", uint64(metadata.Compliance))), f.time("until")
	v.Lock.Hold = metadata.LegalHold(f.number("hold", uint64(metadata.HoldOff)))
	v.Appendable, v.Superseded, v.SSE = f.Has("appendable"), f.time("superseded"), f.encryption()
	v.Versioning = metadata.VersioningState(f.number("versioning", uint64(metadata.VersioningSuspended)))
	if f.err == nil && v.encode() != f.Encode() {
		f.err = errors.New("it has unknown or repeated fields; upgrade the replica's cluster")
	}
	return v, f.err
}

// entry is a version in a listing of the replica.
type entry struct {
	Key            string
	ID             metadata.VersionID // NullVersion for the null version
	Seq            uint64
	Content, State string // digests

	// A replica of cluster version 7 sets neither.
	Marker   bool
	Retained bool // the replica knows that the source no longer has it

	// A replica sets these in the versions of one key, if it supports opAppend and opLink.
	Size int64
	ETag string

	// KMS is the kmsDigest of the replica's version. It is not part of Content, because a replica may have other
	// keys than its source, and may encrypt what the source does not.
	KMS string
	// KeyUnusable says that the version's KMS key exists, but does not decrypt it at present.
	KeyUnusable bool

	settled bool // only in a comparison: it needs no Sync just to set Retained
}

func entryOf(o *metadata.Object) entry {
	return entry{Key: o.Key, ID: o.Version(), Seq: o.Seq, Content: contentFields(o).digest(), State: stateFields(o).digest()}
}

// damagedContent differs from every real digest, so senders of any release send the version again.
const damagedContent = "damaged"

// listedEntry is entryOf for a version of the replica.
func listedEntry(o *metadata.Object) entry {
	e := entryOf(o)
	e.KMS = kmsDigest(sse.Of(o.DataKey))
	if e.Marker, e.Retained = o.DeleteMarker, !o.Retained.IsZero(); o.Damaged {
		e.Content = damagedContent
	}
	return e
}

// digest identifies all of the version. It is "" for the zero entry, which stands for no version.
func (e entry) digest() string { return e.Content + e.State }

func (e entry) encode() string {
	f := fields{"key": {e.Key}, "id": {string(e.ID)}, "content": {e.Content}, "state": {e.State}}
	f.number("seq", e.Seq)
	f.flag("marker", e.Marker)
	f.flag("retained", e.Retained)
	f.number("size", uint64(e.Size))
	f.text("etag", e.ETag)
	f.text("kms", e.KMS)
	f.flag("key-unusable", e.KeyUnusable)
	return f.encode()
}

func parseEntry(line string) (entry, error) {
	f := parseForm(line)
	e := entry{Key: f.Get("key"), ID: metadata.VersionID(f.Get("id")), Seq: f.number("seq", maxSeq), Content: f.Get("content"), State: f.Get("state")}
	e.Marker, e.Retained = f.Has("marker"), f.Has("retained")
	e.KeyUnusable = f.Has("key-unusable")
	e.Size, e.ETag, e.KMS = int64(f.number("size", metadata.MaxObjectSize)), f.Get("etag"), f.Get("kms")
	if f.err == nil && (e.Key == "" || e.ID == "" || e.Content == "") {
		f.err = fmt.Errorf("the line %.80q is not a version", line)
	}
	return e, f.err
}
