package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// PartState says how readable a part is. An object has the state of its worst part.
type PartState string

// The values of PartState, best first.
const (
	PartWhole      PartState = "whole"      // every chunk is ok, except those in unassigned slots
	PartDegraded   PartState = "degraded"   // readable, with fewer than k+m good chunks
	PartUnreadable PartState = "unreadable" // fewer than k good chunks can be had now

	PartNotCopied PartState = "not-copied" // only of an object: its bytes are still at the source of a migration
)

// ObjectReport is an inspected object.
type ObjectReport struct {
	Bucket   string          `json:"bucket"`
	Key      string          `json:"key"`
	ID       layout.UploadID `json:"id"`
	Size     int64           `json:"size"`
	ETag     string          `json:"etag"`
	Modified time.Time       `json:"modified"`
	State    PartState       `json:"state"`
	Parts    []PartReport    `json:"parts"`

	// Stub is set if a migration has not copied the object yet. It has no ID and no parts.
	Stub bool `json:"stub,omitempty"`

	// VersionID is empty for the null version, unless that was asked for by its ID.
	VersionID metadata.VersionID `json:"version_id,omitempty"`
}

// PartReport is an inspected part.
type PartReport struct {
	Part
	State  PartState     `json:"state"`
	Chunks []ChunkReport `json:"chunks"` // by index; none for an empty part
}

// ChunkState is what inspection found of a chunk.
type ChunkState string

// The values of ChunkState.
const (
	ChunkOK          ChunkState = "ok"          // every block was read and verified
	ChunkMissing     ChunkState = "missing"     // its node says it has no such chunk
	ChunkCorrupt     ChunkState = "corrupt"     // a checksum fails
	ChunkUnavailable ChunkState = "unavailable" // its node could not be asked
	ChunkNotWritten  ChunkState = "not-written" // was not durable when the part was committed, and is not there
)

// ChunkReport is an inspected chunk.
type ChunkReport struct {
	Index  int            `json:"index"`
	Slot   int            `json:"slot"`
	Store  layout.DriveID `json:"store"`
	Node   NodeRef        `json:"node"`
	State  ChunkState     `json:"state"`
	Detail string         `json:"detail,omitempty"` // the error behind a state other than ok
}

// InspectObject checks the chunks of an object.
var InspectObject = reveals[ObjectQuery, ObjectReport]("GET /v1/object")

// ObjectQuery names a version of an object.
type ObjectQuery struct {
	Bucket    string `query:"bucket,required"`
	Key       string `query:"key,required"`
	VersionID string `query:"version_id"`
}

// InspectVersion checks the chunks of one version of an object; "" is the current one.
func (c *Client) InspectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (ObjectReport, error) {
	return InspectObject.Call(ctx, c, ObjectQuery{bucket, key, string(id)})
}

// Assess sets the state of each part and of the object, the worst of them.
func (r *ObjectReport) Assess() {
	if r.State = PartWhole; r.Stub {
		r.State = PartNotCopied
	}
	for i := range r.Parts {
		p := &r.Parts[i]
		p.State = p.assess()
		if rank(p.State) > rank(r.State) {
			r.State = p.State
		}
	}
}

func (p *PartReport) assess() PartState {
	good, empty := 0, 0 // the latter in slots that no store has yet
	for _, c := range p.Chunks {
		switch {
		case c.State == ChunkOK:
			good++
		case c.State == ChunkNotWritten && c.Store.IsZero():
			empty++
		}
	}
	switch {
	case good+empty == p.Scheme.Total() && good >= int(p.Scheme.Data):
		return PartWhole
	case good >= int(p.Scheme.Data):
		return PartDegraded
	default:
		return PartUnreadable
	}
}

func rank(s PartState) int {
	switch s {
	case PartWhole:
		return 0
	case PartDegraded:
		return 1
	default:
		return 2
	}
}
