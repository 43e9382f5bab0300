// Package backuprepair is the node's side of "partctl backup repair". It finds the parts that await a restore or cannot
// be read, and stores their data from a backup.
//
// It changes only the layout of an existing record, and only after it has checked that the data is the record's and
// that the part still cannot be read. It keeps no state between requests, so any node can serve the next one.
package backuprepair

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/cluster/view"
	"github.com/partstore/partstore/node/internal/ops/plan"
	"github.com/partstore/partstore/node/object"
)

// Service serves the routes of a repair. All fields are required.
type Service struct {
	Registry *metadata.Raft
	Objects  *object.Service
	View     *view.Tracker
	Locate   plan.Locator

	Nodes          func(context.Context) []admin.Node
	Readable       func(context.Context, metadata.OwnedPart) bool // reads the whole part
	PrepareRestore func(ctx context.Context, scheme layout.Scheme, dryRun bool) (plan.Restore, error)
}

// catchUp waits until this node's registry has every committed change, and checks the cluster version.
func (s *Service) catchUp(ctx context.Context) error {
	if _, err := s.Registry.Topology(ctx); err != nil {
		return err
	}
	return s.Registry.Require(metadata.Version10)
}
