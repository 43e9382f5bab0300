package journal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// opened is an open journal, together with the first error that it reported to Config.Fail.
type opened struct {
	*Journal
	mu     sync.Mutex
	failed error
}

// errNoEntry is the error with which the Accept function of testConfig rejects a command of exactly one byte.
var errNoEntry = errors.New("no entry")

func testConfig(dir string, owner codec.Owner) Config {
	return Config{
		Dir: dir, Owner: owner, FS: vfs.Default, OpenLog: OpenFile, Covered: func() uint64 { return 0 },
		Accept: func(l *raft.Log) error {
			if l.Type == raft.LogCommand && len(l.Data) == 1 {
				return errNoEntry
			}
			return nil
		},
	}
}

func openDir(dir string, owner codec.Owner) (o *opened, err error) {
	o = &opened{}
	cfg := testConfig(dir, owner)
	cfg.Fail = func(err error) {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.failed == nil {
			o.failed = err
		}
	}
	o.Journal, err = Open(cfg)
	return o, err
}

func (o *opened) failure() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.failed
}

// newDir creates an empty journal, and returns its directory and owner.
func newDir(t testing.TB) (string, codec.Owner) {
	t.Helper()
	owner := codec.Owner{Cluster: layout.ClusterID{7}, Server: codec.Server{Node: layout.NodeID{1}, Generation: 1}}
	dir := filepath.Join(t.TempDir(), "registry")
	if err := Format(testConfig(dir, owner)); err != nil {
		t.Fatal(err)
	}
	return dir, owner
}

// fillDir writes a log as Raft would. It appends entries of various types and sizes, sometimes truncates a suffix
// as a new leader would, and finally removes a prefix as after a snapshot. It returns the entries that remain.
func fillDir(t testing.TB, rnd *rand.Rand, dir string, owner codec.Owner) []raft.Log {
	t.Helper()
	o, err := openDir(dir, owner)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := errors.Join(o.failure(), o.Close()); err != nil {
			t.Fatal(err)
		}
	}()
	var want []raft.Log
	term := uint64(1)
	store := func(n int) {
		var batch []*raft.Log
		for range n {
			l := raft.Log{Index: uint64(len(want) + 1), Term: term, Type: raft.LogCommand, AppendedAt: time.Unix(5, 0)}
			switch size := rnd.IntN(400); {
			case len(want)%7 == 0:
				l.Type = raft.LogNoop
			case len(want)%11 == 0:
				l.Type, l.Data = raft.LogConfiguration, bytes.Repeat([]byte{byte(size)}, size)
			case size == 0:
				l.Data = make([]byte, 20000)
			default:
				l.Data = bytes.Repeat([]byte{byte(size)}, 10+size)
			}
			want = append(want, l)
			batch = append(batch, &l)
		}
		if err := o.Log.StoreLogs(batch); err != nil {
			t.Fatal(err)
		}
	}
	elect := func() {
		term++
		err := errors.Join(o.Votes.SetUint64([]byte(keyTerm), term), o.Votes.SetUint64([]byte(keyVotedTerm), term),
			o.Votes.Set([]byte(keyCandidate), []byte(owner.Server.String())))
		if err != nil {
			t.Fatal(err)
		}
	}
	elect()
	for range 40 {
		store(1 + rnd.IntN(12))
		if rnd.IntN(10) == 0 {
			elect()
			keep := max(1, len(want)-5)
			if err := o.Log.DeleteRange(uint64(keep+1), uint64(len(want))); err != nil {
				t.Fatal(err)
			}
			want = want[:keep]
		}
	}
	if err := o.Log.DeleteRange(1, 50); err != nil {
		t.Fatal(err)
	}
	return want[50:]
}

// compare reads the whole log, and returns an error if it differs from want.
func (o *opened) compare(want []raft.Log) error {
	first, _ := o.Log.FirstIndex()
	last, _ := o.Log.LastIndex()
	if first != want[0].Index || last != want[len(want)-1].Index {
		return fmt.Errorf("log from %d to %d", first, last)
	}
	for _, w := range want {
		var l raft.Log
		if err := o.Log.GetLog(w.Index, &l); err != nil {
			return err
		}
		if o.failure() != nil {
			// The journal has reported damage. Any wrong entry that it returns now must have an invalid envelope,
			// so that other servers reject it.
			if _, err := unseal(&l); err == nil && !sameEntry(l, w) {
				return fmt.Errorf("entry %d goes out as %v", w.Index, l)
			}
			continue
		}
		if !sameEntry(l, w) {
			return fmt.Errorf("entry %d is %v", w.Index, l)
		}
	}
	return nil
}

func sameEntry(a, b raft.Log) bool {
	return a.Index == b.Index && a.Term == b.Term && a.Type == b.Type && bytes.Equal(a.Data, b.Data)
}

// use appends an entry, stores a vote and truncates both ends of the log, as Raft would. Unless the journal
// reports a failure, use then checks the remaining entries.
func (o *opened) use(want []raft.Log) error {
	last := want[len(want)-1]
	next := &raft.Log{Index: last.Index + 1, Term: last.Term, Type: raft.LogNoop}
	err := errors.Join(
		o.Log.StoreLogs([]*raft.Log{next}),
		o.Votes.SetUint64([]byte(keyVotedTerm), last.Term),
		o.Log.DeleteRange(next.Index, next.Index),
		o.Log.DeleteRange(want[0].Index, want[0].Index+9),
	)
	if o.failure() != nil {
		return nil
	}
	return errors.Join(err, o.compare(want[10:]))
}

// memoryDir returns a temporary directory in /dev/shm, where syncs are fast. It falls back to t.TempDir.
func memoryDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "metadata-test-") //nolint:usetesting // t.TempDir is on a disk
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func copyDir(t testing.TB, from, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

func flipBit(t testing.TB, path string, at int64, bit uint) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1 << bit
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
}

// liveOffsets returns the offsets of all bytes in the meta pages and the reachable pages of the bbolt file at
// path.
func liveOffsets(t testing.TB, path string) (at []int64) {
	t.Helper()
	file, f, err := openBoltFile(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	m, err := file.meta()
	if err != nil {
		t.Fatal(err)
	}
	c := &boltCheck{boltFile: file, meta: m}
	if err := c.tree(m.root, bounds{}, true, 0); err != nil {
		t.Fatal(err)
	}
	for n := range m.used {
		if n < 2 || c.seen[n/64]&(1<<(n%64)) != 0 {
			for i := range int64(logPageSize) {
				at = append(at, int64(n)*logPageSize+i)
			}
		}
	}
	return at
}

// The test flips a random bit in the log, vote or witness file, while the journal is closed or open. Either
// everything must still read back as it was written, or the journal must report damage before it returns a wrong
// entry. It must never panic.
func TestAFlippedBitIsFoundOrHarmless(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	rnd := testrand.New(t)
	dir, owner := newDir(t)
	want := fillDir(t, rnd, dir, owner)
	trial := filepath.Join(memoryDir(t), "trial")
	log := filepath.Join(dir, LogName)
	info, err := os.Stat(log)
	if err != nil {
		t.Fatal(err)
	}
	live := liveOffsets(t, log)
	anywhere := func() int64 { return rnd.Int64N(info.Size()) }
	inUse := func() int64 { return live[rnd.IntN(len(live))] }
	inSector := func() int64 { return rnd.Int64N(disk.SectorSize) }
	for _, tc := range []struct {
		name, file string
		flips      int
		place      func() int64
		open       bool // flip the bit while the journal is open
	}{
		{"anywhere in the log", LogName, 200, anywhere, false},
		{"in pages of the log in use", LogName, 150, inUse, false},
		{"in pages of an open log in use", LogName, 80, inUse, true},
		{"vote", VoteName, 40, inSector, false},
		{"witness", WitnessName, 40, inSector, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			atOpen, later, harmless := 0, 0, 0
			for range tc.flips {
				copyDir(t, dir, trial)
				at, bit := tc.place(), uint(rnd.IntN(8))
				where := fmt.Sprintf("bit %d of byte %d of %s", bit, at, tc.file)
				if !tc.open {
					flipBit(t, filepath.Join(trial, tc.file), at, bit)
				}
				o, err := openDir(trial, owner)
				if errors.Is(err, disk.ErrDamaged) {
					atOpen++
					continue
				}
				if err != nil {
					t.Fatalf("%s: open = %v, want ErrDamaged", where, err)
				}
				if tc.open {
					flipBit(t, filepath.Join(trial, tc.file), at, bit)
				}
				err = o.compare(want)
				if err == nil {
					err = o.use(want)
				}
				if err != nil {
					t.Fatalf("%s was not found: %v", where, err)
				}
				if err := o.Close(); err != nil && o.failure() == nil {
					t.Fatalf("%s: close = %v", where, err)
				}
				switch failed := o.failure(); {
				case failed == nil:
					harmless++
				case errors.Is(failed, disk.ErrDamaged):
					later++
				default:
					t.Fatalf("%s: %v, want ErrDamaged", where, failed)
				}
			}
			t.Logf("%d flips found at open, %d found later, %d harmless", atOpen, later, harmless)
			if atOpen+later == 0 {
				t.Error("no flip had an effect")
			}
		})
	}
}

// A journal that has lost acknowledged writes must be reported as damaged, even if its files are consistent in
// themselves. The cases are a damaged newest meta page, from which bbolt would silently fall back to the older
// meta page, an old copy of a file, and missing or truncated files.
func TestALostTailIsFound(t *testing.T) {
	rnd := testrand.New(t)
	dir, owner := newDir(t)
	want := fillDir(t, rnd, dir, owner)
	old := filepath.Join(t.TempDir(), "old")
	copyDir(t, dir, old)
	o, err := openDir(dir, owner)
	if err != nil {
		t.Fatal(err)
	}
	last := want[len(want)-1]
	more := &raft.Log{Index: last.Index + 1, Term: last.Term, Type: raft.LogNoop}
	if err := errors.Join(o.Log.StoreLog(more), o.Votes.SetUint64([]byte(keyTerm), o.Votes.Term()+1), o.Close()); err != nil {
		t.Fatal(err)
	}
	replace := func(name string) func(dir string) error {
		return func(dir string) error {
			b, err := os.ReadFile(filepath.Join(old, name))
			return errors.Join(err, os.WriteFile(filepath.Join(dir, name), b, 0o600))
		}
	}
	remove := func(name string) func(dir string) error {
		return func(dir string) error { return os.Remove(filepath.Join(dir, name)) }
	}
	for name, harm := range map[string]func(dir string) error{
		"newest meta page": func(dir string) error {
			path := filepath.Join(dir, LogName)
			file, f, err := openBoltFile(path)
			if err != nil {
				return err
			}
			defer f.Close()
			m, err := file.meta()
			flipBit(t, path, int64(m.txid%2)*logPageSize+boltHeader+20, 3)
			return err
		},
		"old log":     replace(LogName),
		"old vote":    replace(VoteName),
		"no log":      remove(LogName),
		"no vote":     remove(VoteName),
		"no witness":  remove(WitnessName),
		"cut log":     func(dir string) error { return os.Truncate(filepath.Join(dir, LogName), 5*logPageSize) },
		"empty log":   func(dir string) error { return os.Truncate(filepath.Join(dir, LogName), 0) },
		"cut vote":    func(dir string) error { return os.Truncate(filepath.Join(dir, VoteName), 100) },
		"cut witness": func(dir string) error { return os.Truncate(filepath.Join(dir, WitnessName), 0) },
	} {
		t.Run(name, func(t *testing.T) {
			trial := filepath.Join(t.TempDir(), "trial")
			copyDir(t, dir, trial)
			if err := harm(trial); err != nil {
				t.Fatal(err)
			}
			err := Format(testConfig(trial, owner))
			if err == nil {
				o, err = openDir(trial, owner)
			}
			if !errors.Is(err, disk.ErrDamaged) {
				t.Errorf("open = %v, want ErrDamaged", err)
			}
		})
	}
}

// Each case changes the log, and then reverts either the log file or the witness file. If the reverted file is the
// one that is written second, a crash could cause this state, so the journal must open. If it is the file that is
// synced first, Open must report damage.
func TestWitnessIsNeverAheadOfTheLog(t *testing.T) {
	dir, owner := newDir(t)
	want := fillDir(t, testrand.New(t), dir, owner)
	trial := filepath.Join(t.TempDir(), "trial")
	last := want[len(want)-1]
	next := func(ahead uint64) *raft.Log {
		return &raft.Log{Index: last.Index + ahead, Term: last.Term, Type: raft.LogNoop}
	}
	for _, tc := range []struct {
		name   string
		change func(l *Log) error
		lost   string
		found  bool
	}{
		{"append", func(l *Log) error { return l.StoreLog(next(1)) }, WitnessName, false},
		{"append", func(l *Log) error { return l.StoreLog(next(1)) }, LogName, true},
		{"remove suffix", func(l *Log) error { return l.DeleteRange(last.Index-3, last.Index) }, LogName, false},
		{"remove suffix", func(l *Log) error { return l.DeleteRange(last.Index-3, last.Index) }, WitnessName, true},
		{"remove prefix", func(l *Log) error { return l.DeleteRange(want[0].Index, want[20].Index) }, LogName, false},
		{"remove all", func(l *Log) error { return l.DeleteRange(want[0].Index, last.Index) }, LogName, false},
		{"remove all", func(l *Log) error { return l.DeleteRange(want[0].Index, last.Index) }, WitnessName, true},
		{"close a gap", func(l *Log) error { return l.StoreLog(next(100)) }, LogName, true},
	} {
		t.Run(fmt.Sprintf("%s, %s is not written", tc.name, tc.lost), func(t *testing.T) {
			copyDir(t, dir, trial)
			o, err := openDir(trial, owner)
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(tc.change(o.Log), o.failure(), o.Close()); err != nil {
				t.Fatal(err)
			}
			before, err := os.ReadFile(filepath.Join(dir, tc.lost))
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(trial, tc.lost), before, 0o600); err != nil {
				t.Fatal(err)
			}
			o, err = openDir(trial, owner)
			if err == nil {
				err = o.Close()
			}
			if errors.Is(err, disk.ErrDamaged) != tc.found || err != nil && !tc.found {
				t.Errorf("open = %v, want damage: %t", err, tc.found)
			}
		})
	}
}

// slowRemoval is a log store whose DeleteRange removes the entries, closes removed, and then blocks until goOn is
// closed.
type slowRemoval struct {
	raft.LogStore
	removed, goOn chan struct{}
}

func (s *slowRemoval) DeleteRange(first, last uint64) error {
	err := s.LogStore.DeleteRange(first, last)
	close(s.removed)
	<-s.goOn
	return err
}

// An entry that is read while it is being removed is reported as not found, not as damaged.
func TestAnEntryBeingRemovedIsNotDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, owner := newDir(t)
		want := fillDir(t, testrand.New(t), dir, owner)
		o, err := openDir(dir, owner)
		if err != nil {
			t.Fatal(err)
		}
		slow := &slowRemoval{o.Log.inner, make(chan struct{}), make(chan struct{})}
		o.Log.inner = slow
		removal, reading := make(chan error), make(chan error)
		go func() { removal <- o.Log.DeleteRange(want[0].Index, want[9].Index) }()
		<-slow.removed
		go func() { reading <- o.Log.GetLog(want[5].Index, &raft.Log{}) }()
		synctest.Wait()
		close(slow.goOn)
		if err := <-reading; !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("GetLog = %v, want ErrLogNotFound", err)
		}
		if err := errors.Join(<-removal, o.failure(), o.Close()); err != nil {
			t.Error(err)
		}
	})
}

// fullLog is a log store on a full disk: every append fails.
type fullLog struct{ raft.LogStore }

func (fullLog) StoreLogs([]*raft.Log) error { return syscall.ENOSPC }

// After Raft has truncated conflicting entries, it assumes that they exist until it has stored their replacements,
// and panics if it cannot read them. If that append fails, the log must therefore report disk.ErrFault, which
// causes the registry to be reopened.
func TestAFailedAppendAfterATruncationIsADiskFault(t *testing.T) {
	for _, removed := range []bool{false, true} {
		dir, owner := newDir(t)
		want := fillDir(t, testrand.New(t), dir, owner)
		o, err := openDir(dir, owner)
		if err != nil {
			t.Fatal(err)
		}
		last := want[len(want)-1]
		next := &raft.Log{Index: last.Index + 1, Term: last.Term + 1, Type: raft.LogNoop}
		if removed {
			next.Index = last.Index
			if err := o.Log.DeleteRange(last.Index, last.Index); err != nil {
				t.Fatal(err)
			}
			// A snapshot may cause a prefix to be removed between the truncation and the append.
			if err := o.Log.DeleteRange(want[0].Index, want[0].Index); err != nil {
				t.Fatal(err)
			}
		}
		o.Log.inner = fullLog{o.Log.inner}
		if err := o.Log.StoreLog(next); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("removed %t: StoreLog = %v, want ENOSPC", removed, err)
		}
		if err := o.failure(); errors.Is(err, disk.ErrFault) != removed {
			t.Errorf("removed %t: out of service for %v", removed, err)
		}
		var got raft.Log
		if err := o.Log.GetLog(next.Index, &got); removed && (err != nil || got.Term != 0) || !removed && !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("removed %t: GetLog of what is not there = %+v, %v", removed, got, err)
		}
		if err := o.Close(); err != nil {
			t.Error(err)
		}
	}
}

// An entry that was corrupted in transit, or that does not continue the log, is not stored.
func TestForeignEntriesAreRefused(t *testing.T) {
	dir, owner := newDir(t)
	want := fillDir(t, testrand.New(t), dir, owner)
	o, err := openDir(dir, owner)
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	last := want[len(want)-1]
	good := raft.Log{Index: last.Index + 1, Term: last.Term, Type: raft.LogCommand, Data: []byte("data")}
	seal(&good, o.Log.sum)
	for name, change := range map[string]func(l *raft.Log){
		"data":           func(l *raft.Log) { l.Data = []byte("other") },
		"term":           func(l *raft.Log) { l.Term++ },
		"type":           func(l *raft.Log) { l.Type = raft.LogNoop },
		"index":          func(l *raft.Log) { l.Index-- },
		"envelope":       func(l *raft.Log) { l.Extensions = l.Extensions[1:] },
		"another before": func(l *raft.Log) { seal(l, o.Log.sum+1) },
		"earlier term":   func(l *raft.Log) { l.Term = 0; seal(l, o.Log.sum) },
		"no entry":       func(l *raft.Log) { l.Data = []byte{1}; seal(l, o.Log.sum) },
	} {
		l := good
		l.Extensions = slices.Clone(good.Extensions)
		change(&l)
		if err := o.Log.StoreLog(&l); err == nil {
			t.Errorf("an entry with a changed %s was stored", name)
		}
	}
	if err := errors.Join(o.Log.StoreLog(&good), o.failure()); err != nil {
		t.Errorf("after all of them: %v", err)
	}
}
