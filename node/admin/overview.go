package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/auth/policy"
)

// Look is the combined result of querying all nodes once.
type Look struct {
	Status  Status // not assessed
	Nodes   []Node
	Work    []Work // except the scrub, which is in Nodes
	Minutes traffic.Minutes
	Growth  Growth
	Stored  *Stored // nil if the registry did not respond
	S3URL   string
}

// Overview is the cluster at a glance: what the console and the status page show.
type Overview struct {
	Time    time.Time `json:"time"`
	Summary string    `json:"summary"` // one sentence
	// FaultTolerance is what Status.FaultTolerance returns.
	FaultTolerance string `json:"fault_tolerance,omitempty"`
	// LastBackup is what LastBackup.Describe returns.
	LastBackup string `json:"last_backup,omitempty"`
	// Forecast is what Space.Forecast returns.
	Forecast string `json:"forecast,omitempty"`
	// CanRebuild is what Status.CanRebuild returns.
	CanRebuild string `json:"can_rebuild,omitempty"`
	// Progress has the result of Work.Progress for each kind of Work.
	Progress map[string]string `json:"progress,omitempty"`
	// S3URL is the S3 endpoint of the responding node; "" if its S3 API is off.
	S3URL string `json:"s3_url,omitempty"`

	Status  Status  `json:"status"`
	Zones   []Zone  `json:"zones"`
	Work    []Work  `json:"work"`
	Space   Space   `json:"space"`
	Answers Answers `json:"answers"`
	Events  []Event `json:"events"` // the last ones, oldest first

	Nodes      []NodeSummary `json:"nodes"`
	Stored     *Stored       `json:"stored"` // null without quorum
	Throughput Throughput    `json:"throughput"`
}

// Zone is the nodes of a zone, or of a rack in one.
type Zone struct {
	Name  string      `json:"name"`
	Nodes []NodeBrief `json:"nodes"`
}

// NodeBrief summarizes the state of a node.
type NodeBrief struct {
	Name    string `json:"name"`
	State   string `json:"state"`             // up, troubled, draining, down or retired
	Trouble string `json:"trouble,omitempty"` // of a troubled one
	Leads   bool   `json:"leads,omitempty"`
}

// overviewEvents is how many events an Overview has.
const overviewEvents = 8

var ShowOverview = shows[None, Overview]("GET /v1/overview").inConsole(policy.ViewCluster)

// Overview asks for the cluster at a glance.
func (c *Client) Overview(ctx context.Context) (Overview, error) {
	return ShowOverview.Call(ctx, c, None{})
}

func (l Look) Overview(events []Event, now time.Time) Overview {
	l.Status.Assess()
	l.Status.Date(events)
	nodes := Present(l.Nodes)
	summaries, drives := summarize(Machines(nodes), l.Status.Reasons), space(nodes, l.Growth, l.Status.Usable)
	recent := slices.Clone(events[max(0, len(events)-overviewEvents):])
	namesIn(events, l.Nodes).describe(recent)
	work := slices.Concat(l.Work, scrubbing(nodes, now))
	progress := map[string]string{}
	for _, w := range work {
		progress[w.Kind] = w.Progress()
	}
	return Overview{
		Time: now.UTC(), Summary: l.Status.summary(), Status: l.Status, Zones: zones(summaries),
		Work: list(work), Progress: progress, CanRebuild: l.Status.CanRebuild(), Space: drives, Answers: answers(&l.Minutes),
		Events: list(recent), FaultTolerance: l.Status.FaultTolerance(), Forecast: drives.Forecast(),
		S3URL: l.S3URL, Nodes: summaries, Stored: l.Stored, Throughput: throughput(&l.Minutes, now),
		LastBackup: l.Status.LastBackup.Describe(),
	}
}

// summary describes which nodes of an assessed status are down, and the effect on data.
func (s *Status) summary() string {
	var who string
	switch down := len(s.Down); {
	case down == 1:
		who = s.Down[0].Name + " is down"
	case down > 1:
		who = fmt.Sprintf("%d of %d nodes are down", down, s.Nodes.Up+down)
	case s.Nodes.Up == 1:
		who = "The node is up"
	default:
		who = fmt.Sprintf("All %d nodes are up", s.Nodes.Up)
	}
	return who + "; " + s.consequence() + "."
}

func (s *Status) consequence() string {
	switch {
	case s.Leader != nil && s.inRestore():
		return "some data is still only in the backup"
	case s.Leader != nil && s.Groups.Total == 0:
		return "the cluster is still forming"
	case s.Leader != nil && s.unreadable():
		return "some data cannot be read now"
	case s.Health == HealthUnavailable:
		return s.Reasons[0].Risk
	case len(s.Upkeep.PartsLost) > 0:
		return "some objects are lost"
	case s.AwaitingData != nil:
		return "some objects were not restored"
	case len(s.Unhealed) > 0: // the part counts come from the records, which do not show these chunks
		return "some chunks are missing and could not be healed"
	case len(s.Upkeep.DrivesIncomplete) > 0:
		return "some chunks are missing and are being healed"
	case len(s.Upkeep.DrivesUnchecked) > 0:
		return "some drives are not checked yet"
	}
	return "all data can be read"
}

func summarize(nodes []Node, reasons []Reason) []NodeSummary {
	named := map[NodeRef]string{} // by the worst finding about it
	for _, r := range slices.Backward(reasons) {
		for _, n := range r.Nodes {
			if r.Severity != SeverityInfo {
				named[n] = r.Code
			}
		}
	}
	all := make([]NodeSummary, len(nodes))
	for i, n := range nodes {
		all[i] = n.summary(named[n.Ref()])
	}
	return all
}

func zones(nodes []NodeSummary) []Zone {
	in := map[string][]NodeBrief{}
	for _, n := range nodes {
		in[n.Zone] = append(in[n.Zone], n.NodeBrief)
	}
	all := make([]Zone, 0, len(in))
	for _, name := range slices.Sorted(maps.Keys(in)) {
		all = append(all, Zone{Name: name, Nodes: in[name]})
	}
	return all
}

// brief describes a node, which a finding may name.
func (n Node) brief(finding string) NodeBrief {
	has := func(is func(Store) bool) bool { return slices.ContainsFunc(n.Stores, is) }
	trouble := cmp.Or(
		when(n.AppliedIndex == nil, "not responding"),
		finding,
		when(len(n.Refused) > 0 || has(func(s Store) bool { return s.State == StoreDown && s.Duty != "dead" && !s.Retired() }), ReasonStoreDown),
		when(has(func(s Store) bool { return s.Full }), ReasonDrivesFull),
	)
	b := NodeBrief{Name: n.Name, State: "up", Leads: n.Role == RoleLeader}
	switch {
	case n.Retired():
		b.State = "retired"
	case !n.Alive:
		b.State = "down"
	case trouble != "":
		b.State, b.Trouble = "troubled", trouble
	case has(func(s Store) bool { return s.Duty == "draining" }):
		b.State = "draining"
	}
	return b
}
