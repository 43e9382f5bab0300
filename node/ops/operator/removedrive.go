package operator

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// RemoveDriveEndpoint returns the route that removes a drive of any node.
func (o *Operator) RemoveDriveEndpoint() admin.Binding {
	return admin.RemoveDrive.Handle(o.removeDrive)
}

func (o *Operator) removeDrive(ctx context.Context, q admin.DriveRemoval) (admin.RemovedDrive, error) {
	if len(q.Reason) > maxReplaceReason {
		return admin.RemovedDrive{}, fmt.Errorf("%w: the reason is longer than %d bytes", admin.ErrInvalid, maxReplaceReason)
	}
	// A node of an earlier release would empty its drive, but never retire it.
	if err := o.open.Registry.Require(metadata.Version10); err != nil {
		return admin.RemovedDrive{}, fmt.Errorf(`until the upgrade is finished, use "partctl drive drain", and then "partctl drive replace": %w`, err)
	}
	return o.Planner.RemoveDrive(ctx, q)
}
