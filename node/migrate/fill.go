package migrate

import (
	"context"
	"crypto/md5"
	"errors"
	"hash"
	"io"
	"net/http"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/migrate/source"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/remote"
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
	from   source.Bucket // set by retry
	stub   metadata.Object
	facts  source.Facts
}

// fill copies and verifies a stub, and turns it into an ordinary version.
func (m *Migrator) fill(ctx context.Context, job metadata.MigrationRequest, stub metadata.Object, urgent bool) error {
	t := &transfer{Migrator: m, job: job, urgent: urgent, stub: stub}
	err := t.retry(ctx, func() (err error) {
		t.facts, err = t.from.Describe(ctx, stub)
		return err
	})
	if err != nil {
		return err
	}
	if source.PartCount(stub) > 0 && stub.Size > 0 {
		if err := t.inUpload(ctx, t.facts.Checksum, t.copyParts); !errors.Is(err, source.ErrNoParts) {
			return err
		}
	}
	if stub.Size > m.maxPart {
		return t.inUpload(ctx, metadata.Checksum{}, t.copyRanges)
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
		if !ofSource || refused || try == maxTries || !sleep(ctx, time.Duration(try)*t.Interval) {
			return err
		}
	}
}

// draft keeps an object encrypted that is encrypted at the source.
func (t *transfer) draft() object.ContentDraft {
	return object.ContentDraft{Bucket: t.stub.Bucket, Key: t.stub.Key, Encrypt: t.facts.Encrypted}
}

func (t *transfer) adopt(ctx context.Context, c metadata.Content, sizeOnly bool) error {
	f := metadata.Fill{Content: c, SizeOnly: sizeOnly}
	if t.stub.Stub == metadata.StubListed {
		f.Description = &t.facts.Description
	}
	return t.Registry.FillStub(ctx, t.stub, f)
}

func (t *transfer) copyWhole(ctx context.Context) (err error) {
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
	var sizeOnly bool
	r := newCheckedReader(data, t.stub.Size, func(whole []byte) (err error) {
		var e evidence
		if source.PartCount(t.stub) == 0 {
			e.md5 = whole
		}
		if sum != nil {
			e.checksum = sum.Sum(nil)
		}
		sizeOnly, err = e.judge(t.stub, t.facts)
		return err
	})
	return r.store(func(p object.Payload) error {
		return t.Store.PutContent(ctx, t.draft(), p, func(c metadata.Content) error { return t.adopt(ctx, c, sizeOnly) })
	})
}

// inUpload has copyAll fill a hidden upload that computes the given kind of checksum.
func (t *transfer) inUpload(ctx context.Context, kind metadata.Checksum, copyAll func(context.Context, metadata.Upload) (int, evidence, error)) (err error) {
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
	parts, e, err := copyAll(ctx, u)
	if err != nil {
		return err
	}
	sizeOnly, err := e.judge(t.stub, t.facts)
	if err != nil {
		return err
	}
	return t.adopt(ctx, metadata.Content{ID: u.ID, Parts: parts}, sizeOnly)
}

func (t *transfer) putPart(ctx context.Context, u metadata.Upload, n int, r *checkedReader) (part metadata.Part, err error) {
	err = r.store(func(p object.Payload) (err error) {
		part, err = t.Store.PutContentPart(ctx, u, layout.PartNumber(n), p)
		return err
	})
	return part, err
}

// copyParts keeps the source's part boundaries, without which a multipart ETag cannot be verified.
func (t *transfer) copyParts(ctx context.Context, u metadata.Upload) (count int, e evidence, err error) {
	count = source.PartCount(t.stub)
	var offset int64
	var sums []checksum.Part
	etag := md5.New()
	for n := 1; n <= count; n++ {
		err := t.retry(ctx, func() error {
			body, span, err := t.from.OpenPart(ctx, t.stub, n)
			if err != nil {
				return err
			}
			defer body.Close()
			if span.Offset != offset || span.Length > t.maxPart {
				return source.ErrNoParts
			}
			r := newCheckedReader(body, span.Length, nil)
			part, err := t.putPart(ctx, u, n, r)
			if err == nil {
				offset, sums = offset+span.Length, append(sums, checksum.Part{Sum: part.Checksum.Sum, Size: span.Length})
				etag.Write(r.sums.MD5[:])
			}
			return err
		})
		if err != nil {
			return 0, e, err
		}
	}
	if offset != t.stub.Size {
		return 0, e, source.ErrNoParts
	}
	if e.md5 = etag.Sum(nil); u.Checksum.Algorithm != 0 {
		e.checksum = u.Checksum.OfParts(sums).Sum
	}
	return count, e, nil
}

// copyRanges splits an object that is too large for one part.
func (t *transfer) copyRanges(ctx context.Context, u metadata.Upload) (count int, e evidence, err error) {
	size := max(min(rangeSize, t.maxPart), t.stub.Size/int64(layout.MaxPartNumber)+1)
	whole := md5.New().(hash.Cloner)
	for offset := int64(0); offset < t.stub.Size; offset += size {
		count++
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
			if _, err = t.putPart(ctx, u, count, newCheckedReader(io.TeeReader(body, sofar), span.Length, nil)); err == nil {
				whole = sofar
			}
			return err
		})
		if err != nil {
			return 0, e, err
		}
	}
	if source.PartCount(t.stub) == 0 {
		e.md5 = whole.Sum(nil)
	}
	return count, e, nil
}
