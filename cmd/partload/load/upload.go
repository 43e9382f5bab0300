package load

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

// upload is an upload that the load generator started, with its expected parts.
type upload struct {
	key       string
	id        string
	parts     map[int]*part
	doubtful  bool // it may have ended already
	some      bool // it may have other parts too
	encrypted bool // so an ETag need not be the MD5
}

// part is a part the cluster acknowledged.
type part struct {
	content.Content
	etag     string // "" if not known
	doubtful bool   // an earlier attempt may still arrive, so the part must not be overwritten
}

// numbers lists the upload's part numbers, ascending.
func (u *upload) numbers() []int { return slices.Sorted(maps.Keys(u.parts)) }

// object returns the content that the completed upload will have.
func (u *upload) object() (o content.Object) {
	for _, n := range u.numbers() {
		o = append(o, u.parts[n].Content)
	}
	return o
}

func (c *client) createBucket(ctx context.Context) error {
	return c.do(ctx, &operation{name: "create_bucket", send: func(ctx context.Context, to store.Store) (int64, error) {
		err := to.CreateBucket(ctx, c.cfg.Bucket)
		if isStatus(err, http.StatusConflict) {
			return 0, nil
		}
		if !denied(err) {
			return 0, err
		}
		// The key may still be allowed to use a bucket that exists.
		_, err = to.List(ctx, c.cfg.Bucket, c.cfg.Prefix, "", 1)
		if c.noBucket = denied(err); c.noBucket {
			return 0, nil
		}
		if isStatus(err, http.StatusNotFound) {
			return 0, fmt.Errorf("the bucket %q does not exist, and this key may not create it; set --bucket: %w", c.cfg.Bucket, err)
		}
		return 0, err
	}})
}

func (c *client) initiate(ctx context.Context, key string) (*upload, error) {
	o := &operation{name: "initiate", key: key, known: true, writes: ledger.Intent{Do: ledger.Initiate}}
	o.send = func(ctx context.Context, to store.Store) (_ int64, err error) {
		o.opened, err = to.Initiate(ctx, c.cfg.Bucket, key)
		return 0, err
	}
	err := c.do(ctx, o)
	return &upload{key: key, id: o.opened, parts: make(map[int]*part), encrypted: o.note.Encrypted}, err
}

// newContent returns a payload that has not been sent before.
func (c *client) newContent(size int64) content.Content {
	return content.Content{Seed: content.Seed(c.rng.Uint64()), Size: size}
}

// Computing an MD5 costs several times as much as sending the data, so it is done for all small parts but only a sample
// of the large ones.
const (
	smallPart  = 4 << 10
	etagSample = 256
)

// putPart sends one part. If check is set, it compares a sample of the ETags with the MD5 of the data.
func (c *client) putPart(ctx context.Context, u *upload, number int, body content.Content, check bool) error {
	check = check && (body.Size <= smallPart || c.largeParts.Add(1)%etagSample == 1)
	old, p := u.parts[number], &part{Content: body}
	o := &operation{name: "put_part", key: u.key, upload: u.id, known: true, writes: ledger.Intent{Do: ledger.Put, Part: number, Content: body}}
	o.send = func(ctx context.Context, to store.Store) (_ int64, err error) {
		p.etag, err = to.PutPart(ctx, c.cfg.Bucket, u.key, u.id, number, body)
		if err == nil && check && !u.encrypted && !o.note.Encrypted && p.etag != p.MD5() {
			return 0, broken(report.WrongBytes, "part %d has ETag %q, want %q", number, p.etag, p.MD5())
		}
		return body.Size, err
	}
	if err := c.do(ctx, o); err != nil {
		return err
	}
	p.doubtful = o.doubtful || old != nil && old.doubtful
	u.parts[number] = p
	return nil
}

// openWithParts opens an upload and sends its parts with the given concurrency. If that fails it aborts the upload.
func (c *client) openWithParts(ctx context.Context, key string, parts content.Object, parallel int) (*upload, error) {
	u, err := c.initiate(ctx, key)
	if err != nil {
		return nil, err
	}
	lanes := make([]upload, min(parallel, len(parts)))
	errs := make([]error, len(lanes))
	var wg sync.WaitGroup
	for i := range lanes {
		lanes[i] = upload{key: u.key, id: u.id, parts: make(map[int]*part)}
		lane := c.fork()
		wg.Go(func() {
			for number := i; number < len(parts) && errs[i] == nil; number += len(lanes) {
				errs[i] = lane.putPart(ctx, &lanes[i], number, parts[number], false)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, errors.Join(err, c.abandon(ctx, u))
	}
	for _, lane := range lanes {
		maps.Copy(u.parts, lane.parts)
	}
	return u, nil
}

// complete turns all parts into an object. If that fails it aborts the upload.
func (c *client) complete(ctx context.Context, u *upload, r *ledger.Register) error {
	var parts []qsclient.Part
	for _, n := range u.numbers() {
		parts = append(parts, qsclient.Part{Number: n, Size: u.parts[n].Size, ETag: u.parts[n].etag})
	}
	o := &operation{name: "complete", key: u.key, upload: u.id, known: true, register: r, writes: ledger.Intent{Do: ledger.Complete, Parts: u.object()}}
	o.send = func(ctx context.Context, to store.Store) (int64, error) {
		switch err := to.Complete(ctx, c.cfg.Bucket, u.key, u.id, parts); {
		case isStatus(err, http.StatusNotFound) && o.doubtful:
			return 0, fmt.Errorf("%w: %w", errMoot, err)
		case hasCode(err, "InvalidPart"): // every part was acknowledged, and the request listed them correctly
			return 0, broken(report.LostPart, "%v", err)
		case isStatus(err, http.StatusBadRequest) && !passing(err): // that has many causes, so only a listing proves a loss
			if b, lost := errors.AsType[*breach](c.checkListed(ctx, to, u)); lost {
				return 0, b
			}
			return 0, err
		default:
			return 0, err
		}
	}
	if err := c.do(ctx, o); err != nil {
		u.doubtful = true
		return errors.Join(err, c.abandon(ctx, u))
	}
	return nil
}

func (c *client) abort(ctx context.Context, u *upload) error {
	o := &operation{name: "abort", key: u.key, upload: u.id, known: true, writes: ledger.Intent{Do: ledger.Abort}}
	o.send = func(ctx context.Context, to store.Store) (int64, error) {
		err := to.Abort(ctx, c.cfg.Bucket, u.key, u.id)
		if isStatus(err, http.StatusNotFound) && (o.doubtful || u.doubtful) {
			return 0, nil
		}
		return 0, err
	}
	return c.do(ctx, o)
}

// abandon aborts an upload even if the run was interrupted.
func (c *client) abandon(ctx context.Context, u *upload) error {
	return tidy(ctx, func(ctx context.Context) error { return c.abort(ctx, u) })
}

// probe asks for an upload that does not exist. Any response except 404 is a finding.
func (c *client) probe(ctx context.Context, u *upload, why string) error {
	put := c.rng.IntN(2) == 0
	return c.do(ctx, &operation{name: "probe_" + why, key: u.key, upload: u.id, send: func(ctx context.Context, to store.Store) (int64, error) {
		var err error
		if put {
			_, err = to.PutPart(ctx, c.cfg.Bucket, u.key, u.id, 1, content.Content{Size: 1}) // some stores refuse an empty part
		} else {
			_, err = to.ListParts(ctx, c.cfg.Bucket, u.key, u.id, -1, 1)
		}
		switch {
		case err == nil:
			return 0, broken(report.FalseHit, "%s upload was found", why)
		case isStatus(err, http.StatusNotFound):
			return 0, nil
		}
		return 0, err
	}})
}
