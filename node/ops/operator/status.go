package operator

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// statusEndpoints binds the routes that describe the cluster.
func (o *Operator) statusEndpoints() []admin.Binding {
	return append(Watcher(o.Watch).Endpoints(),
		admin.ShowStatus.HandleRead(o.serveStatus),
		admin.ShowOverview.Handle(o.serveOverview),
		admin.ListNodes.Handle(o.serveNodes),
		admin.CollectSupport.Handle(o.Support),
		doctorEndpoint(o.Doctor),
	)
}

func doctorEndpoint(examine func(context.Context) []admin.Check) admin.Binding {
	return admin.RunDoctor.HandleRead(func(ctx context.Context) (admin.Diagnosis, error) {
		checks := examine(ctx)
		return admin.Diagnosis{OK: !slices.ContainsFunc(checks, func(c admin.Check) bool { return !c.OK }), Checks: checks}, nil
	})
}

// serveStatus describes a starting node whose registry needs recovery. Any other one says what it waits for.
func (l *Local) serveStatus(context.Context) (admin.Status, error) {
	s := l.cfg.Agent.UnusableStatus()
	if s == nil {
		return admin.Status{}, l.cfg.Agent.WhyStarting()
	}
	health.Assess(s)
	return *s, nil
}

// serveStatus answers without a leader too: that is when it is needed most.
func (o *Operator) serveStatus(ctx context.Context) (admin.Status, error) {
	if s := o.cfg.Agent.UnusableStatus(); s != nil {
		health.Assess(s)
		return *s, nil
	}
	s, err := o.open.Status.Status(ctx)
	if err != nil {
		return admin.Status{}, err
	}
	health.Assess(&s)
	if len(s.Reasons) > 0 {
		if events, err := o.Events(ctx, admin.MaxEventLimit); err == nil {
			health.SetStartTimes(&s, events) // the status is useful even without start times
		}
	}
	return s, nil
}

func (o *Operator) serveNodes(ctx context.Context, all *string) (_ admin.NodeList, err error) {
	withReplaced := all != nil // "?all" needs no value
	if withReplaced && *all != "" {
		if withReplaced, err = strconv.ParseBool(*all); err != nil {
			return admin.NodeList{}, fmt.Errorf("%w: all must be true or false", admin.ErrInvalid)
		}
	}
	nodes := o.open.Status.Nodes(ctx)
	if !withReplaced {
		return admin.SplitFormer(admin.Present(nodes)), nil
	}
	return admin.NodeList{Nodes: nodes}, nil
}

// Members lists the members of the registry's Raft group.
func (o *Operator) Members(ctx context.Context) (admin.MemberList, error) {
	list, _, err := o.open.Status.MembersAndNodes(ctx)
	return list, err
}

// lastOverview caches the overview for all viewers. A node spends at most 10% of its time querying the others, unless
// the overview would then be older than overviewAge.
type lastOverview struct {
	mu    sync.Mutex
	until time.Time
	admin.Overview
}

const overviewAge = 5 * time.Second

func (o *Operator) serveOverview(ctx context.Context, _ admin.None) (admin.Overview, error) {
	o.last.mu.Lock()
	defer o.last.mu.Unlock()
	began := time.Now()
	if began.Before(o.last.until) {
		return o.last.Overview, nil
	}
	ctx = context.WithoutCancel(ctx) // a canceled request must not make nodes appear offline to later viewers
	look := o.open.Status.Overview(ctx)
	events, _ := o.Events(ctx, admin.MaxEventLimit) // the overview is useful even without events
	o.last.Overview, o.last.until = health.Overview(look, events, began), time.Now().Add(min(9*time.Since(began), overviewAge))
	return o.last.Overview, nil
}
