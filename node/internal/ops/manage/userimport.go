package manage

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/minio/minioiam"
)

// ImportUsersEndpoint imports MinIO's users, groups, policies and access keys.
func (o *Operator) ImportUsersEndpoint() admin.Binding {
	return admin.ImportUsers.Handle(func(ctx context.Context, q admin.UserImport) (admin.ImportedUsers, error) {
		lease := o.Memory.Lease(ctx)
		defer lease.Release()
		if err := lease.Queue(ctx, minioiam.Memory(q.Archive)); err != nil {
			return admin.ImportedUsers{}, fmt.Errorf("%w: no memory is free for the archive; try again: %w", admin.ErrUnavailable, err)
		}
		result, err := minioiam.Import(ctx, o.IAM, q)
		result.Audit(ctx)
		return result, fromIAM(err)
	})
}
