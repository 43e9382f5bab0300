package metadata

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

const (
	loadRate    = 20  // commands per millisecond of registry time
	loadUploads = 128 // multipart uploads that receive parts at the same time
	loadParts   = 100 // parts of each upload
)

// BenchmarkApplyLog measures how fast a node applies committed entries to its rows on disk, with the default cache.
// The CPU time includes flushes and compactions. It starts with an empty registry, or with a copy of the one that
// TestManyObjects has left in -objects-dir. Use -benchtime=200000x or more, so that the rows outgrow the memtables.
func BenchmarkApplyLog(b *testing.B) {
	for _, kind := range []struct {
		name     string
		commands func(*applyLoad, int) []txn.Command
	}{{"part", (*applyLoad).part}, {"put", (*applyLoad).put}, {"overwrite", (*applyLoad).overwrite}} {
		for _, size := range []int{4, 64} {
			b.Run(fmt.Sprintf("%s/batch=%d", kind.name, size), func(b *testing.B) {
				l := newApplyLoad(b)
				var logs []*raft.Log
				for first := 0; first < b.N; first += size {
					var commands []txn.Command
					for i := first; i < min(first+size, b.N); i++ {
						commands = append(commands, kind.commands(l, i)...)
					}
					logs = append(logs, l.entry(b, first+size, commands))
				}
				b.ReportAllocs()
				b.ResetTimer()
				before := cpuTime()
				for one := range slices.Chunk(logs, 1) {
					for _, r := range l.fsm.ApplyBatch(one)[0].([]txn.Result) {
						if err := r.Err(); err != nil {
							b.Fatal(err)
						}
					}
				}
				b.StopTimer()
				b.ReportMetric(float64((cpuTime()-before).Microseconds())/float64(b.N), "cpu-us/op")
			})
		}
	}
}

// applyLoad is a state machine, and a repeatable source of commands for it.
type applyLoad struct {
	fsm     *fsm
	groups  []layout.Group
	objects int                 // in the registry at the start
	began   layout.RegistryTime // the time of the first command
	index   uint64              // of the last entry
}

func newApplyLoad(b *testing.B) *applyLoad {
	fail := func(err error) { b.Error(err) }
	rows := Config{Dir: b.TempDir()}.withDefaults().rows(vfs.Default, fail)
	filled := openFiller(b, cmp.Or(*fillDir, b.TempDir()))
	if err := errors.Join(filled.db.Flush(), filled.db.Checkpoint(filepath.Join(rows.Dir, "state-00000001")), filled.db.Close()); err != nil {
		b.Fatal(err)
	}
	state, err := snapshot.OpenState(rows)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := state.Close(); err != nil {
			b.Error(err)
		}
	})
	f, err := openFSM(b.Context(), state, scaleCluster, fail)
	if err != nil {
		b.Fatal(err)
	}
	at := f.machine.Position()
	began := at.Time + fillClock(2*txn.MaxBatchCommands) // after the dates of the objects in the last entry
	return &applyLoad{fsm: f, groups: f.machine.Topology(scaleCluster).Groups, objects: filled.objects, began: began, index: at.Index}
}

func (l *applyLoad) clock(i int) layout.RegistryTime {
	return l.began + layout.RegistryTime(i/loadRate)
}

// object returns the i-th new object. Its key sorts next to that of a random existing object.
func (l *applyLoad) object(i int) PutObject {
	p := fillPut(l.objects+i, l.clock(i), l.groups)
	p.Key = fmt.Sprintf("%s.%d", fillKey(int(scatter(i)%uint64(cmp.Or(l.objects, objectsPerDay)))), i)
	p.ID = layout.NewUploadIDAt(fillDate(l.clock(i)))
	binary.BigEndian.PutUint64(p.ID[6:], scatter(i)) // in place of the random bytes
	clear(p.ID[14:])
	return p
}

func (l *applyLoad) put(i int) []txn.Command {
	return []txn.Command{&objects.PutObjectCommand{PutObject: l.object(i)}}
}

// overwrite returns the PUT of a key that exists. In an empty registry, the keys repeat after 10,000 objects.
func (l *applyLoad) overwrite(i int) []txn.Command {
	p := l.object(i)
	p.Key = fillKey(int(scatter(i) % uint64(cmp.Or(l.objects, 10_000))))
	return []txn.Command{&objects.PutObjectCommand{PutObject: p}}
}

// part returns the commit of the i-th part, after the command that opens its upload if it is the first part.
func (l *applyLoad) part(i int) (commands []txn.Command) {
	number := i / loadUploads % loadParts
	o := l.object(i - number*loadUploads)
	ref := UploadRef{Bucket: o.Bucket, Key: o.Key, ID: o.ID}
	if number == 0 {
		commands = append(commands, &objects.CreateUpload{Upload: Upload{UploadRef: ref, Created: o.Part.Modified, Headers: o.Headers}})
	}
	p := fillPut(l.objects+i, l.clock(i), l.groups).Part
	p.Number = layout.PartNumber(number + 1)
	return append(commands, &objects.CommitPart{Upload: ref.ID, Key: objects.DigestKey(ref.Bucket, ref.Key), Part: p})
}

// entry returns the next log entry, at the time of the i-th command. It wraps the commands like those of S3 requests.
func (l *applyLoad) entry(b *testing.B, i int, commands []txn.Command) *raft.Log {
	ctx := txn.WithOrigin(b.Context(), txn.Origin{User: "me", Address: "192.0.2.1", RequestID: "0123456789ABCDEF", UserAgent: "aws-cli/2"})
	batch := txn.CommandBatch{Time: l.clock(i)}
	for _, cmd := range commands {
		x := txn.Envelope(ctx, cmd, fillDate(batch.Time))
		x.Pinned = true
		x.Buckets = []txn.BucketIdentity{{Name: fillBucket, Owner: "me", Created: x.Now}}
		p, err := catalog.EncodeCommand(x)
		if err != nil {
			b.Fatal(err)
		}
		batch.Commands = append(batch.Commands, p.Command)
	}
	l.index++
	return &raft.Log{Index: l.index, Term: 1, Type: raft.LogCommand, Data: txn.EncodeBatch(batch)}
}
