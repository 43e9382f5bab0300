package manage

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// CheckIdleUploadEndpoint serves admin.CheckIdleUpload.
func (o *Operator) CheckIdleUploadEndpoint() admin.Binding {
	return admin.CheckIdleUpload.Handle(o.checkIdleUpload)
}

// AbortIdleUploadEndpoint serves admin.AbortIdleUpload.
func (o *Operator) AbortIdleUploadEndpoint() admin.Binding {
	return admin.AbortIdleUpload.Handle(o.abortIdleUpload)
}

// checkIdleUpload uses the same two clocks as object.IdleUploads, so that neither downtime nor a step of the wall clock
// makes an upload with parts idle.
func (o *Operator) checkIdleUpload(ctx context.Context, q admin.IdleUploadQuery) (admin.UploadIdleness, error) {
	if q.For < time.Second {
		return admin.UploadIdleness{}, fmt.Errorf("%w: idle_for must be at least 1s", admin.ErrInvalid)
	}
	cutoff, now := o.ClusterTime().Add(-q.For), o.Registry.RunningTime()
	u, err := o.Registry.Upload(ctx, q.Ref())
	// Ask the nodes before listing the parts. In the opposite order, both steps could miss a part that finishes between them.
	if err != nil || u.Created.After(cutoff) || o.Receiving(ctx, q.ID) {
		return admin.UploadIdleness{}, err
	}
	page, err := o.Registry.Parts(ctx, q.Ref(), -1, int(layout.MaxPartNumber)+1)
	if err != nil {
		return admin.UploadIdleness{}, err
	}
	recent := func(p metadata.Part) bool {
		return p.Modified.After(cutoff) || p.Layout.Attempt.Began()+layout.RegistryTime(q.For.Milliseconds()) > now
	}
	return admin.UploadIdleness{Idle: !slices.ContainsFunc(page.Parts, recent)}, nil
}

func (o *Operator) abortIdleUpload(ctx context.Context, q admin.IdleUploadQuery) (admin.UploadIdleness, error) {
	found, err := o.checkIdleUpload(ctx, q)
	if err != nil || !found.Idle {
		return found, err
	}
	return found, o.Registry.AbortUpload(ctx, q.Ref())
}
