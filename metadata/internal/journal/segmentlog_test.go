package journal

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func segmentsConfig(fs vfs.FS, dir string) Config {
	cfg := testConfig(dir, codec.Owner{})
	cfg.FS, cfg.Segments, cfg.Fail = fs, true, func(error) {}
	return cfg
}

func mustOpen(t *testing.T, cfg Config) *Journal {
	t.Helper()
	mustSucceed(t, Format(cfg))
	j, err := Open(cfg)
	mustSucceed(t, err)
	mustSucceed(t, j.Votes.adopt(vote{term: 2}))
	return j
}

func appendEntry(j *Journal, size int) error {
	return j.Log.StoreLog(&raft.Log{Index: j.Log.Last() + 1, Term: 2, Data: bytes.Repeat([]byte{0xa5}, size)})
}

// extent returns the first index, last index and last checksum of the log. They identify its contents, because the
// checksums of the entries are chained.
func extent(j *Journal) [3]uint64 { return [3]uint64{j.Log.First(), j.Log.Last(), uint64(j.Log.sum)} }

// watched wraps fs so that the function before is called ahead of each write operation, and can make it fail.
func watched(fs vfs.FS, before func(errorfs.Op) error) vfs.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
			return nil
		}
		return before(op)
	}))
}

func segmentPaths(t *testing.T, dir string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, SegmentsName, "*"))
	mustSucceed(t, err)
	return paths
}

func TestSegmentsAreOverwrittenAndFreed(t *testing.T) {
	dir := t.TempDir()
	j := mustOpen(t, segmentsConfig(vfs.Default, dir))
	defer j.Close()
	for range 9 {
		mustSucceed(t, appendEntry(j, segmentSize/3))
	}
	mustSucceed(t, j.Log.DeleteRange(1, 7))
	paths := segmentPaths(t, dir)
	if len(paths) != 2 {
		t.Fatalf("segments %v remain, want those of entries 8 and 9", paths)
	}
	if info, err := os.Stat(paths[1]); err != nil || info.Size() != segmentSize {
		t.Errorf("the newest segment was not filled in advance: %v, %v", info, err)
	}
	if _, err := Open(j.Log.cfg); !errors.Is(err, ErrInUse) {
		t.Errorf("second Open = %v, want ErrInUse", err)
	}
}

// After a power loss at any step of a change, the log is in its state from either before or after that change. If
// the change had returned, it must have survived.
func TestSegmentsSurvivePowerLoss(t *testing.T) {
	rng, mem := testrand.New(t), vfs.NewCrashableMem()
	for range 10 {
		var crashes []*vfs.MemFS
		j := mustOpen(t, segmentsConfig(watched(mem, func(errorfs.Op) error {
			crashes = append(crashes, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng}))
			return nil
		}), "/mirror"))
		for range 3 {
			crashes = nil
			before, first, last := extent(j), j.Log.First(), j.Log.Last()
			switch some := first + rng.Uint64N(last-first+1); rng.IntN(7) {
			case 0:
				mustSucceed(t, j.Log.DeleteRange(first, some))
			case 1:
				mustSucceed(t, j.Log.DeleteRange(some, last))
			default:
				mustSucceed(t, appendEntry(j, 2+rng.IntN(segmentSize>>rng.IntN(6))))
			}
			crashes = append(crashes, mem.CrashClone(vfs.CrashCloneCfg{}))
			for i, fs := range crashes {
				got := extent(mustOpen(t, segmentsConfig(fs, "/mirror")))
				if acknowledged := i == len(crashes)-1; got != extent(j) && (acknowledged || got != before) {
					t.Fatalf("crash %d of %d left %v of a change from %v to %v", i+1, len(crashes), got, before, extent(j))
				}
			}
		}
		mem = crashes[rng.IntN(len(crashes))]
	}
}

// failingSync is a file whose syncs fail.
type failingSync struct{ vfs.File }

func (failingSync) SyncData() error { return syscall.EIO }

func TestOpenMakesARecordDurableWhoseSyncFailed(t *testing.T) {
	mem := vfs.NewCrashableMem()
	j := mustOpen(t, segmentsConfig(mem, "/mirror"))
	mustSucceed(t, appendEntry(j, 10))
	tail := &j.log.(*segmentLog).tail
	tail.file = failingSync{tail.file}
	if err := appendEntry(j, 10); !errors.Is(err, errInDoubt) {
		t.Fatalf("append = %v, want errInDoubt", err)
	}
	want := extent(mustOpen(t, j.Log.cfg))
	if got := extent(mustOpen(t, segmentsConfig(mem.CrashClone(vfs.CrashCloneCfg{}), "/mirror"))); got != want {
		t.Errorf("the log showed %v, but a power loss left %v", want, got)
	}
}

func TestDamagedSegmentsAreDetectedAndSalvaged(t *testing.T) {
	const entries, size = 3, 10
	cfg := segmentsConfig(vfs.Default, t.TempDir())
	j := mustOpen(t, cfg)
	for range entries {
		mustSucceed(t, appendEntry(j, size))
	}
	path := segmentPaths(t, cfg.Dir)[0]
	intact, err := os.ReadFile(path)
	mustSucceed(t, err, j.Close())
	check := func(content []byte, salvaged int) {
		t.Helper()
		mustSucceed(t, os.WriteFile(path, content, 0o600))
		if _, err := Open(cfg); !errors.Is(err, disk.ErrDamaged) {
			t.Fatalf("Open = %v, want ErrDamaged", err)
		}
		r, err := Salvage(cfg.FS, cfg.Dir)
		mustSucceed(t, err)
		if len(r.entries) != salvaged || r.Last != entries {
			t.Fatalf("salvaged %d of %d entries, want %d of %d", len(r.entries), r.Last, salvaged, entries)
		}
	}
	for i := range entries {
		check(intact[:i*blockSize+recordHeaderSize], i)
		for offset := i; offset < recordHeaderSize+entryHeaderSize+size; offset += entries {
			b := slices.Clone(intact[:entries*blockSize])
			b[i*blockSize+offset] ^= 0x10
			check(b, entries-1)
		}
	}
}

// If the first block of a record is lost, the client data in its later blocks is scanned for records. Data that is
// formatted like a record must not be accepted, because it lacks the segment's random salt.
func TestATornRecordCannotSmuggleAnother(t *testing.T) {
	cfg := segmentsConfig(vfs.NewMem(), "/mirror")
	j := mustOpen(t, cfg)
	mustSucceed(t, appendEntry(j, 10))
	_, err := j.log.(*segmentLog).tail.file.WriteAt(record{}.encode(0), 2*blockSize)
	mustSucceed(t, err)
	if got := extent(mustOpen(t, cfg)); got != extent(j) {
		t.Errorf("the log is %v, want %v", got, extent(j))
	}
}

// One power loss keeps only the first block of a record, and a second keeps only the last block of a similar
// record. The two blocks must not combine into a valid record.
func TestTwoTornRecordsDoNotMakeAWholeOne(t *testing.T) {
	cfg := segmentsConfig(vfs.NewMem(), "/mirror")
	j := mustOpen(t, cfg)
	mustSucceed(t, appendEntry(j, 10))
	want := extent(j)
	// tear appends a record of two blocks, and then reverts the given block to its previous contents.
	tear := func(size, block int) {
		log := j.log.(*segmentLog)
		old := log.tail.segment
		before, err := old.read(log.fs, log.dir)
		mustSucceed(t, err, log.StoreLog(&raft.Log{Index: 2, Term: 2, Extensions: make([]byte, envelopeSize), Data: bytes.Repeat([]byte{1}, size)}))
		if log.tail.segment != old {
			clear(before)
		}
		at := log.tail.offset - (2-block)*blockSize
		_, err = log.tail.file.WriteAt(before[at:at+blockSize], int64(at))
		mustSucceed(t, err)
		j = mustOpen(t, cfg)
	}
	tear(5000, 1)
	tear(6000, 0)
	if got := extent(j); got != want {
		t.Errorf("the log is %v, want %v", got, want)
	}
}

// Whichever step of a conversion fails, no entry is lost, and the next attempt completes it.
func TestAnInterruptedConversionLosesNothing(t *testing.T) {
	for step, done := 1, false; !done; step++ {
		left := -1
		cfg := segmentsConfig(watched(vfs.Default, func(errorfs.Op) error {
			if left--; left == 0 {
				return syscall.EIO
			}
			return nil
		}), t.TempDir())
		cfg.Segments = false
		j := mustOpen(t, cfg)
		mustSucceed(t, appendEntry(j, 10), appendEntry(j, 5000), appendEntry(j, 10), j.Log.DeleteRange(1, 1))
		left = step
		done = j.ConvertToSegments(t.Context()) == nil && left > 0
		left = -1
		if err := appendEntry(j, 10); done {
			mustSucceed(t, err)
		}
		want := extent(j)
		mustSucceed(t, j.Close())
		j = mustOpen(t, cfg)
		mustSucceed(t, j.ConvertToSegments(t.Context()), j.Close())
		names, err := cfg.FS.List(cfg.Dir)
		slices.Sort(names)
		if err != nil || extent(j) != want || !slices.Equal(names, []string{SegmentsName, VoteName, WitnessName}) {
			t.Fatalf("step %d: log %v, want %v; files %v, %v", step, extent(j), want, names, err)
		}
	}
}

func sampleRecord() []byte {
	l := &raft.Log{Index: 5, Term: 2, Data: []byte("data")}
	seal(l, 9)
	return bytes.TrimRight(record{3, 5, []*raft.Log{l}}.encode(7), "\x00")
}

func TestRecordFormatIsStable(t *testing.T) {
	const want = "5053524da2bfb46d3e00000003000000000000000500000000000000040000000500000000000000020000000000000000010900000098707e1964617461"
	if got := hex.EncodeToString(sampleRecord()); got != want {
		t.Errorf("record = %s, want %s", got, want)
	}
}

func FuzzRecord(f *testing.F) {
	f.Add(sampleRecord())
	f.Fuzz(func(t *testing.T, b []byte) {
		if b = slices.Clone(b); len(b) >= 8 {
			binary.LittleEndian.PutUint32(b[4:], crc32.Checksum(b[8:], codec.Castagnoli))
		}
		if r, ok := decodeRecord(b, 0); ok && !bytes.HasPrefix(r.encode(0), b[:binary.LittleEndian.Uint32(b[8:])]) {
			t.Errorf("record %x encodes differently", b)
		}
	})
}
