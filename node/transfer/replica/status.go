package replica

import (
	"context"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

// reportAfter is how long a replica may go without hearing from its source before it asks for a report.
const reportAfter = time.Minute

// maxProbeDocument limits what is read of the listing with which another store answers a probe.
const maxProbeDocument = 64 << 10

// Status is what a destination says about itself.
type Status struct {
	Replica bool
	Guarded bool // it checks the history of its source; the other fields are set only then

	Source          metadata.FeedID
	Checkpoint      metadata.Checkpoint
	Copy            layout.RequestID
	Writes, Damaged uint64
	Versioning      metadata.VersioningState
	Locked          bool // it has object lock, so its versioning stays enabled
	Complete        bool
	Refusing        bool // it has refused a source since it last accepted one
	WantsReport     bool

	TakesDefaults bool // it can store the defaults of its source
	Defaults      metadata.SourceDefaults
}

func statusOf(b *metadata.Bucket, s *metadata.ReplicaState, now time.Time) Status {
	return Status{
		Replica: true, Guarded: true, Source: b.Source, Checkpoint: s.Checkpoint, Copy: s.Copy, Writes: s.Writes, Damaged: s.Damaged,
		Versioning: b.Versioning, Locked: b.ObjectLock, Complete: !s.Complete.IsZero(), Refusing: !s.Refused.IsZero(),
		WantsReport: now.Sub(s.Heard).Abs() > reportAfter, Defaults: s.Defaults,
	}
}

// Lacks reports whether the replica has lost some of the writes that it confirmed for a copy.
func (s Status) Lacks(id layout.RequestID, writes uint64) bool {
	return s.Copy == id && s.Writes < writes
}

// Follows reports whether the replica has the versioning state of its source, as far as it can.
func (s Status) Follows(source metadata.VersioningState) bool {
	return !s.Guarded || s.Versioning == source || s.Locked || source == metadata.Unversioned
}

func (f fields) id(name string, id layout.RequestID) {
	if id != (layout.RequestID{}) {
		f.text(name, hex.EncodeToString(id[:]))
	}
}

func (f fields) checkpoint(name string, p metadata.Checkpoint) {
	f.id(name, p.Link)
	f.number(name+"-number", p.Number)
}

func (f *form) id(name string) (id layout.RequestID) {
	b, err := hex.DecodeString(f.Get(name))
	if copy(id[:], b); f.err == nil && f.Has(name) && (err != nil || len(b) != len(id)) {
		f.err = fmt.Errorf("%s must have %d hex digits", name, 2*len(id))
	}
	return id
}

func (f *form) checkpoint(name string) metadata.Checkpoint {
	return metadata.Checkpoint{Link: f.id(name), Number: f.number(name+"-number", maxSeq)}
}

// versioningField is also used in a query, where "versioning" would name an S3 operation.
const versioningField = "source-versioning"

func (f *form) versioning() metadata.VersioningState {
	return metadata.VersioningState(f.number(versioningField, uint64(metadata.VersioningSuspended)))
}

func (s Status) encode() string {
	f := fields{"guarded": {"1"}}
	f.number("source", uint64(s.Source))
	f.checkpoint("link", s.Checkpoint)
	f.id("copy", s.Copy)
	f.number("writes", s.Writes)
	f.number("damaged", s.Damaged)
	f.number(versioningField, uint64(s.Versioning))
	f.flag("locked", s.Locked)
	f.flag("complete", s.Complete)
	f.flag("refusing", s.Refusing)
	f.flag("report", s.WantsReport)
	f.flag("takes-defaults", s.TakesDefaults)
	f.defaults(s.Defaults)
	return f.encode()
}

// parseStatus reads the headers of a response. It ignores fields that it does not know.
func parseStatus(h http.Header) (Status, error) {
	f := parseForm(h.Get(statusHeader))
	s := Status{
		Replica: h.Get(modeHeader) != "", Guarded: f.Has("guarded"), Source: metadata.FeedID(f.number("source", math.MaxUint64)),
		Checkpoint: f.checkpoint("link"), Copy: f.id("copy"), Writes: f.number("writes", maxSeq), Damaged: f.number("damaged", maxSeq),
		Versioning: f.versioning(), Locked: f.Has("locked"), Complete: f.Has("complete"), Refusing: f.Has("refusing"), WantsReport: f.Has("report"),
		TakesDefaults: f.Has("takes-defaults"), Defaults: f.defaults(),
	}
	if f.err != nil {
		return Status{}, fmt.Errorf("the status of the replica is not valid: %w", f.err)
	}
	return s, nil
}

// Inspect asks a destination what it is. Other stores answer the request as a listing, or refuse it;
// refusal is then their reason. A response that is not from an S3 store is an error.
func Inspect(ctx context.Context, dest *remote.Client) (s Status, refusal *remote.Error, err error) {
	resp, err := dest.Do(ctx, remote.Request{Method: http.MethodGet, Query: url.Values{Parameter: {opProbe}, "max-keys": {"1"}}, Unpaced: true})
	if e, ok := errors.AsType[*remote.Error](err); ok && (e.Status < http.StatusInternalServerError || e.Status == http.StatusNotImplemented) {
		switch {
		case e.Header.Get(modeHeader) != "":
			return s, nil, err
		case !remote.FromS3(e):
			if _, listErr := dest.Browse(ctx, remote.Query{Limit: 1}); listErr != nil {
				return s, nil, fmt.Errorf("%w: %w", remote.ErrNotS3, err)
			}
		}
		return s, e, nil
	}
	if err != nil {
		return s, nil, err
	}
	defer resp.Body.Close()
	if s, err = parseStatus(resp.Header); err != nil || s.Replica {
		return s, nil, err
	}
	// An ordinary Partstore bucket responds without a body.
	var listing struct {
		XMLName xml.Name `xml:"ListBucketResult"`
	}
	err = xml.NewDecoder(io.LimitReader(resp.Body, maxProbeDocument)).Decode(&listing)
	if err != nil && (resp.ContentLength != 0 || resp.Header.Get("X-Amz-Request-Id") == "") {
		return s, nil, fmt.Errorf("%w: status %d without a listing", remote.ErrNotS3, resp.StatusCode)
	}
	return s, nil, nil
}

// Probe reports whether a destination is a Partstore bucket in replica mode.
func Probe(ctx context.Context, dest *remote.Client) (bool, error) {
	s, _, err := Inspect(ctx, dest)
	return s.Replica, err
}
