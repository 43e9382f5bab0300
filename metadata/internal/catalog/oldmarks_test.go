package catalog

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Property: below and at version 12, across the raise and after a restart, the fields are those that were set, whatever the texts.
func TestFieldsDoNotDependOnTexts(t *testing.T) {
	now, successor := time.Now().UTC().Truncate(time.Second), layout.DriveID{7}
	replaced := topology.Retirement{Retires: true, Successor: successor}
	states := []topology.DriveState{
		{Reason: "replaced by drive in bay 7"},
		{Reason: replaced.Describe("")},
		{Reason: topology.Retirement{}.Describe("later")},
		{Reason: replaced.Describe("bay: 3"), Retirement: replaced},
		{Reason: "any text", Retirement: replaced},
		{Reason: "any text", Retires: true},
	}
	for _, version := range []txn.Version{txn.Version11, txn.Version12} {
		c, r := newCatalog(t, version)
		start := topology.StartNode{Request: testRequest(1), Node: testNodeID(1)}
		for i := range states {
			states[i].Drive, states[i].State = layout.DriveID{byte(i + 10)}, topology.DriveDraining
			start.Stores = append(start.Stores, topology.Drive{ID: states[i].Drive})
		}
		r.b.must(&topology.StartNodeCommand{StartNode: start})
		r.b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(2), Node: testNodeID(2)}})
		for _, d := range states {
			noErrors(t, c.SetDriveState(t.Context(), d))
		}
		finding := topology.Event{Kind: topology.EventFindingBegins, Subject: "no_leader", Reason: "no_leader: a: b"}
		noErrors(t,
			c.SetMaintenance(t.Context(), topology.Maintenance{Node: testNodeID(1), Now: now, Until: now.Add(time.Hour), Restart: true}),
			c.SetMaintenance(t.Context(), topology.Maintenance{
				Node: testNodeID(2), Now: now, Until: now.Add(time.Hour + 707_707*time.Microsecond), Others: []layout.NodeID{testNodeID(1)},
			}),
			c.RecordEvents(t.Context(), testRequest(3), []topology.Event{finding}))
		check := func(when string) {
			fresh, err := OpenMachine(r.b.DB)
			noErrors(t, err)
			for _, top := range []topology.Topology{r.b.Topology(layout.ClusterID{}), fresh.Topology(layout.ClusterID{})} {
				for _, want := range states {
					if got := top.DriveState(want.Drive); got.Retirement != want.Retirement {
						t.Errorf("version %d, %s: %+v, want %+v", version, when, got, want)
					}
				}
				for _, m := range top.Members {
					if m.Restarts != (m.ID == testNodeID(1)) || !m.InMaintenance(now) {
						t.Errorf("version %d, %s: %+v", version, when, m)
					}
				}
			}
			if events, _, err := c.Events(1); err != nil || events[0].Subject != finding.Subject {
				t.Errorf("version %d, %s: %+v, %v", version, when, events, err)
			}
		}
		check("at first")
		for _, cmd := range r.proposed {
			var coder codec.Coder
			if cmd.Code(&coder); txn.Version(coder.Needs) > version {
				t.Errorf("version %d: %+v needs version %d", version, cmd, coder.Needs)
			}
		}
		r.b.must(&RaiseVersion{To: txn.Version12})
		check("after the raise")
	}
}

// Release 0.7 decides by the start of the reason alone.
func TestAReasonThatLooksLikeAMarkIsQuotedBelowVersion12(t *testing.T) {
	const reason = "replaced by drive in bay 7"
	for version, want := range map[txn.Version]string{txn.Version11: `"` + reason + `"`, txn.Version12: reason} {
		c, r := newCatalog(t, version)
		drive := topology.Drive{ID: layout.DriveID{1}}
		start := topology.StartNode{Request: testRequest(1), Node: testNodeID(1), Stores: []topology.Drive{drive}}
		r.b.must(&topology.StartNodeCommand{StartNode: start})
		noErrors(t, c.SetDriveState(t.Context(), topology.DriveState{Drive: drive.ID, State: topology.DriveDraining, Reason: reason}))
		if got := r.b.Topology(layout.ClusterID{}).DriveState(drive.ID); got.Reason != want || got.AwaitsRetirement() {
			t.Errorf("version %d: %+v", version, got)
		}
	}
}

// A cluster that is forming is below version 7, so its first events have no time.
func TestAnEventWithoutATimeKeepsItsSubject(t *testing.T) {
	c, r := newCatalog(t, txn.Version7-1)
	finding := topology.Event{Kind: topology.EventFindingBegins, Subject: "no_groups", Reason: "no_groups: none yet"}
	noErrors(t, c.RecordEvents(t.Context(), testRequest(1), []topology.Event{finding}))
	r.b.must(&RaiseVersion{To: txn.Version12})
	if events, _, err := c.Events(1); err != nil || !events[0].At.IsZero() || events[0].Subject != finding.Subject {
		t.Errorf("%+v, %v", events, err)
	}
}
