package catalog

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// recount is an independent implementation of the index, following docs/design/formats.md. It shares no code with
// objects.Derive. The audit uses Derive, so it cannot find bugs in that function.
type recount struct {
	rows     map[string]string
	counters map[string][4]int64
}

func (r *recount) count(key string, bytes, chunk, overhead int64) {
	n := r.counters[key]
	r.counters[key] = [4]int64{n[0] + 1, n[1] + bytes, n[2] + chunk, n[3] + overhead}
}

func varints(numbers ...int64) string {
	var b []byte
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return string(b)
}

func bigEndian(n uint32) string { return string(binary.BigEndian.AppendUint32(nil, n)) }

func (r *recount) part(key string, size int64, l layout.Layout, groups []layout.Group) {
	if l.Size == 0 {
		r.count("Y\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00", 0, 0, 0)
		return
	}
	group, full, small := bigEndian(uint32(l.Group)), groups[l.Group].Scheme, byte(0)
	if l.Size <= 64<<10 {
		full.Data, small = 1, 1
	}
	pending := func(slot byte) { r.rows["y"+group+string([]byte{slot})+key[1:]] = "" }
	if l.Scheme.Data < full.Data || l.Scheme.Parity < full.Parity {
		pending(l.Slots[0])
	}
	var slots []byte
	var durable uint32
	for slot := range 256 {
		chunk := slices.Index(l.Slots, byte(slot))
		if chunk < 0 {
			continue
		}
		if l.Durable>>chunk&1 == 1 {
			durable += 1 << len(slots)
		} else {
			pending(byte(slot))
		}
		slots = append(slots, byte(slot))
	}
	r.count("Y"+group+string([]byte{l.Scheme.Data, l.Scheme.Parity, small})+bigEndian(durable)+string(slots), l.Size, l.Scheme.ChunkSize(l.Size), l.Size-size)
}

func (r *recount) row(key string, value []byte, groups []layout.Group) (err error) {
	switch key[0] {
	case 'g':
		var g objects.Garbage
		err = codec.Decode(value, g.Code)
		if r.count("Y", 0, 0, 0); g.Part == nil {
			r.rows["j"+string(g.Upload[:])+key] = ""
		}
	case 'o', 'v':
		v := objects.VersionRow{Current: key[0] == 'o'}
		if err = codec.Decode(value, v.Code); !v.DeleteMarker {
			r.rows["j"+string(v.ID[:])+key] = varints(int64(v.Parts), v.Size)
		}
	case 'p':
		var p objects.Part
		err = codec.Decode(value, p.Code)
		r.part(key, p.Size, p.Layout, groups)
	}
	return err
}

// indexDifferences compares the stored index with a recount of the rows up to its cursor.
func (b *bench) indexDifferences() (differences []string) {
	b.t.Helper()
	state, err := objects.ReadIndexState(b.DB)
	if err != nil {
		b.t.Fatal(err)
	}
	want, got := recount{map[string]string{}, map[string][4]int64{}}, map[string]string{}
	err = txn.Scan(b.DB, nil, func(key, value []byte) error {
		if key[0] == 'j' || key[0] == 'y' || key[0] == 'Y' {
			got[string(key)] = string(value)
		}
		if !state.Complete && string(key) > string(state.Cursor) {
			return nil
		}
		return want.row(string(key), value, b.Groups)
	})
	if err != nil {
		b.t.Fatal(err)
	}
	for key, n := range want.counters {
		want.rows[key] = varints(n[:]...)
	}
	for key, value := range want.rows {
		if stored, found := got[key]; !found || stored != value {
			differences = append(differences, fmt.Sprintf("%q is %x (exists: %t), want %x", key, stored, found, value))
		}
		delete(got, key)
	}
	for key := range got {
		differences = append(differences, fmt.Sprintf("%q should not exist", key))
	}
	return differences
}

func (b *bench) checkIndex() {
	b.t.Helper()
	if d := b.indexDifferences(); len(d) > 0 {
		b.t.Fatalf("with cursor %q, %d index rows differ from a recount, such as %s", b.IndexState.Cursor, len(d), slices.Min(d))
	}
}

// indexDisturber adds commands that build the index to the batches of the model test. They must not change the
// result of any other command. It makes the steps short, so that the index cursor stops at every kind of row.
type indexDisturber struct {
	*rand.Rand
	stepRows int
	sent     []txn.Command
}

func newIndexDisturber(r *rand.Rand) *indexDisturber {
	return &indexDisturber{Rand: r, stepRows: 20 + r.IntN(100)}
}

// shorten reduces the number of rows that the benches index in one step.
func (d *indexDisturber) shorten(benches ...*bench) {
	for _, b := range benches {
		b.IndexStepRows = d.stepRows
	}
}

// mix inserts index steps, their duplicates, and an occasional reindex.
func (d *indexDisturber) mix(b *bench, commands []txn.Command) []txn.Command {
	if b.Meta.Version() < txn.Version7 {
		return commands
	}
	for range d.IntN(4) {
		var cmd txn.Command = &maintenance.BuildIndex{From: b.IndexState.Cursor}
		switch n := d.IntN(100); {
		case n < 3 && (b.IndexState.Complete || d.IntN(10) == 0):
			cmd = &maintenance.ClearIndex{Request: testRequest(1<<60 + uint64(len(d.sent)))}
		case n < 25 && len(d.sent) > 0:
			cmd = d.sent[d.IntN(len(d.sent))]
		}
		d.sent = append(d.sent, cmd)
		commands = slices.Insert(commands, d.IntN(len(commands)+1), cmd)
	}
	return commands
}

// compareIndex checks the index, and notes where its cursor is.
func (m *model) compareIndex(t *testing.T, b *bench) {
	t.Helper()
	b.checkIndex()
	switch s := b.IndexState; {
	case s.Complete:
		m.reached["the index is complete"]++
	case len(s.Cursor) > 0:
		m.reached["the index ends at a row "+string(s.Cursor[:1])]++
	}
}
