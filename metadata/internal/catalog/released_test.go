package catalog

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// While a cluster has members that run an earlier release, both releases must produce the same results and
// identical rows. Anything that the earlier release cannot read, or would apply or store differently, must wait
// for a higher cluster version.
func TestReleaseDecidesTheSame(t *testing.T) {
	released.Beside(t, func(t *testing.T, old *released.Reader) {
		r, rounds := testrand.New(t), 8
		if txn.Version(old.Version) < txn.Version6 {
			rounds = 3
		}
		for round := range rounds {
			live := compareWithRelease
			if txn.Version(old.Version) >= txn.Version7 && round%2 == 1 {
				live = compareVersionsWithRelease
			}
			t.Run(fmt.Sprint("round ", round), func(t *testing.T) { live(t, r, old) })
		}
	})
}

// pairedBench is a bench (a state machine without Raft) whose log entries are also applied by an earlier release.
type pairedBench struct {
	*bench
	old *released.Reader
}

func (b *pairedBench) apply(commands ...txn.Command) []txn.Result {
	b.t.Helper()
	p := txn.CommandBatch{Time: b.now}
	for _, cmd := range commands {
		enc, err := EncodeCommand(cmd)
		if err != nil {
			b.t.Fatal(err)
		}
		p.Commands = append(p.Commands, enc.Command)
	}
	got := b.applyBytes(txn.EncodeBatch(p))
	want, err := b.old.Ask("pack", txn.EncodeBatch(p))
	if err != nil {
		b.t.Fatalf("%s: %v", names(commands), err)
	}
	for i, cmd := range commands {
		var was txn.Result
		c := &codec.Coder{Buf: want, Decoding: true}
		if i == 0 {
			c.Count(0, txn.MaxBatchCommands)
		}
		if was.Encode(c); c.Err != nil {
			b.t.Fatal(c.Err)
		}
		if want = c.Buf; got[i].Code != was.Code || !bytes.Equal(got[i].Payload, was.Payload) {
			b.t.Fatalf("%T %+v = %v %x, and %v %x in the release", cmd, cmd, got[i].Err(), got[i].Payload, was.Err(), was.Payload)
		}
	}
	b.compareRows("after " + names(commands))
	return got
}

func (b *pairedBench) compareRows(when string) {
	b.t.Helper()
	is := b.hash()
	if was, err := b.old.Ask("hash", nil); err != nil || !bytes.Equal(is[:], was) {
		b.t.Fatalf("%s the release has other rows: %v\n%s", when, err, b.otherRows())
	}
}

// otherRows lists the rows that differ between the two releases.
func (b *pairedBench) otherRows() string {
	all, err := b.old.Ask("backup", nil)
	if err != nil {
		return err.Error()
	}
	was := map[string]string{}
	if err := verify.ReadBackupRows(bytes.NewReader(all[verify.BackupHeaderSize:]), func(k, v []byte) error { was[string(k)] = string(v); return nil }); err != nil {
		return err.Error()
	}
	var out bytes.Buffer
	if err := txn.Scan(b.DB, nil, func(k, v []byte) error {
		if old, ok := was[string(k)]; !ok || old != string(v) {
			fmt.Fprintf(&out, "row %q\n is %x\nwas %x\n", k, v, old)
		}
		delete(was, string(k))
		return nil
	}); err != nil {
		return err.Error()
	}
	for k := range was {
		fmt.Fprintf(&out, "row %q is gone\n", k)
	}
	return out.String()
}

func names(commands []txn.Command) (all string) {
	for _, cmd := range commands {
		all += fmt.Sprintf("%T ", cmd)
	}
	return all
}

// compareWithRelease runs one registry on both releases. It applies the commands of the model test's generator and
// some other kinds, frees garbage, lets a day pass, and has each release load the other's backups.
func compareWithRelease(t *testing.T, r *rand.Rand, old *released.Reader) {
	b, g := &pairedBench{newSpareBench(t), old}, &generator{Rand: r, version: txn.Version(old.Version)}
	if g.version > txn.Version1 {
		b.must(&RaiseVersion{To: g.version})
	}
	if _, err := old.Ask("load", backupOf(t, b.bench)); err != nil {
		t.Fatal(err)
	}
	m := newModel(b.bench)
	for step := range 300 {
		b.now += layout.RegistryTime(r.IntN(3))
		if r.IntN(100) == 0 {
			b.now += txn.AttemptLifetime
		}
		g.now, g.groups, g.driveStates, g.class = b.now, slices.Clone(b.Groups), maps.Clone(b.DriveStates), b.Class(layout.StandardClass).Version
		g.sample(t, b.bench, m)
		var commands []txn.Command
		for range 1 + r.IntN(20) {
			commands = append(commands, g.command())
		}
		if entries := b.queue(); len(entries) > 0 && r.IntN(3) == 0 {
			commands = append([]txn.Command{b.freeSome(r, entries)}, commands...)
		}
		if r.IntN(5) == 0 {
			commands = append(commands, g.rare(uint64(step)))
		}
		b.apply(commands...)
		if step%100 == 99 {
			b.exchange()
		}
	}
}

// compareVersionsWithRelease adds the commands for versions, locks, quotas, restores and feeds, and the clock and
// origin of each command. The generator derives those from the model, so the commands are applied to the model
// too.
func compareVersionsWithRelease(t *testing.T, r *rand.Rand, old *released.Reader) {
	b := &pairedBench{newSpareBench(t), old}
	g := &generator{Rand: r, version: txn.Version(old.Version), versionGenerator: newVersionGenerator(r)}
	b.must(&RaiseVersion{To: g.version})
	if _, err := old.Ask("load", backupOf(t, b.bench)); err != nil {
		t.Fatal(err)
	}
	m := newModel(b.bench)
	m.version, m.reached = g.version, map[string]int{}
	feeds, answers := newFeedModel(m, r), map[txn.Command]txn.Result{}
	feeds.listen(b.bench)
	for step := range 300 {
		b.now = layout.RegistryTime(step + 3)
		g.sample(t, b.bench, m)
		g.now, g.groups, g.driveStates, g.class = b.now, slices.Clone(b.Groups), maps.Clone(b.DriveStates), b.Class(layout.StandardClass).Version
		m.slots.now = b.now
		g.sampleVersions(t, b.bench, m)
		var commands []txn.Command
		for range 1 + r.IntN(20) {
			commands = append(commands, g.command())
		}
		commands = feeds.mix(t, b.bench, g, commands)
		clocks, wrapped := make([]time.Time, len(commands)), make([]txn.Command, len(commands))
		for i, cmd := range commands {
			clocks[i] = g.clock()
			wrapped[i] = feeds.envelope(cmd, clocks[i])
		}
		for i, got := range b.apply(wrapped...) {
			m.now = clocks[i]
			if err := feeds.follow(commands[i], got, answers); err != nil {
				t.Fatalf("step %d: %T %+v: %v", step, commands[i], commands[i], err)
			}
		}
		feeds.compare(t, b.bench)
		if step%100 == 99 {
			b.exchange()
		}
	}
}

// rare returns a random command of a kind that the model does not implement.
func (g *generator) rare(step uint64) txn.Command {
	request := testRequest(1<<50 + step)
	switch g.IntN(4) {
	case 0:
		return &topology.StartNodeCommand{StartNode: topology.StartNode{Request: request, Node: testNodeID(byte(20 + g.IntN(3))), Name: "rare", Zone: "z", Stores: []topology.Drive{{ID: layout.DriveID{2, byte(g.IntN(3))}}}}}
	case 1:
		_, groups := testTopology(1)
		groups.Request = request
		return groups
	case 2:
		return &topology.SetDesiredRoles{Request: request, Version: g.Uint64N(5), DesiredRoles: []topology.MemberRole{{Node: testNodeID(byte(20 + g.IntN(3))), DesiredRole: topology.DesiredRole(g.IntN(int(topology.DesiredGone) + 1))}}}
	default:
		return &TakeDigest{}
	}
}

// exchange makes each release continue from a backup that the other has written.
func (b *pairedBench) exchange() {
	b.t.Helper()
	mine := backupOf(b.t, b.bench)
	theirs, err := b.old.Ask("backup", nil)
	if err != nil {
		b.t.Fatal(err)
	}
	if _, err := b.old.Ask("load", mine); err != nil {
		b.t.Fatal(err)
	}
	b.compareRows("with a backup of this release")
	if !bytes.Equal(mine[verify.BackupHeaderSize:], theirs[verify.BackupHeaderSize:]) {
		b.t.Fatal("the release writes other backups")
	}
}

// An earlier release must be able to decode every command of its cluster version.
func TestReleaseReadsCommands(t *testing.T) { released.Beside(t, repeatCommands) }

func repeatCommands(t *testing.T, old *released.Reader) {
	for _, cmd := range samples() {
		enc, err := EncodeCommand(cmd)
		if err != nil {
			t.Fatal(err)
		}
		if enc.Needs <= txn.Version(old.Version) {
			old.Repeats("command", enc.Command)
		}
	}
}
