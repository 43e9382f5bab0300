package manage

import (
	"context"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/minioiam"
)

// ImportUsersEndpoint imports MinIO's users, groups, policies and access keys.
func (o *Operator) ImportUsersEndpoint() admin.Binding {
	return admin.ImportUsers.Handle(func(ctx context.Context, q admin.UserImport) (admin.ImportedUsers, error) {
		result, err := minioiam.Import(ctx, o.IAM, q)
		result.Audit(ctx)
		return result, fromIAM(err)
	})
}
