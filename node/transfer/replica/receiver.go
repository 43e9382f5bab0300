package replica

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// Registry is the part of the registry that a Receiver uses.
type Registry interface {
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error)
	WriteReplica(ctx context.Context, w metadata.ReplicaWrite) error
	Knows(metadata.Version) bool
	ReplicaState(ctx context.Context, bucket string) (metadata.Bucket, metadata.ReplicaState, error)
	ReportToReplica(ctx context.Context, r metadata.ReplicaReport) error
	MarkVersionDamaged(ctx context.Context, o *metadata.Object) error
}

// Receiver is the replica's end of the protocol.
type Receiver struct {
	Registry Registry
	Objects  *object.Service
}

// Request is a request of the protocol that has been authorized for its bucket and key.
type Request struct {
	Method  string
	Bucket  string
	Query   map[string]string
	Header  http.Header
	Payload func() (object.Payload, error)
	Bypass  bool // the caller may bypass governance retention

	// MayDestroy returns an error unless the caller may delete versions. It is not asked about delete
	// markers. Optional.
	MayDestroy func() error
	// MayRead returns the object.Judge that authorized the caller to read the requested version. Without that
	// permission, nothing is described.
	MayRead func() (*object.Judge, error)
	// MayReuse returns an error unless the caller may replicate another key too, and with remove delete
	// it. Without it, nothing is renamed in place.
	MayReuse func(key string, remove bool) error
}

// exchange is one request and its response.
type exchange struct {
	Receiver
	Request
	w       http.ResponseWriter
	key     string
	source  metadata.FeedID
	bucket  metadata.Bucket
	guarded bool // false below cluster version 8
	keys    map[sse.VersionID]keyState
}

var operations = map[[2]string]func(*exchange, context.Context) error{
	{http.MethodGet, opList}: (*exchange).list, {http.MethodGet, opVersions}: (*exchange).versions,
	{http.MethodPost, opPut}: (*exchange).put, {http.MethodPost, opUpdate}: (*exchange).update, {http.MethodPost, OpDelete}: (*exchange).delete,
	{http.MethodPost, opBegin}: (*exchange).begin, {http.MethodPost, opPart}: (*exchange).part, {http.MethodPost, opAbort}: (*exchange).abort,
	{http.MethodGet, opDescribe}: (*exchange).describe, {http.MethodPost, opReport}: (*exchange).report, {http.MethodPost, opRetain}: (*exchange).retain,
	{http.MethodPost, opAppend}: (*exchange).append, {http.MethodPost, opLink}: (*exchange).link,
}

// Serve answers a request. Its errors are those of the object service, for the caller to report.
func (r Receiver) Serve(ctx context.Context, w http.ResponseWriter, req Request) error {
	x := &exchange{Receiver: r, Request: req, w: w, key: req.Query[KeyParameter], keys: map[sse.VersionID]keyState{}}
	x.guarded = r.Registry.Knows(metadata.Version8)
	if err := x.tellStatus(ctx); err != nil {
		return err
	}
	if req.Query[Parameter] == opProbe {
		w.WriteHeader(http.StatusOK)
		return nil
	}
	source, err := strconv.ParseUint(req.Query["source"], 16, 64)
	serve := operations[[2]string{req.Method, req.Query[Parameter]}]
	if err != nil || serve == nil {
		return errUnknownRequest
	}
	x.source = metadata.FeedID(source)
	if err = x.bucket.AcceptsReplication(x.source); err == nil {
		err = serve(x, ctx)
	}
	return explain(err)
}

var errUnknownRequest = object.Refuse(object.ErrInvalid, "This is not a replication request that this release knows")

// tellStatus reads the bucket, and sets the headers that describe a replica.
func (x *exchange) tellStatus(ctx context.Context) (err error) {
	var state metadata.ReplicaState
	if x.guarded {
		x.bucket, state, err = x.Registry.ReplicaState(ctx, x.Bucket)
	} else {
		x.bucket, err = x.Registry.Bucket(ctx, x.Bucket)
	}
	if err != nil || !x.bucket.Replica {
		return err
	}
	if x.w.Header().Set(modeHeader, "1"); x.guarded {
		status := statusOf(&x.bucket, &state, x.Objects.Now())
		status.TakesDefaults = x.Registry.Knows(metadata.Version9)
		x.w.Header().Set(statusHeader, status.encode())
	}
	return nil
}

// query returns the parameters of the request.
func (x *exchange) query() *form {
	f := &form{Values: url.Values{}}
	for name, value := range x.Query {
		f.Set(name, value)
	}
	return f
}

func invalidQuery(err error) error {
	return object.Refuse(object.ErrInvalid, "A parameter is not valid: %v", err)
}

func (x *exchange) report(ctx context.Context) error {
	f := x.query()
	r := metadata.ReplicaReport{
		Bucket: x.Bucket, Source: x.source, Known: f.checkpoint("known"), To: f.checkpoint("to"),
		NewCopy: f.Has("new-copy"), Complete: f.Has("complete"), Versioning: f.versioning(), Defaults: f.defaults(),
	}
	switch {
	case !x.guarded || x.key != "": // a request with a key was authorized for that key only
		return errUnknownRequest
	case f.err != nil:
		return invalidQuery(f.err)
	}
	return x.changed(ctx, x.Registry.ReportToReplica(ctx, r))
}

// describe responds with a version in a header, and with one line for each of its parts.
func (x *exchange) describe(ctx context.Context) error {
	id := metadata.VersionID(x.Query[VersionParameter])
	if x.MayRead == nil || id == "" {
		return errUnknownRequest
	}
	authorizer, err := x.MayRead()
	if err != nil {
		return err
	}
	o, parts, err := x.Objects.StatParts(ctx, object.Target{Bucket: x.Bucket, Key: x.key, VersionID: id, Judge: authorizer})
	if errors.Is(err, object.ErrDeleteMarker) {
		o, err = x.Registry.ObjectVersion(ctx, x.Bucket, x.key, id)
	}
	if err != nil {
		return err
	}
	if err := x.Objects.CheckKMSKey(ctx, &o); err != nil { // only a key's users may learn its name
		return err
	}
	x.w.Header().Set(versionHeader, (&version{Object: o, Versioning: x.bucket.Versioning, SSE: sse.Of(o.DataKey)}).encode())
	lines := bufio.NewWriter(x.w)
	for i := range parts {
		fmt.Fprintln(lines, encodePart(&parts[i]))
	}
	return endList(lines, endOfList)
}

// explain gives refusals the text that the source's operator sees in "partctl feed status".
func explain(err error) error {
	switch {
	case errors.Is(err, metadata.ErrNotReplica):
		return object.Refuse(object.ErrDenied, "The bucket is not a replica, or has been promoted")
	case errors.Is(err, metadata.ErrOtherSource):
		return object.Refuse(object.ErrDenied, "The bucket is the replica of another source bucket; use a new, empty replica")
	case errors.Is(err, metadata.ErrHistoryDiverged):
		return object.Refuse(object.ErrDenied, "The source has not shown that it knows the replica's changes. If it was restored, upgrade it and see partctl feed resume --help")
	case errors.Is(err, metadata.ErrReplicaDiverged):
		return object.Refuse(object.ErrInvalid, "The replica has a version that the source has lost; see partctl feed prune --help")
	case errors.Is(err, metadata.ErrLockNotEnabled):
		return object.Refuse(object.ErrInvalid, "The version is locked, but the replica has no object lock; enable it with partctl bucket set")
	case errors.Is(err, metadata.ErrNotAppendable):
		return object.Refuse(object.ErrInvalid, "The replica cannot reuse the data that it has; send the whole version")
	case errors.Is(err, metadata.ErrKMSKeyNotFound):
		return object.Refuse(metadata.ErrKMSKeyNotFound, "The replica's cluster lacks the version's KMS key, or has not granted it to the target's user; see partctl kms there")
	case errors.Is(err, metadata.ErrInvalid):
		return object.Refuse(object.ErrInvalid, "The description of the version is not valid")
	}
	return err
}

func (x *exchange) list(ctx context.Context) error {
	if x.key != "" { // the request was authorized for that key only
		return object.Refuse(object.ErrInvalid, "A listing of all keys cannot name a key")
	}
	page, err := x.Objects.ListVersions(ctx, x.Bucket, metadata.VersionQuery{Marker: x.Query["after"], Limit: pageSize})
	if err != nil {
		return err
	}
	lines := bufio.NewWriter(x.w)
	for i := range page.Versions {
		e, err := x.listed(ctx, &page.Versions[i].Object)
		if err != nil {
			return err
		}
		fmt.Fprintln(lines, e.encode())
	}
	if page.NextKey != "" {
		return endList(lines, endOfPage)
	}
	return endList(lines, endOfList)
}

func (x *exchange) versions(ctx context.Context) error {
	f := x.query()
	oldest := f.number("oldest", math.MaxUint64)
	if f.err != nil {
		return invalidQuery(f.err)
	}
	lines := bufio.NewWriter(x.w)
	err := eachVersion(ctx, x.Objects, x.Bucket, x.key, oldest, func(v *metadata.ListedVersion) error {
		e, err := x.listed(ctx, &v.Object)
		if err != nil {
			return err
		}
		if x.reuses() && e.Content != damagedContent {
			e.Size, e.ETag = v.Size, v.ETag
		}
		_, err = fmt.Fprintln(lines, e.encode())
		return err
	})
	if err != nil {
		return err
	}
	return endList(lines, endOfList)
}

func endList(lines *bufio.Writer, last string) error {
	_, _ = io.WriteString(lines, last+"\n") // Flush reports the error
	return lines.Flush()
}

// described returns the version that the request describes.
func (x *exchange) described() (version, error) {
	v, err := parseVersion(x.Header.Get(versionHeader))
	if err == nil && object.Attributes(v.Headers).Encrypted() {
		err = errors.New("it is encrypted with SSE-C")
	}
	if err == nil && v.SSE.IsKMS() && !x.Registry.Knows(metadata.Version9) { // a 503 would hold back the other keys
		err = errors.New("it is encrypted with SSE-KMS; finish the upgrade of the replica's cluster")
	}
	if err != nil {
		return v, object.Refuse(object.ErrInvalid, "The description of the version is not valid: %v", err)
	}
	v.Bucket, v.Key = x.Bucket, x.key
	return v, nil
}

// prepare returns the write for a version, if the replica still has what the sender saw.
func (x *exchange) prepare(ctx context.Context, op metadata.ReplicaOp, v *version) (metadata.ReplicaWrite, error) {
	w := metadata.ReplicaWrite{Op: op, Source: x.source, Version: v.Object, Bypass: x.Bypass, Superseded: v.Superseded, Versioning: v.Versioning}
	f := x.query()
	if w.Link = f.id("link"); f.err != nil {
		return w, invalidQuery(f.err)
	}
	var has entry
	switch o, err := x.Registry.ObjectVersion(ctx, x.Bucket, x.key, v.Version()); {
	case err == nil:
		w.Seen = &o
		if has, err = x.listed(ctx, &o); err != nil {
			return w, err
		}
	case !isAbsent(err):
		return w, err
	}
	if has.digest() != x.Query["was"] {
		return w, metadata.ErrObjectChanged
	}
	if op == metadata.ReplicaPut && has.Content == damagedContent && !w.Seen.Damaged {
		return w, x.markDamaged(ctx, w.Seen)
	}
	return w, nil
}

func (x *exchange) put(ctx context.Context) error {
	v, err := x.described()
	if err != nil {
		return err
	}
	w, err := x.prepare(ctx, metadata.ReplicaPut, &v)
	if err != nil {
		return err
	}
	adopt := func(c metadata.Content) error {
		w.Content = &c
		return x.Registry.WriteReplica(ctx, w)
	}
	switch {
	case v.DeleteMarker:
		return x.changed(ctx, x.Registry.WriteReplica(ctx, w))
	case x.Query["upload"] != "":
		u, err := x.upload(ctx)
		if err != nil {
			return err
		}
		parts, _ := strconv.Atoi(x.Query["parts"]) // the registry refuses a wrong number
		return x.changed(ctx, adopt(metadata.Content{ID: u.ID, Parts: max(1, parts)}))
	}
	p, err := x.Payload()
	if err != nil {
		return err
	}
	return x.changed(ctx, x.Objects.PutContent(ctx, object.ContentDraft{Bucket: x.Bucket, Key: x.key, SSE: v.SSE}, p, adopt))
}

func (x *exchange) update(ctx context.Context) error {
	v, err := x.described()
	if err != nil {
		return err
	}
	return x.write(ctx, metadata.ReplicaUpdate, &v)
}

func (x *exchange) delete(ctx context.Context) error {
	return x.write(ctx, metadata.ReplicaDelete, x.named())
}

func (x *exchange) retain(ctx context.Context) error {
	return x.write(ctx, metadata.ReplicaRetain, x.named())
}

// named returns the version that the request names.
func (x *exchange) named() *version {
	return &version{Object: metadata.Object{Bucket: x.Bucket, Key: x.key, VersionID: metadata.VersionID(x.Query[VersionParameter])}}
}

func (x *exchange) write(ctx context.Context, op metadata.ReplicaOp, v *version) error {
	w, err := x.prepare(ctx, op, v)
	if err == nil && op == metadata.ReplicaDelete && x.MayDestroy != nil && (w.Seen == nil || !w.Seen.DeleteMarker) {
		err = x.MayDestroy()
	}
	if err != nil {
		return err
	}
	return x.changed(ctx, x.Registry.WriteReplica(ctx, w))
}

func (x *exchange) begin(ctx context.Context) error {
	v, err := x.described()
	if err != nil {
		return err
	}
	if v.Lock != (metadata.Lock{}) && !x.bucket.ObjectLock {
		return metadata.ErrLockNotEnabled // before the transfer, which would be in vain
	}
	u, err := x.Objects.BeginContent(ctx, object.ContentDraft{Bucket: x.Bucket, Key: x.key, SSE: v.SSE})
	if err == nil {
		x.w.Header().Set(uploadHeader, u.ID.String())
	}
	return x.done(err)
}

// upload returns the hidden upload that the request names.
func (x *exchange) upload(ctx context.Context) (metadata.Upload, error) {
	id, err := layout.ParseUploadID(x.Query["upload"])
	if err != nil {
		return metadata.Upload{}, metadata.ErrUploadNotFound
	}
	return x.Objects.FindContent(ctx, x.Bucket, x.key, id)
}

func (x *exchange) part(ctx context.Context) error {
	number, err := strconv.Atoi(x.Query["part"])
	if err != nil || number < int(layout.MinPartNumber) || number > int(layout.MaxPartNumber) {
		return object.Refuse(object.ErrInvalid, "The part number must be from %d to %d", layout.MinPartNumber, layout.MaxPartNumber)
	}
	u, err := x.upload(ctx)
	if err != nil {
		return err
	}
	p, err := x.Payload()
	if err == nil {
		_, err = x.Objects.PutContentPart(ctx, u, layout.PartNumber(number), p)
	}
	return x.done(err)
}

func (x *exchange) abort(ctx context.Context) error {
	u, err := x.upload(ctx)
	if err != nil {
		return err
	}
	return x.done(x.Objects.Abort(ctx, u.UploadRef))
}

// changed is done for a request that has changed the replica's status.
func (x *exchange) changed(ctx context.Context, err error) error {
	if err == nil && x.guarded {
		err = x.tellStatus(ctx)
	}
	return x.done(err)
}

// done answers a request that has succeeded.
func (x *exchange) done(err error) error {
	if err == nil {
		x.w.WriteHeader(http.StatusOK)
	}
	return err
}
