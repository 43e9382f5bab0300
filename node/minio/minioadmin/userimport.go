package minioadmin

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/minio/minioiam"
	"github.com/partstore/partstore/node/ops/manage"
)

// ImportUsersEndpoint imports MinIO's users, groups, policies and access keys.
func ImportUsersEndpoint(users *iam.Service, memory *shares.Pool) admin.Binding {
	return admin.ImportUsers.Handle(func(ctx context.Context, q admin.UserImport) (admin.ImportedUsers, error) {
		lease := memory.Lease(ctx)
		defer lease.Release()
		if err := lease.Queue(ctx, minioiam.Memory(q.Archive)); err != nil {
			return admin.ImportedUsers{}, fmt.Errorf("%w: no memory is free for the archive; try again: %w", admin.ErrUnavailable, err)
		}
		result, err := minioiam.Import(ctx, users, q)
		result.Audit(ctx)
		return result, manage.FromIAM(err)
	})
}
