package manage

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/node/admin"
)

// Takeover copies the MinIO volume that a node runs on. Package takeover implements it.
type Takeover interface {
	Status() admin.Takeover
	Show() (admin.Takeover, error)
	CopyMissing() error
	Resolve(admin.ResolveRequest) error
	Free(admin.FreeRequest) error
	Resync() error
	AcknowledgeLostAccess(digest string) error
}

var errNoTakeover = fmt.Errorf(`%w: this node was not started on a MinIO volume with "partd server"`, admin.ErrNotFound)

// ShowTakeoverEndpoint returns the state of the MinIO volume.
func (o *Operator) ShowTakeoverEndpoint() admin.Binding {
	return admin.ShowTakeover.Handle(func(context.Context, admin.None) (admin.Takeover, error) {
		if o.Takeover == nil {
			return admin.Takeover{}, errNoTakeover
		}
		return o.Takeover.Show()
	})
}

// FreeVolumeEndpoint starts to verify the copy of the MinIO volume, and to delete MinIO's files.
func (o *Operator) FreeVolumeEndpoint() admin.Binding {
	return admin.FreeVolume.Handle(func(_ context.Context, q admin.FreeRequest) (admin.Takeover, error) {
		return o.onTakeover(func(t Takeover) error { return t.Free(q) })
	})
}

// CopyMissingEndpoint starts to copy the versions of the volume that are absent here without proof.
func (o *Operator) CopyMissingEndpoint() admin.Binding {
	return admin.CopyMissingFromVolume.Handle(func(context.Context, admin.None) (admin.Takeover, error) { return o.onTakeover(Takeover.CopyMissing) })
}

// ResolveVolumeEndpoint starts to decide conflicts between the volume and its copy.
func (o *Operator) ResolveVolumeEndpoint() admin.Binding {
	return admin.ResolveVolume.Handle(func(ctx context.Context, q admin.ResolveRequest) (admin.Takeover, error) {
		if err := q.Check(); err != nil {
			return admin.Takeover{}, err
		}
		admin.AuditDetail(ctx, "keep", string(q.Keep))
		admin.AuditDetail(ctx, "bucket", q.Bucket)
		return o.onTakeover(func(t Takeover) error { return t.Resolve(q) })
	})
}

// ResyncVolumeEndpoint starts to take over what MinIO has changed in the volume.
func (o *Operator) ResyncVolumeEndpoint() admin.Binding {
	return admin.ResyncVolume.Handle(func(context.Context, admin.None) (admin.Takeover, error) { return o.onTakeover(Takeover.Resync) })
}

// AcknowledgeLostAccessEndpoint clears the list of lost access that the caller has seen.
func (o *Operator) AcknowledgeLostAccessEndpoint() admin.Binding {
	return admin.AcknowledgeLostAccess.Handle(func(_ context.Context, q admin.Acknowledgement) (admin.Takeover, error) {
		return o.onTakeover(func(t Takeover) error { return t.AcknowledgeLostAccess(q.Digest) })
	})
}

func (o *Operator) onTakeover(do func(Takeover) error) (admin.Takeover, error) {
	if o.Takeover == nil {
		return admin.Takeover{}, errNoTakeover
	}
	if err := do(o.Takeover); err != nil {
		return admin.Takeover{}, err
	}
	return o.Takeover.Status(), nil
}

func (o *Operator) openTakeover() admin.OpenTakeover {
	t, err := o.onTakeover(func(Takeover) error { return nil })
	if err != nil || t.State == admin.TakeoverFreed {
		return admin.OpenTakeover{}
	}
	return admin.OpenTakeover{State: t.State, NeedsAttention: t.NeedsAttention(), Advice: t.Advice}
}

// doubtChangedVolume adds a problem to the migrations from a volume that MinIO may have changed since.
func (o *Operator) doubtChangedVolume(all []admin.Migration) []admin.Migration {
	if state := o.openTakeover().State; state == admin.TakeoverChecking || state == admin.TakeoverChanged {
		for i, m := range all {
			if m.Target == admin.TakeoverTarget && m.Problem == "" {
				all[i].Problem = admin.DescribeTakeover(state)
			}
		}
	}
	return all
}
