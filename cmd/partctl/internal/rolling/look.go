package rolling

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// cluster is the result of one look.
type cluster struct {
	nodes    []node // by name, but the leader last
	through  layout.Incarnation
	held     bool
	findings []string // that must end before a node stops

	holdUnknown bool // a node that may hold the version did not respond
	uncounted   bool // the findings may overlook chunks that a node has missed
}

type node struct {
	admin.RestartState
	release              string
	alive, inMaintenance bool
	heal                 admin.Heal
}

// look reads the health last, so that it is not older than the news that a node is back.
func (r *run) look(ctx context.Context) (c cluster, _ error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	progress, err := admin.ShowRestart.Call(ctx, r.client, admin.None{})
	if err != nil {
		return c, err
	}
	upgrade, err := r.client.Upgrade(ctx)
	if err != nil {
		return c, err
	}
	list, err := r.client.Nodes(ctx)
	if err != nil {
		return c, err
	}
	status, err := r.client.Status(ctx)
	if err != nil {
		return c, err
	}
	c.through, c.held, c.findings = progress.Through, upgrade.Held(), health.UntilRestartable(&status, list.Nodes)
	c.nodes = describe(list.Nodes, progress)
	c.holdUnknown, c.uncounted = upgrade.Common() == 0, status.PartsUncounted
	return c, nil
}

const notResponding = "it does not respond"

// isRemoved includes a decommissioned node that still runs. That has no role in the registry, and never becomes ready.
func isRemoved(n admin.Node) bool {
	n.Alive = n.Alive && n.Role != admin.RoleUnknown
	return n.Retired() && n.MaintenanceUntil.IsZero()
}

func describe(listed []admin.Node, p admin.RestartProgress) []node {
	slices.SortFunc(listed, func(a, b admin.Node) int { return strings.Compare(a.Name, b.Name) })
	var followers, leaders []node
	for _, l := range slices.DeleteFunc(listed, isRemoved) {
		n := node{release: l.Version, alive: l.Alive, inMaintenance: !l.MaintenanceUntil.IsZero()}
		n.NodeRef, n.NotReady = l.Ref(), "it has not joined yet"
		if i := slices.IndexFunc(p.Nodes, func(s admin.RestartState) bool { return s.ID == l.ID }); i >= 0 {
			n.RestartState = p.Nodes[i]
		}
		if l.Heal != nil {
			n.heal = *l.Heal
		}
		if l.Version == "" {
			n.NotReady = cmp.Or(n.NotReady, notResponding)
		}
		if l.Role == admin.RoleLeader {
			leaders = append(leaders, n)
		} else {
			followers = append(followers, n)
		}
	}
	return append(followers, leaders...)
}

// waits describes what must end before a node stops.
func (c cluster) waits() (waits []string) {
	for _, n := range c.nodes {
		switch {
		case n.NotReady != "":
			waits = append(waits, fmt.Sprintf("node %s (%s)", n.name(), n.NotReady))
		case n.inOtherMaintenance():
			waits = append(waits, "the maintenance of node "+n.name())
		case n.HasTurn && n.heal.Left > 0 && n.heal.LostParts == 0: // health can be ok meanwhile; lost parts never heal
			waits = append(waits, "the healing of node "+n.name())
		}
	}
	if len(waits) > 0 { // the findings would only repeat that
		return waits
	}
	return c.findings
}

func (c cluster) releases() (all []string) {
	for _, n := range c.nodes {
		all = append(all, n.release)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (n node) name() string { return terminal.Word(n.Name) }

func (n node) inOtherMaintenance() bool { return n.inMaintenance && !n.HasTurn }
