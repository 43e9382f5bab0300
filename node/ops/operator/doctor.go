package operator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/doctor"
	"github.com/partstore/partstore/node/ops/status"
	"github.com/partstore/partstore/node/peer/calls"
)

const (
	// ExamineTime limits how long a node runs its own checks for "partctl doctor". It is shorter than the timeout
	// of a call between nodes, so that the results arrive even if a check hangs.
	ExamineTime = 3 * time.Second
	// maxCheckedPeers is the maximum number of other nodes whose ports a node checks. Each node checks the nodes
	// that follow it in node ID order, wrapping around, so every node is checked by the same number of other
	// nodes.
	maxCheckedPeers = 16
)

// examination is one node's contribution to "partctl doctor", the command that diagnoses problems in a cluster's
// setup. It contains the results of the node's own checks (see selfcheck.go), and the values that compareNodes
// compares between nodes.
type examination struct {
	Node    string        `json:"node"`
	Checks  []admin.Check `json:"checks"`
	Program string        `json:"program"`
	Seals   string        `json:"seals"` // the ID of the key-encryption key with which the node encrypts secrets; "" if it has none
	// Settings is the text form of the settings that must be the same on all nodes. It is empty for releases
	// before 0.5.
	Settings string `json:"settings,omitempty"`
}

// Doctor runs the checks of "partctl doctor" on a node that is starting. Such a node does not know the cluster's
// members yet, so it checks only itself.
func (l *Local) Doctor(ctx context.Context) []admin.Check {
	own, _ := l.HandleDoctor(ctx, l.cfg.Self, struct{}{}) // never fails
	return append(withNode(own.Node, own.Checks...), compareNodes([]examination{own})...)
}

// Doctor runs the checks of "partctl doctor" on every node, and adds the checks that
// concern the whole cluster.
func (o *Operator) Doctor(ctx context.Context) []admin.Check {
	question := calls.Question[struct{}, examination]{Service: calls.Doctor, Local: o.HandleDoctor, Timeout: 2 * ExamineTime}
	responses, silent := question.AskAll(ctx, o.cfg.Calls, o.open.View.Nodes(), struct{}{})
	checks := o.examineUnresponsive(ctx, silent)
	for _, a := range responses {
		checks = append(checks, withNode(a.Node, a.Checks...)...)
	}
	return slices.Concat(checks, o.examineSharing(ctx, checks), o.examineScheme(ctx), compareNodes(responses))
}

// compareNodes checks that all nodes have the same release, key-encryption key and shared settings.
func compareNodes(responses []examination) []admin.Check {
	programs, seals, settings := map[string]string{}, map[string]string{}, map[string]string{}
	for _, a := range responses {
		programs[a.Node], seals[a.Node] = a.Program, "encrypts with key "+cmp.Or(a.Seals, "none")
		if a.Settings != "" {
			settings[a.Node] = a.Settings
		}
	}
	return slices.Concat(
		doctor.Alike("version", programs, "run the same release on all nodes; partctl upgrade status shows which nodes differ"),
		doctor.Alike("sealing", seals, "set the same sealing_keys on all nodes; remove an old key only after partctl key re-encrypt reports that it is unused"),
		doctor.Alike("settings", settings, "give all nodes the same values; partctl health shows the commands"))
}

// examineUnresponsive returns a failed check for each node that did not respond. If gossip considers the node
// down, the check also says where the node was last seen.
func (o *Operator) examineUnresponsive(ctx context.Context, silent []admin.Silent) (checks []admin.Check) {
	if len(silent) == 0 {
		return nil
	}
	topology, _ := o.open.Registry.LocalTopology()
	seen := o.open.Status.LastSeen(ctx)
	for _, s := range silent {
		check := doctor.Serving(errors.New(s.Why))
		if _, alive := o.cfg.Calls.Gossip.Member(s.ID); !alive {
			node := admin.Node{ID: s.ID, Name: s.Name}
			for _, store := range topology.Stores {
				if store.Node == s.ID {
					node.Stores = append(node.Stores, admin.Store{ID: store.ID})
				}
			}
			status.Locate(&node, seen[s.ID])
			check = doctor.Down(node.Offline())
		}
		checks = append(checks, withNode(s.Name, check)...)
	}
	return checks
}

// withNode sets the node name of each check, and returns the checks.
func withNode(node string, checks ...admin.Check) []admin.Check {
	for i := range checks {
		checks[i].Node = node
	}
	return checks
}

// examineSharing warns about drives that share a physical disk and nodes that share a host. The argument `own`
// holds the results of the nodes' own checks. examineSharing omits a shared disk if those results already report
// it.
func (o *Operator) examineSharing(ctx context.Context, own []admin.Check) (checks []admin.Check) {
	sharing := admin.SharingOf(o.open.Status.Nodes(ctx))
	if sharing == nil {
		return nil
	}
	warn := func(node admin.NodeRef, found, fix string) {
		checks = append(checks, admin.Check{Node: node.Name, Check: "drives", OK: true, Warning: true, Found: found + "; they would fail together", Cure: fix})
	}
	for _, disk := range sharing.Disks {
		node := disk.Drives[0].Node
		unreported := func(d admin.StoreRef) bool {
			return d.Node != node || !slices.ContainsFunc(own, func(c admin.Check) bool {
				return c.Node == node.Name && c.Check == "drives" && !c.OK && strings.Contains(c.Found, d.Dir+" ")
			})
		}
		if slices.ContainsFunc(disk.Drives, unreported) {
			warn(node, disk.String(), "mount a separate disk at each directory")
		}
	}
	if len(sharing.Hosts) > 0 {
		warn(sharing.Hosts[0][0], sharing.DescribeHosts(), "run each node on its own host")
	}
	return checks
}

// examineScheme suggests a better erasure coding scheme, if there is one. The suggestion is only advice, so it is
// returned as a passed check. Errors are ignored, because other checks report an unavailable registry.
func (o *Operator) examineScheme(ctx context.Context) []admin.Check {
	ctx, cancel := context.WithTimeout(ctx, ExamineTime)
	defer cancel()
	suggestion, err := o.Planner.SuggestScheme(ctx)
	if err != nil || suggestion == nil {
		return nil
	}
	return []admin.Check{{Node: o.cfg.Name, Check: "scheme", OK: true, Found: suggestion.String()}}
}
