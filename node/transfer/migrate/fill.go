package migrate

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"hash"
	"io"
	"net/http"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/inflight"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

const (
	maxTries     = 3         // of each request
	rangeSize    = 256 << 20 // of the parts of an object whose own parts cannot be kept
	abortTimeout = 5 * time.Second
)

// transfer is the copy of one version.
type transfer struct {
	*Migrator
	job    metadata.MigrationRequest
	urgent bool          // a client is waiting
	again  bool          // the version is no stub, and its data is replaced
	from   source.Bucket // set by retry
	stub   metadata.Object
	facts  source.Facts
	sse    sse.Mode // of the copy
	seen   []byte   // the MD5 of the previous read of the whole object
}

// fill copies and verifies a stub, and turns it into an ordinary version.
func (m *Migrator) fill(ctx context.Context, job metadata.MigrationRequest, stub metadata.Object, urgent bool) error {
	return m.carryOut(ctx, &transfer{Migrator: m, job: job, urgent: urgent, stub: stub})
}

func (m *Migrator) carryOut(ctx context.Context, t *transfer) error {
	ctx = kms.WithUser(ctx, metadata.RootUser) // also if a client has caused the copy
	stub := t.stub
	err := t.retry(ctx, func() (err error) {
		t.facts, err = t.from.Describe(ctx, stub)
		return err
	})
	if err != nil {
		return err
	}
	if t.sse, err = m.Store.MigratedSSE(ctx, stub.Bucket, t.facts.SSE); err != nil {
		return err
	}
	if before := sse.Of(stub.DataKey); before.Encrypts() { // a version that is copied again keeps its encryption
		t.sse = before
	}
	m.noteReplacedKey(stub.Bucket, t.facts.SSE, t.sse)
	if source.PartCount(stub) > 0 && stub.Size > 0 {
		if err := t.inUpload(ctx, t.facts.Checksum, t.copyParts); !errors.Is(err, source.ErrNoParts) {
			return err
		}
	}
	if stub.Size > m.maxPart {
		var kind metadata.Checksum
		if c := t.facts.Checksum; c.Algorithm != 0 && !c.Composite && c.Algorithm.HasFullObject() {
			kind = c
		}
		return t.inUpload(ctx, kind, t.copyRanges)
	}
	return t.retry(ctx, func() error { return t.copyWhole(ctx) })
}

// retry repeats a step that may have failed by chance, so that one broken connection does not restart a large object.
// Each try uses the present settings of the target.
func (t *transfer) retry(ctx context.Context, step func() error) (err error) {
	for try := 1; ; try++ {
		if t.from, err = t.sourceOf(ctx, t.job); err != nil {
			return err
		}
		t.from.Urgent = t.urgent
		err = step()
		_, ofSource := errors.AsType[*source.Error](err)
		status := remote.Status(err)
		refused := status > 0 && status < http.StatusInternalServerError || errors.Is(err, source.ErrChanged)
		if !ofSource || refused || try == maxTries || tick.Sleep(ctx, time.Duration(try)*t.Interval) != nil {
			return err
		}
	}
}

// eachPart runs a step for each of n parts, several at a time and each with its own retries.
func (t *transfer) eachPart(ctx context.Context, n int, step func(ctx context.Context, from source.Bucket, i int) error) error {
	return inflight.EachPart(ctx, n, func(ctx context.Context, i int) error {
		own := *t
		return own.retry(ctx, func() error { return step(ctx, own.from, i) })
	})
}

// draft keeps an object encrypted that is encrypted at the source.
func (t *transfer) draft() object.ContentDraft {
	return object.ContentDraft{Bucket: t.stub.Bucket, Key: t.stub.Key, SSE: t.sse}
}

// adopt leaves out the source's checksum, which may be wrong. The content has one of its own bytes.
func (t *transfer) adopt(ctx context.Context, c metadata.Content, verified bool) error {
	if t.again {
		return t.Registry.RefillVersion(ctx, t.stub, c)
	}
	f := metadata.Fill{Content: c, SizeOnly: !verified}
	if t.stub.Stub == metadata.StubListed {
		f.Description = new(t.facts.Description)
		f.Description.Checksum = metadata.Checksum{}
	}
	return t.Registry.FillStub(ctx, t.stub, f)
}

// verdict is what a read of a whole version has shown.
type verdict struct {
	Verified bool
	Checksum metadata.Checksum // of the bytes that were read
}

// readWhole passes a version to put, and sets v before the payload ends. Bytes that it cannot verify reach their end
// only if the previous read had the same.
func (t *transfer) readWhole(ctx context.Context, v *verdict, put func(object.Payload) error) error {
	if err := t.readOnce(ctx, v, put); !errors.Is(err, errReadAgain) {
		return err
	}
	return t.readOnce(ctx, v, put)
}

func (t *transfer) readOnce(ctx context.Context, v *verdict, put func(object.Payload) error) (err error) {
	var body io.ReadCloser = http.NoBody
	if t.stub.Size > 0 {
		if body, err = t.from.Open(ctx, t.stub, object.Span{Length: t.stub.Size}); err != nil {
			return err
		}
		defer body.Close()
	}
	var data io.Reader = body
	var sum hash.Hash
	if c := t.facts.Checksum; c.Algorithm != 0 && !c.Composite {
		sum = c.Algorithm.New()
		data = io.TeeReader(body, sum)
	}
	r := newCheckedReader(data, t.stub.Size, func(whole []byte) (err error) {
		var e evidence
		if source.PartCount(t.stub) == 0 {
			e.md5 = whole
		}
		if sum != nil {
			e.checksum = sum.Sum(nil)
			v.Checksum = metadata.Checksum{Algorithm: t.facts.Checksum.Algorithm, Sum: e.checksum}
		}
		if v.Verified, err = e.verify(t.stub, t.facts); v.Verified || err != nil {
			return err
		}
		previous := t.seen
		switch t.seen = bytes.Clone(whole); {
		case previous == nil:
			return errReadAgain
		case !bytes.Equal(previous, whole):
			return readsDiffer()
		}
		return nil
	})
	return r.store(put)
}

// inUpload has copyAll fill a hidden upload that computes the given kind of checksum.
func (t *transfer) inUpload(ctx context.Context, kind metadata.Checksum, copyAll func(context.Context, metadata.Upload) (evidence, error)) (err error) {
	d := t.draft()
	d.Checksum = metadata.Checksum{Algorithm: kind.Algorithm, Composite: kind.Composite}
	u, err := t.Store.BeginContent(ctx, d)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
			defer cancel()
			_ = t.Store.Abort(ctx, u.UploadRef) // otherwise it expires
		}
	}()
	e, err := copyAll(ctx, u)
	if err != nil {
		return err
	}
	verified, err := e.verify(t.stub, t.facts)
	if !verified && err == nil {
		err = t.eachPart(ctx, len(e.pieces), func(ctx context.Context, from source.Bucket, i int) error {
			if e.pieces[i].Length == 0 {
				return nil
			}
			return t.confirmPiece(ctx, from, e.pieces[i])
		})
	}
	if err != nil {
		return err
	}
	return t.adopt(ctx, metadata.Content{ID: u.ID, Parts: len(e.pieces)}, verified)
}

func (t *transfer) putPart(ctx context.Context, u metadata.Upload, n int, r *checkedReader) (part metadata.Part, err error) {
	err = r.store(func(p object.Payload) (err error) {
		part, err = t.Store.PutContentPart(ctx, u, layout.PartNumber(n), p)
		return err
	})
	return part, err
}

// readPart passes the source's nth part to put.
func (t *transfer) readPart(ctx context.Context, from source.Bucket, n int, put func(object.Payload) error) (piece, error) {
	body, span, err := from.OpenPart(ctx, t.stub, n)
	if err != nil {
		return piece{}, err
	}
	defer body.Close()
	if span.Length > t.maxPart {
		return piece{}, source.ErrNoParts
	}
	r := newCheckedReader(body, span.Length, nil)
	err = r.store(put)
	return piece{span, r.sums.MD5}, err
}

// copyParts keeps the source's part boundaries, without which a multipart ETag cannot be verified.
func (t *transfer) copyParts(ctx context.Context, u metadata.Upload) (e evidence, err error) {
	count := source.PartCount(t.stub)
	sums := make([]checksum.Part, count)
	e.pieces = make([]piece, count)
	err = t.eachPart(ctx, count, func(ctx context.Context, from source.Bucket, i int) error {
		part, read, err := t.copyPart(ctx, from, u, i+1)
		if err == nil {
			sums[i], e.pieces[i] = checksum.Part{Sum: part.Checksum.Sum, Size: read.Length}, read
		}
		return err
	})
	if err != nil {
		return e, err
	}
	var offset int64
	etag := md5.New()
	for _, p := range e.pieces {
		if p.Offset != offset {
			return e, source.ErrNoParts
		}
		offset += p.Length
		etag.Write(p.md5[:])
	}
	if offset != t.stub.Size {
		return e, source.ErrNoParts
	}
	if e.md5 = etag.Sum(nil); u.Checksum.Algorithm != 0 {
		e.checksum = u.Checksum.OfParts(sums).Sum
	}
	return e, nil
}

// copyRanges splits an object that is too large for one part.
func (t *transfer) copyRanges(ctx context.Context, u metadata.Upload) (e evidence, err error) {
	size := max(min(rangeSize, t.maxPart), t.stub.Size/int64(layout.MaxPartNumber)+1)
	whole := md5.New().(hash.Cloner)
	var sums []checksum.Part
	for offset := int64(0); offset < t.stub.Size; offset += size {
		span := object.Span{Offset: offset, Length: min(size, t.stub.Size-offset)}
		err := t.retry(ctx, func() error {
			sofar, err := whole.Clone()
			if err != nil {
				return err
			}
			body, err := t.from.Open(ctx, t.stub, span)
			if err != nil {
				return err
			}
			defer body.Close()
			r := newCheckedReader(io.TeeReader(body, sofar), span.Length, nil)
			part, err := t.putPart(ctx, u, len(e.pieces)+1, r)
			if err == nil {
				whole, sums = sofar, append(sums, checksum.Part{Sum: part.Checksum.Sum, Size: span.Length})
				e.pieces = append(e.pieces, piece{span, r.sums.MD5})
			}
			return err
		})
		if err != nil {
			return e, err
		}
	}
	if source.PartCount(t.stub) == 0 {
		e.md5 = whole.Sum(nil)
	}
	if u.Checksum.Algorithm != 0 {
		e.checksum = u.Checksum.OfParts(sums).Sum
	}
	return e, nil
}
