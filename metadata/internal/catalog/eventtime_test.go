package catalog

import (
	"context"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// benchReplica applies the commands that a Catalog proposes to a bench (a state machine without Raft), at a given
// cluster version.
type benchReplica struct {
	Replica
	bench   *bench
	version txn.Version
}

func (r benchReplica) Knows(v txn.Version) bool { return v <= r.version }

func (r benchReplica) Propose(_ context.Context, cmd txn.Command) ([]byte, error) {
	p, err := EncodeCommand(cmd)
	if err != nil || p.Needs != r.version {
		r.bench.t.Errorf("%T needs version %d, want %d: %v", cmd, p.Needs, r.version, err)
	}
	return nil, r.bench.apply(cmd)[0].Err()
}

// Every command that causes an event carries the wall clock from cluster version 7 on, and not before.
func TestEventsStoreWallClockTime(t *testing.T) {
	b := newStockedBench(t)
	var drive layout.DriveID
	for drive = range b.Drives {
		break
	}
	happened := time.Date(2026, 3, 1, 8, 0, 0, 0, time.UTC)
	before := time.Now().Truncate(time.Microsecond)
	for i, v := range []txn.Version{txn.Version1, txn.Version7} {
		r := New(benchReplica{bench: b, version: v})
		for _, err := range []error{
			r.RecordEvents(t.Context(), layout.NewRequestID(), []topology.Event{{Kind: topology.EventUser}, {Kind: topology.EventKey, At: happened}}),
			r.SetDriveState(t.Context(), topology.DriveState{Drive: drive, State: topology.DriveOut, Version: uint64(i)}),
			r.db.Do(t.Context(), &topology.ChangeRepair{Request: layout.NewRequestID(), Change: topology.RepairChange{Verb: topology.RepairPause + topology.RepairVerb(i)}, At: topology.EventTime(r.db)}),
		} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	events, _, err := topology.LastEvents(b.DB, 100)
	if err != nil || len(events) != 8 {
		t.Fatalf("%+v, %v", events, err)
	}
	for i, e := range events {
		ok := !e.At.Before(before) && !e.At.After(time.Now())
		if i < 4 {
			ok = e.At.IsZero()
		} else if e.Kind == topology.EventKey {
			ok = e.At.Equal(happened)
		}
		if !ok {
			t.Errorf("event %d has the wrong time: %+v", i, e)
		}
	}
	if report, err := verifyBytes(backupOf(t, b)); err != nil || len(report.Problems) > 0 {
		t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
}
