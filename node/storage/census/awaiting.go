package census

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// awaitingTimeout limits how long Awaiting counts. That takes longer only if very many parts wait to be freed.
const awaitingTimeout = time.Second

// awaitingCount is a count of the parts that await their data, with the registry's change counter when it began.
type awaitingCount struct {
	metadata.Awaiting
	records uint64
}

// Awaiting counts the parts whose data has yet to be restored from a backup. If it cannot count in time, it returns the
// last count, which can only be too high.
func (ct *Counter) Awaiting(ctx context.Context) (metadata.Awaiting, error) {
	ctx, cancel := context.WithTimeout(ctx, awaitingTimeout)
	defer cancel()
	err := ct.countAwaiting(ctx)
	if last := ct.awaiting.Load(); last != nil {
		return last.Awaiting, nil
	}
	return metadata.Awaiting{}, err
}

// countAwaiting brings ct.awaiting up to date. It reads nothing once the restore is complete.
func (ct *Counter) countAwaiting(ctx context.Context) error {
	if !layout.RestoredElsewhere(ct.cfg.View.Current().Groups) {
		return nil
	}
	records := ct.cfg.Registry.Changes()
	if last := ct.awaiting.Load(); last != nil && (last.Parts == 0 || last.records == records) {
		return nil
	}
	awaiting, err := ct.cfg.Registry.AwaitingData(ctx)
	if err == nil {
		ct.awaiting.Store(&awaitingCount{awaiting, records})
	}
	return err
}
