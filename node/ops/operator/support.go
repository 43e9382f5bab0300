package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/pprof"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/ops/support"
	"github.com/partstore/partstore/node/peer/calls"
)

// supportTimeout limits the wait for one node's diagnostics.
const supportTimeout = 5 * time.Second

// Support returns one node's diagnostics for a support bundle, the archive that an
// operator collects to get help with a problem. A zero node ID means this node.
func (l *Local) Support(ctx context.Context, node layout.NodeID) (admin.NodeSupport, error) {
	share, err := calls.Question[struct{}, admin.NodeSupport]{Service: calls.Support, Local: l.HandleSupport, Timeout: supportTimeout}.AskOne(ctx, l.cfg.Calls, cmp.Or(node, l.cfg.Self), struct{}{})
	if err != nil {
		return share, fmt.Errorf("%w: %w", admin.ErrUnavailable, err)
	}
	return share, nil
}

// HandleSupport serves calls.Support. It returns this node's settings (with secrets hidden), machine description,
// metrics, goroutine stacks and recent log records.
func (l *Local) HandleSupport(context.Context, layout.NodeID, struct{}) (admin.NodeSupport, error) {
	var metrics, goroutines strings.Builder
	families, err := l.cfg.Metrics.Gather()
	for _, family := range families {
		_, writeErr := expfmt.MetricFamilyToText(&metrics, family)
		err = errors.Join(err, writeErr)
	}
	err = errors.Join(err, pprof.Lookup("goroutine").WriteTo(&goroutines, 1)) // format 1 omits function arguments, which could reveal data
	return admin.NodeSupport{
		Node: admin.NodeRef{ID: l.cfg.Self, Name: l.cfg.Name}, Settings: l.cfg.Settings.shown(), Machine: support.Machine(),
		Metrics: metrics.String(), Goroutines: goroutines.String(), Log: l.cfg.Settings.RecentLog.Records(),
	}, err
}

// shown returns ShownSettings with the values that the node takes from the cluster.
func (s Settings) shown() map[string]string {
	shown := map[string]string{}
	maps.Copy(shown, s.ShownSettings)
	for _, e := range s.InEffect.List() {
		if e.Source == clustersettings.SourceCluster {
			shown[e.Key] = e.Value
		}
	}
	return shown
}
