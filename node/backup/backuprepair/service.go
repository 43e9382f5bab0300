// Package backuprepair is the node's side of "partctl backup repair". It finds the parts that await a restore or cannot
// be read, and stores their data from a backup.
//
// It changes only the layout of an existing record, and only after it has checked that the data is the record's and
// that the part still cannot be read. Any node can serve the next request.
//
// It frees a part's old chunks, its remnants, before gc_grace only if this node has switched the record, the part has full
// redundancy, and there is no hold.
package backuprepair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/object"
)

// Service serves the routes of a repair. All fields are required.
type Service struct {
	Registry *metadata.Raft
	Objects  *object.Service
	View     *view.Tracker
	Locate   plan.Locator
	Remnants *Remnants
	Logger   *slog.Logger

	KnownHold    func([]admin.Node) error
	Freeing      func([]admin.Node) admin.Freeing
	FreeAttempts func(context.Context, map[layout.AttemptID]bool, layout.RegistryTime) (left map[layout.AttemptID]bool, _ error)

	Nodes          func(context.Context) []admin.Node
	Readable       func(context.Context, metadata.OwnedPart) bool // reads the whole part
	PrepareRestore func(ctx context.Context, scheme layout.Scheme, dryRun bool) (plan.Restore, error)
}

// withReserves lets writes use reserved space. Nodes of older releases would refuse such writes.
func (s *Service) withReserves(ctx context.Context) context.Context {
	if !s.Registry.Knows(metadata.Version11) {
		return ctx
	}
	return chunkstore.MarkRepair(ctx)
}

// explainFull adds the cause to an error about full drives, if that may be the cluster version.
func (s *Service) explainFull(err error) error {
	if tooOld := s.Registry.Require(metadata.Version11); tooOld != nil && errors.Is(err, layout.ErrDrivesFull) {
		return fmt.Errorf("%w; finish the upgrade to let the repair use reserved space: %w", err, tooOld)
	}
	return err
}

// catchUp waits until this node's registry has every committed change, and checks the cluster version.
func (s *Service) catchUp(ctx context.Context) error {
	if _, err := s.Registry.Topology(ctx); err != nil {
		return err
	}
	return s.Registry.Require(metadata.Version10)
}
