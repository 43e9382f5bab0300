package background

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/inuse"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// readersTimeout limits the wait for a node's readers. The node itself takes at most half of it.
const readersTimeout = 4 * time.Second

// askReaders implements repair.CollectorConfig.Readers. The report is incomplete if any member is silent, or too old
// to know the request.
func (w *Work) askReaders(ctx context.Context) inuse.Report {
	var members []admin.NodeRef
	for _, s := range w.cfg.Registry.Status().Servers {
		members = append(members, w.cfg.View.Ref(s.Node))
	}
	question := calls.Question[struct{}, inuse.Report]{Service: calls.Readers, Local: w.HandleReaders, Timeout: readersTimeout}
	reports, silent := question.AskAll(ctx, w.cfg.Calls, members, struct{}{})
	all := inuse.Report{Complete: len(reports) > 0 && len(silent) == 0}
	for _, r := range reports {
		all.Uploads, all.Complete = append(all.Uploads, r.Uploads...), all.Complete && r.Complete
	}
	return all
}

// HandleReaders serves calls.Readers. The report is incomplete during a hold on this node. It also is if the node's copy
// of the registry lags, because its readers then cannot find the new chunks of a part that was re-encoded.
func (w *Work) HandleReaders(ctx context.Context, _ layout.NodeID, _ struct{}) (inuse.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, readersTimeout/2)
	defer cancel()
	_, lags := w.cfg.Registry.Topology(ctx)
	report := w.InUse.Report(ctx)
	report.Complete = report.Complete && lags == nil && w.cfg.Gate.KnownHold(nil) == nil
	return report, nil
}
