package operator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/holds"
)

// ReleaseRegistry ends the hold that follows a restore or recovery of the registry.
// A hold is a period in which data must not be deleted (see package
// holds). After a restore or recovery of the registry, two holds are in effect: the nodes free no chunks, and the
// registry keeps all object versions in buckets with S3 Object Lock. ReleaseRegistry ends both holds.
func (o *Operator) ReleaseRegistry(ctx context.Context) error {
	err := o.changeHold(ctx, holds.Change{Release: true})
	if failed := o.open.Registry.ReleaseVersions(ctx); failed != nil {
		err = errors.Join(err, fmt.Errorf("versions in buckets with object lock may still be held; repeat the command: %w", failed))
	}
	return err
}

// PauseGarbage stops all nodes from freeing chunks for the duration d. A duration
// of 0 ends the pause.
func (o *Operator) PauseGarbage(ctx context.Context, d time.Duration) error {
	return o.changeHold(ctx, holds.Change{Pause: d})
}

// changeHold sends change to every node. If some nodes fail, the change stays in effect on the others, and the
// error names the nodes that failed.
func (o *Operator) changeHold(ctx context.Context, change holds.Change) (err error) {
	_, silent := calls.Question[holds.Change, struct{}]{Service: calls.Hold, Local: o.open.Background.HandleHold, Timeout: holds.Timeout}.AskAll(ctx, o.cfg.Calls, o.open.View.Nodes(), change)
	for _, node := range silent {
		err = errors.Join(err, fmt.Errorf("%s: %s", node.Name, node.Why))
	}
	if err != nil {
		return fmt.Errorf("%w: applied on all nodes except the following; repeat the command when they are back online: %w", admin.ErrUnavailable, err)
	}
	return nil
}
