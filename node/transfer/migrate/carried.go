package migrate

import (
	"context"
	"crypto/md5"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/carry"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

// These are the steps of a transfer that another node can do. None changes the registry.
const (
	kindWhole   = "migrate/whole"
	kindPart    = "migrate/part"
	kindConfirm = "migrate/confirm"
)

// stepRequest describes a step to its carrier.
type stepRequest struct {
	Job   metadata.MigrationRequest
	Stub  metadata.Object
	Facts source.Facts
	SSE   sse.Mode

	Upload metadata.Upload // for kindPart
	Number int             // for kindPart
	Span   object.Span     // for kindConfirm
}

// stepResult is what a carrier has read and stored.
type stepResult struct {
	Staged  object.Staged
	Verdict verdict // of kindWhole
	Span    object.Span
	MD5     [md5.Size]byte
}

// share runs a step on any node, unless a client is waiting or only this node has the source.
func (t *transfer) share(ctx context.Context, from source.Bucket, q stepRequest, task carry.Task[stepResult]) error {
	if t.urgent || from.Volume() != "" {
		return task.Local()
	}
	q.Job, q.Stub = t.job, t.stub
	task.Target, task.Bucket = t.job.Target, t.job.Bucket
	task.Request = q
	return task.Run(ctx, t.Carriers)
}

// Handlers returns the handlers with which this node carries bytes for the leader's migrations.
func (m *Migrator) Handlers() map[string]carry.Handler {
	handle := func(step func(*transfer, context.Context, stepRequest) (stepResult, error)) carry.Handler {
		return carry.Handle(func(ctx context.Context, _ *remote.Client, q stepRequest) (stepResult, error) {
			from, err := m.sourceOf(ctx, q.Job)
			if err != nil {
				return stepResult{}, err
			}
			t := &transfer{Migrator: m, job: q.Job, from: from, stub: q.Stub, facts: q.Facts, sse: q.SSE}
			return step(t, kms.WithUser(ctx, metadata.RootUser), q)
		})
	}
	return map[string]carry.Handler{
		kindWhole:   handle((*transfer).stageWhole),
		kindPart:    handle((*transfer).stagePart),
		kindConfirm: handle((*transfer).digestPiece),
	}
}

// copyWhole copies a version as one part.
func (t *transfer) copyWhole(ctx context.Context) error {
	adopt := func(v *verdict) func(metadata.Content) error {
		return func(c metadata.Content) error {
			c.Part.Checksum = v.Checksum
			return t.adopt(ctx, c, v.Verified)
		}
	}
	return t.share(ctx, t.from, stepRequest{Facts: t.facts, SSE: t.sse}, carry.Task[stepResult]{
		Kind:   kindWhole,
		Size:   t.stub.Size,
		Accept: func(r stepResult) error { return t.Store.CommitStaged(ctx, t.draft(), r.Staged, adopt(&r.Verdict)) },
		Local: func() error {
			var v verdict
			return t.readWhole(ctx, &v, func(p object.Payload) error { return t.Store.PutContent(ctx, t.draft(), p, adopt(&v)) })
		},
	})
}

func (t *transfer) stageWhole(ctx context.Context, _ stepRequest) (r stepResult, err error) {
	err = t.readWhole(ctx, &r.Verdict, func(p object.Payload) (err error) {
		r.Staged, err = t.Store.StageContent(ctx, t.draft(), p)
		return err
	})
	return r, err
}

// copyPart adds the source's nth part to an upload.
func (t *transfer) copyPart(ctx context.Context, from source.Bucket, u metadata.Upload, n int) (part metadata.Part, read piece, err error) {
	err = t.share(ctx, from, stepRequest{Upload: u, Number: n}, carry.Task[stepResult]{
		Kind: kindPart,
		Size: t.stub.Size / int64(source.PartCount(t.stub)),
		Accept: func(r stepResult) (err error) {
			read = piece{r.Span, r.MD5}
			part, err = t.Store.CommitStagedPart(ctx, u, layout.PartNumber(n), r.Staged)
			return err
		},
		Local: func() (err error) {
			read, err = t.readPart(ctx, from, n, func(p object.Payload) (err error) {
				part, err = t.Store.PutContentPart(ctx, u, layout.PartNumber(n), p)
				return err
			})
			return err
		},
	})
	return part, read, err
}

func (t *transfer) stagePart(ctx context.Context, q stepRequest) (r stepResult, err error) {
	read, err := t.readPart(ctx, t.from, q.Number, func(p object.Payload) (err error) {
		r.Staged, err = t.Store.StagePart(ctx, q.Upload, layout.PartNumber(q.Number), p)
		return err
	})
	r.Span, r.MD5 = read.Span, read.md5
	return r, err
}

// confirmPiece is piece.confirm on any node. Only a read by this node can show that the source is at fault.
func (t *transfer) confirmPiece(ctx context.Context, from source.Bucket, p piece) error {
	local := func() error { return p.confirm(ctx, from, t.stub) }
	return t.share(ctx, from, stepRequest{Span: p.Span}, carry.Task[stepResult]{
		Kind:  kindConfirm,
		Size:  p.Length,
		Local: local,
		Accept: func(r stepResult) error {
			if r.MD5 != p.md5 {
				return local()
			}
			return nil
		},
	})
}

func (t *transfer) digestPiece(ctx context.Context, q stepRequest) (stepResult, error) {
	read, err := readPiece(ctx, t.from, t.stub, q.Span)
	return stepResult{MD5: read.md5}, err
}
