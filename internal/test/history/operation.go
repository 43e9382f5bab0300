// Package history records requests and responses, and checks that they are linearizable. model.go
// specifies a sequential store, and porcupine searches for an order of operations that fits it.
//
// An operation with an unknown outcome may take effect at any time after its call, or never. Every
// response, including "not found", must fit the model.
package history

import (
	"fmt"
	"math"
	"strings"
)

// Kind is what a client asked for.
type Kind uint8

// The kinds of operations.
const (
	Initiate Kind = iota + 1
	PutPart
	ListParts
	Complete
	Abort
	PutObject
	GetObject
	HeadObject
	DeleteObject
	FindUpload // is it open? Not asked over HTTP, where a list says more

	// The following need Input.Bucket.

	ListVersions // of the whole bucket, in one page
	SetRetention
	SetHold
	SetQuota
)

var kindNames = [...]string{
	Initiate: "initiate", PutPart: "put part", ListParts: "list parts", Complete: "complete", Abort: "abort",
	PutObject: "put object", GetObject: "get object", HeadObject: "head object", DeleteObject: "delete object",
	FindUpload: "find upload", ListVersions: "list versions", SetRetention: "set retention", SetHold: "set hold", SetQuota: "set quota",
}

func (k Kind) String() string {
	if int(k) < len(kindNames) && kindNames[k] != "" {
		return kindNames[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// Reads reports whether operations of this kind change nothing: if the answer
// is unknown, there is nothing to know.
func (k Kind) Reads() bool {
	return k == ListParts || k == GetObject || k == HeadObject || k == FindUpload || k == ListVersions
}

// Part is one part as it was sent, listed, asked for or read back. ETags are
// unique to a body, so they stand for the bytes.
type Part struct {
	Number int    `json:"number"`
	Size   int64  `json:"size"`
	ETag   string `json:"etag,omitempty"` // hex MD5; in a Complete, "" for not checked
}

// Input is what was asked.
type Input struct {
	Kind   Kind   `json:"kind"`
	Key    string `json:"key"`
	Upload string `json:"upload,omitempty"` // of the operations on an upload; Initiate answers it
	Parts  []Part `json:"parts,omitempty"`  // PutPart and PutObject: one; Complete: the list, sizes left out

	// Conditions of PutObject, Complete and DeleteObject: that there is no object, or
	// one of this ETag.
	IfAbsent bool   `json:"if_absent,omitempty"`
	IfETag   string `json:"if_etag,omitempty"`

	// Dialect is what the client spoke. One store answers all of them.
	Dialect string `json:"dialect,omitempty"`

	// Bucket names a bucket with versioning and object lock. If it is empty, the key is in an
	// unversioned bucket without a quota, and the fields below are not used.
	Bucket  string `json:"bucket,omitempty"`
	Version string `json:"version,omitempty"` // an ID from an earlier response; "" is the current version
	Lock    Lock   `json:"lock,omitzero"`     // PutObject, SetRetention, SetHold
	Bypass  bool   `json:"bypass,omitempty"`  // of governance retention
	Quota   Quota  `json:"quota,omitzero"`    // SetQuota
}

// Conditional reports whether something must be there, or nothing.
func (in Input) Conditional() bool { return in.IfAbsent || in.IfETag != "" }

// Partition names the operations that must be checked together: those on one key or, because a
// quota spans keys, those in one versioned bucket.
func (in Input) Partition() string {
	if in.Bucket != "" {
		return "bucket " + in.Bucket
	}
	return "key " + in.Key
}

// Outcome is what an answer says.
type Outcome uint8

// The outcomes.
const (
	Unknown   Outcome = iota // no answer, or one that admits to know nothing
	OK                       // done
	NotFound                 // there was no such upload or object
	Refused                  // the parts of a Complete cannot become an object, or a condition does not hold
	Locked                   // retention or a legal hold forbids it
	OverQuota                // it would exceed the quota
)

func (o Outcome) String() string {
	return [...]string{"unknown", "ok", "not found", "refused", "locked", "over quota"}[o]
}

// Output is what was answered.
type Output struct {
	Outcome Outcome `json:"outcome"`
	Upload  string  `json:"upload,omitempty"` // Initiate
	ETag    string  `json:"etag,omitempty"`   // of the part or object, without quotes
	Size    int64   `json:"size,omitempty"`   // HeadObject
	Parts   []Part  `json:"parts,omitempty"`  // ListParts: as listed; GetObject: as read, without numbers

	Version  string    `json:"version,omitempty"`  // ID of the version that was created or read
	Marker   bool      `json:"marker,omitempty"`   // a delete marker was created, found or removed
	Lock     *Lock     `json:"lock,omitempty"`     // of the version that was read; nil if the API does not report it
	Versions []Version `json:"versions,omitempty"` // ListVersions: by key, newest first
}

// Operation is one call of one client. Times are nanoseconds of one monotonic
// clock.
type Operation struct {
	Client int    `json:"client"`
	Input  Input  `json:"input"`
	Output Output `json:"output"`
	Call   int64  `json:"call"`
	Return int64  `json:"return"` // Never if the outcome is unknown
}

// Never is the return of an operation that may yet take effect.
const Never = math.MaxInt64

func (o Operation) String() string {
	return describe(o.Input, o.Output)
}

func describe(in Input, out Output) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s", in.Kind, in.Key)
	if in.Upload != "" {
		fmt.Fprintf(&b, " upload %s", short(in.Upload))
	}
	if len(in.Parts) > 0 {
		fmt.Fprintf(&b, " %s", describeParts(in.Parts))
	}
	describeVersionInput(&b, in)
	if in.IfAbsent {
		b.WriteString(" if absent")
	}
	if in.IfETag != "" {
		fmt.Fprintf(&b, " if it is %s", short(in.IfETag))
	}
	if in.Dialect != "" {
		fmt.Fprintf(&b, " by %s", in.Dialect)
	}
	fmt.Fprintf(&b, " -> %s", out.Outcome)
	if out.Upload != "" {
		fmt.Fprintf(&b, " upload %s", short(out.Upload))
	}
	if out.ETag != "" {
		fmt.Fprintf(&b, " ETag %s", short(out.ETag))
	}
	if out.Outcome == OK && (in.Kind == ListParts || in.Kind == GetObject) {
		fmt.Fprintf(&b, " %s", describeParts(out.Parts))
	}
	describeVersionOutput(&b, out)
	return b.String()
}

func describeParts(parts []Part) string {
	words := make([]string, len(parts))
	for i, p := range parts {
		words[i] = fmt.Sprintf("%d:%s", p.Number, short(p.ETag))
	}
	return "[" + strings.Join(words, " ") + "]"
}

// short is the end of an ID, which is enough to tell a few apart.
func short(id string) string { return id[max(0, len(id)-8):] }
