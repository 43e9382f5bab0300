package catalog

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// The registry keeps only the most recent events. They stay in order, and each is stored once.
func TestEventsAreARing(t *testing.T) {
	b := newStockedBench(t)
	const total = topology.MaxEvents + 137
	for n := 0; n < total; {
		x := &topology.RecordEvents{Request: testRequest(uint64(1000 + n))}
		for range min(1+n%topology.MaxEventsAtOnce, total-n) {
			n++
			x.Events = append(x.Events, topology.Event{Kind: topology.EventHealClear, Reason: fmt.Sprint(n), Sequence: 7, Time: 1 << 50})
		}
		b.must(x)
		b.must(x) // a duplicate
		if n < 5 {
			b.checkEvents(n, n)
		}
	}
	b.checkEvents(total, topology.MaxEvents)
	if rows := b.rows(txn.RowEvent); rows != topology.MaxEvents+1 {
		t.Errorf("%d rows of events", rows)
	}
	if report, err := verifyBytes(backupOf(t, b)); err != nil || len(report.Problems) > 0 {
		t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
	if err := b.DB.Set(topology.EventRowKey(total+1), nil, pebble.NoSync); err != nil {
		t.Fatal(err)
	}
	if report, err := verifyBytes(backupOf(t, b)); err == nil && len(report.Problems) == 0 {
		t.Error("an event after the last one is no problem")
	}
}

// checkEvents checks that the last kept of total events are stored, and that the newest has the highest number.
func (b *bench) checkEvents(total, kept int) {
	b.t.Helper()
	for _, limit := range []int{-1, 0, 1, 10, topology.MaxEvents, 1 << 40} {
		events, now, err := topology.LastEvents(b.DB, limit)
		if err != nil || len(events) != max(0, min(limit, kept)) {
			b.t.Fatalf("%d of %d events, %v", len(events), kept, err)
		}
		for i, e := range events {
			if n := total - len(events) + i + 1; e.Sequence != uint64(n) || e.Reason != fmt.Sprint(n) || e.Time > now {
				b.t.Fatalf("event %d at %d is %+v", n, now, e)
			}
		}
	}
}

func TestEventsNeedAKind(t *testing.T) {
	b := newStockedBench(t)
	b.want(&topology.RecordEvents{Request: testRequest(70), Events: []topology.Event{{Kind: topology.EventRebuilt}, {Reason: "of what kind?"}}}, txn.ErrInvalid)
	if events, _, err := topology.LastEvents(b.DB, 10); err != nil || len(events) > 0 {
		t.Errorf("%v, %v", events, err)
	}
	if _, err := EncodeCommand(&topology.RecordEvents{Events: []topology.Event{{Kind: "x", Reason: strings.Repeat("x", topology.MaxEventReason+1)}}}); err == nil {
		t.Error("a reason above the limit was encoded")
	}
}

// A change of the repair policy affects only the fields that it sets, and each change records an event.
func TestRepairPolicy(t *testing.T) {
	b := newStockedBench(t)
	for n, step := range []struct {
		change topology.RepairChange
		want   topology.RepairPolicy
		events int
	}{
		{topology.RepairChange{Verb: topology.RepairResume}, topology.RepairPolicy{}, 0},
		{topology.RepairChange{Verb: topology.RepairThrottle, Limit: 5 << 20}, topology.RepairPolicy{Bandwidth: 5 << 20}, 1},
		{topology.RepairChange{Verb: topology.RepairPause}, topology.RepairPolicy{Paused: true, Bandwidth: 5 << 20}, 2},
		{topology.RepairChange{Verb: topology.RepairPause}, topology.RepairPolicy{Paused: true, Bandwidth: 5 << 20}, 2},
		{topology.RepairChange{Verb: topology.RepairThrottle}, topology.RepairPolicy{Paused: true}, 3},
		{topology.RepairChange{Verb: topology.RepairResume}, topology.RepairPolicy{}, 4},
		{topology.RepairChange{Verb: topology.RepairThrottleTotal, Limit: 9 << 20}, topology.RepairPolicy{Total: 9 << 20}, 5},
		{topology.RepairChange{Verb: topology.RepairThrottle, Limit: 7}, topology.RepairPolicy{Total: 9 << 20, Bandwidth: 7}, 6},
		{topology.RepairChange{Verb: topology.RepairAtOnce, Limit: 12}, topology.RepairPolicy{Total: 9 << 20, Bandwidth: 7, AtOnce: 12}, 7},
		{topology.RepairChange{Verb: topology.RepairThrottleTotal}, topology.RepairPolicy{Bandwidth: 7, AtOnce: 12}, 8},
		{topology.RepairChange{Verb: topology.RepairAtOnce}, topology.RepairPolicy{Bandwidth: 7}, 9},
		{topology.RepairChange{Verb: topology.RepairHurry}, topology.RepairPolicy{Bandwidth: 7, Hurries: true}, 10},
		{topology.RepairChange{Verb: topology.RepairYield}, topology.RepairPolicy{Bandwidth: 7}, 11},
	} {
		step.change.Node = testNodeID(1)
		x := &topology.ChangeRepair{Request: testRequest(uint64(10 + n)), Change: step.change}
		b.must(x)
		b.must(x)
		var p topology.RepairPolicy
		if _, err := txn.GetRow(b.DB, topology.RepairKey(), p.Code); err != nil || p != step.want {
			t.Errorf("step %d: %+v, %v; want %+v", n, p, err, step.want)
		}
		events, _, err := topology.LastEvents(b.DB, 20)
		if err != nil || len(events) != step.events {
			t.Errorf("step %d: %d events, %v", n, len(events), err)
		}
	}
	b.want(&topology.ChangeRepair{Request: testRequest(90), Change: topology.RepairChange{}}, txn.ErrInvalid)
	b.want(&topology.ChangeRepair{Request: testRequest(91), Change: topology.RepairChange{Verb: topology.RepairThrottle, Limit: topology.MaxRepairBandwidth + 1}}, txn.ErrInvalid)
	b.want(&topology.ChangeRepair{Request: testRequest(92), Change: topology.RepairChange{Verb: topology.RepairThrottleTotal, Limit: topology.MaxRepairBandwidth + 1}}, txn.ErrInvalid)
	b.want(&topology.ChangeRepair{Request: testRequest(93), Change: topology.RepairChange{Verb: topology.RepairAtOnce, Limit: topology.MaxRepairAtOnce + 1}}, txn.ErrInvalid)
}

// A repair policy that does not use the limits that were added later keeps its original encoding.
func TestRepairPolicyWithoutNewerLimitsKeepsItsEncoding(t *testing.T) {
	for _, row := range []struct {
		bytes  string
		policy topology.RepairPolicy
	}{
		{"\x01\x05", topology.RepairPolicy{Paused: true, Bandwidth: 5}},
		{"\x00\x05\x07", topology.RepairPolicy{Bandwidth: 5, Total: 7}},
		{"\x00\x05\x07\x09", topology.RepairPolicy{Bandwidth: 5, Total: 7, AtOnce: 9}},
		{"\x00\x05\x00\x09", topology.RepairPolicy{Bandwidth: 5, AtOnce: 9}},
		{"\x00\x05\x00\x00\x01", topology.RepairPolicy{Bandwidth: 5, Hurries: true}},
	} {
		got, err := codec.Encode(row.policy.Code)
		var back topology.RepairPolicy
		if err != nil || string(got) != row.bytes || codec.Decode([]byte(row.bytes), back.Code) != nil || back != row.policy {
			t.Errorf("%+v is %x, %v, and %x is %+v", row.policy, got, err, row.bytes, back)
		}
	}
	for _, row := range []string{"\x00\x05\x00", "\x00\x05\x07\x00", "\x00\x05\x07\x09\x00"} {
		if err := codec.Decode([]byte(row), new(topology.RepairPolicy).Code); err == nil {
			t.Errorf("a bound of 0 has two forms: %x", row)
		}
	}
}

// Each node gets an equal share of the cluster's total repair bandwidth, but never more than the limit per node.
func TestTotalIsShared(t *testing.T) {
	for _, tc := range []struct {
		policy topology.RepairPolicy
		nodes  int
		want   int64
	}{
		{topology.RepairPolicy{}, 6, 100},
		{topology.RepairPolicy{Bandwidth: 300}, 6, 300},
		{topology.RepairPolicy{Total: 240}, 6, 40},
		{topology.RepairPolicy{Total: 240}, 4, 60},
		{topology.RepairPolicy{Total: 6000}, 6, 100},
		{topology.RepairPolicy{Total: 6000, Bandwidth: 30}, 6, 30},
		{topology.RepairPolicy{Total: 60, Bandwidth: 30}, 6, 10},
		{topology.RepairPolicy{Total: 5}, 6, 1},
		{topology.RepairPolicy{Total: 60}, 0, 60},
	} {
		if got := tc.policy.BandwidthOr(0, tc.nodes); (got == 0) != (tc.policy.Bandwidth+tc.policy.Total == 0) {
			t.Errorf("%+v on a node without a limit of its own: %d", tc.policy, got)
		}
		if got := tc.policy.BandwidthOr(100, tc.nodes); got != tc.want {
			t.Errorf("%+v on %d nodes: %d, want %d", tc.policy, tc.nodes, got, tc.want)
		}
	}
}

// The cluster-wide limit on concurrent repairs is divided among the nodes. The shares total at most the limit,
// except that each node gets at least one.
func TestAtOnceIsShared(t *testing.T) {
	for bound := range uint64(40) {
		p := topology.RepairPolicy{AtOnce: bound}
		for nodes := 1; nodes < 45; nodes++ {
			got := p.AtOnceOf(nodes)
			if bound > 0 && (got < 1 || got*nodes > max(int(bound), nodes) || (got+1)*nodes <= int(bound)) || bound == 0 && got != 0 {
				t.Errorf("%d at once on %d nodes: %d on each", bound, nodes, got)
			}
		}
	}
}

// An implausible limit is refused before it is proposed, and the error says which values are valid.
func TestImplausibleRepairLimitsAreRefused(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		change topology.RepairChange
		says   string // part of the expected error; "" if the limit is valid
	}{
		{topology.RepairChange{Verb: topology.RepairPause}, ""},
		{topology.RepairChange{Verb: topology.RepairThrottle}, ""},
		{topology.RepairChange{Verb: topology.RepairThrottle, Limit: 10}, "64 KiB/s"},
		{topology.RepairChange{Verb: topology.RepairThrottle, Limit: 64<<10 - 1}, "64 KiB/s"},
		{topology.RepairChange{Verb: topology.RepairThrottle, Limit: 64 << 10}, ""},
		{topology.RepairChange{Verb: topology.RepairThrottle, Limit: topology.MaxRepairBandwidth}, ""},
		{topology.RepairChange{Verb: topology.RepairThrottle, Limit: topology.MaxRepairBandwidth + 1}, "the maximum is"},
		{topology.RepairChange{Verb: topology.RepairThrottleTotal, Limit: 10}, "64 KiB/s"},
		{topology.RepairChange{Verb: topology.RepairAtOnce}, ""},
		{topology.RepairChange{Verb: topology.RepairAtOnce, Limit: 5}, "the minimum is 6"},
		{topology.RepairChange{Verb: topology.RepairAtOnce, Limit: 6}, ""},
		{topology.RepairChange{Verb: topology.RepairAtOnce, Limit: topology.MaxRepairAtOnce + 1}, "the maximum is"},
	} {
		err := tc.change.Check(6)
		if tc.says == "" && err != nil || tc.says != "" && (!errors.Is(err, txn.ErrInvalid) || !strings.Contains(err.Error(), tc.says)) {
			t.Errorf("%+v: %v, want %q", tc.change, err, tc.says)
		}
	}
}

// A change of a drive's state automatically records an event.
func TestDriveStateChangeRecordsAnEvent(t *testing.T) {
	b := newStockedBench(t)
	var id layout.DriveID
	for id = range b.Drives {
		break
	}
	b.must(&topology.SetDriveState{Request: testRequest(50), DriveState: topology.DriveState{Drive: id, State: topology.DriveOut, Reason: "away for 10m"}})
	events, _, err := topology.LastEvents(b.DB, 10)
	if err != nil || len(events) != 1 || events[0].Drive != id || events[0].Node != b.Drives[id].Node || events[0].Reason != "out: away for 10m" {
		t.Errorf("%+v, %v", events, err)
	}
}
