package manage

import (
	"context"
	"io"
	"slices"

	"github.com/partstore/partstore/node/admin"
)

// Endpoints binds the routes that have no method of their own whose name ends in Endpoint. It must work for a nil
// Operator, which a starting node has.
func (o *Operator) Endpoints() []admin.Binding {
	return slices.Concat(o.accessEndpoints(), o.policyEndpoints(), o.bucketEndpoints(), o.transferEndpoints(), []admin.Binding{
		admin.ListEvents.Handle(func(ctx context.Context, limit int) (admin.EventList, error) {
			events, err := o.Events(ctx, limit)
			return admin.EventList{Events: events}, err
		}),
		admin.ShowRepair.HandleRead(o.Repair),
		admin.ChangeRepair.HandleChange(func(ctx context.Context, q admin.RepairQuery) error {
			verb, limit, err := q.Change()
			if err != nil {
				return err
			}
			return o.ChangeRepair(ctx, verb, limit)
		}),
		admin.ShowCapacity.HandleRead(o.RegistryCapacity),
		admin.BackUpRegistry.HandleDownload(func(ctx context.Context, _ admin.None, w io.Writer) error { return o.Registry.Backup(ctx, w) }),
		admin.Reindex.HandleChange(func(ctx context.Context, _ admin.None) error { return o.Reindex(ctx) }),
	})
}

// auditSwitch adds name="true" to the audit record if the switch is on.
func auditSwitch(ctx context.Context, name string, on bool) {
	if on {
		admin.AuditDetail(ctx, name, "true")
	}
}

// orEmpty makes an absent list an empty one: [] in JSON, not null.
func orEmpty[T any](s []T) []T { return append([]T{}, s...) }
