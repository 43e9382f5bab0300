package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/pprof"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/support"
)

// supportPatience bounds the question for a node's share of a bundle.
const supportPatience = 5 * time.Second

// Support implements admin.Service.
func (o operator) Support(ctx context.Context, node layout.NodeID) (admin.NodeSupport, error) {
	share, err := question[struct{}, admin.NodeSupport]{serviceSupport, o.handleSupport, supportPatience}.askOne(ctx, o.Node, cmp.Or(node, o.id), struct{}{})
	if err != nil {
		return share, fmt.Errorf("%w: %w", admin.ErrUnavailable, err)
	}
	return share, nil
}

func (n *Node) handleSupport(context.Context, layout.NodeID, struct{}) (admin.NodeSupport, error) {
	var metrics, goroutines strings.Builder
	families, err := n.metrics.registry.Gather()
	for _, family := range families {
		_, unwritten := expfmt.MetricFamilyToText(&metrics, family)
		err = errors.Join(err, unwritten)
	}
	err = errors.Join(err, pprof.Lookup("goroutine").WriteTo(&goroutines, 1)) // in this form without the arguments of calls
	return admin.NodeSupport{
		Node: admin.NodeRef{ID: n.id, Name: n.cfg.Name}, Settings: n.cfg.ShownSettings, Machine: support.Machine(),
		Metrics: metrics.String(), Goroutines: goroutines.String(), Log: n.cfg.RecentLog.Records(),
	}, err
}
