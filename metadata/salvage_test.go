package metadata

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// loneRegistry is a single-node registry that keeps an archive, and only a few log entries after each snapshot.
type loneRegistry struct {
	*cluster
	n       *testNode
	buckets int
}

func newLoneRegistry(t *testing.T) *loneRegistry {
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Archive, cfg.MinimumVersions = true, acceptAllVersions{}
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 1<<30, 4, time.Hour
	})
	l := &loneRegistry{cluster: c, n: c.nodes[0]}
	c.eventually("the newest version", func() bool { return l.n.RaiseVersion(t.Context(), Known) == nil })
	c.eventually("an archive", func() bool {
		_, err := os.Stat(l.n.archivePath())
		return err == nil
	})
	return l
}

func (l *loneRegistry) write(buckets int) {
	l.t.Helper()
	for range buckets {
		l.buckets++
		l.must(l.n.CreateBucket(l.t.Context(), Bucket{Name: fmt.Sprintf("bucket-%04d", l.buckets), Owner: "me"}))
	}
}

func (l *loneRegistry) must(errs ...error) {
	l.t.Helper()
	if err := errors.Join(errs...); err != nil {
		l.t.Fatal(err)
	}
}

// fill creates 40 buckets and stops the node, which leaves rows, a snapshot and a compacted log. It returns a
// directory with a backup of the first 10 buckets.
func (l *loneRegistry) fill() (backups string) {
	l.write(10)
	var backup bytes.Buffer
	backups = l.t.TempDir()
	l.must(l.n.Backup(l.t.Context(), &backup))
	l.must(os.WriteFile(filepath.Join(backups, "old.backup"), backup.Bytes(), 0o600))
	l.write(20)
	l.must(l.n.raft.Snapshot().Error())
	l.write(10)
	l.stop(l.n)
	return backups
}

// check starts a registry from dir, and checks that it has exactly the first want buckets.
func (l *loneRegistry) check(t *testing.T, c *cluster, dir string, want int) {
	t.Helper()
	n := &testNode{id: l.n.id, dir: dir}
	c.nodes = append(c.nodes, n)
	c.start(n)
	if err := n.CreateBucket(t.Context(), Bucket{Name: "new", Owner: "me"}); err != nil {
		t.Fatal(err)
	}
	for i := 1; i <= l.buckets; i++ {
		if _, err := n.Bucket(t.Context(), fmt.Sprintf("bucket-%04d", i)); i <= want && err != nil || i > want && !errors.Is(err, ErrBucketNotFound) {
			t.Fatalf("bucket %d: %v; want the first %d", i, err, want)
		}
	}
}

func (l *loneRegistry) another(t *testing.T) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), net: newNetwork(), id: l.id, running: map[layout.NodeID]bool{}}
	t.Cleanup(c.close)
	return c
}

// damageFiles applies edit to every file that a pattern matches; a nil edit removes them.
func damageFiles(pattern string, edit func([]byte) []byte) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		paths, _ := filepath.Glob(filepath.Join(dir, pattern))
		if len(paths) == 0 {
			t.Fatalf("no file is %s", pattern)
		}
		for _, path := range paths {
			b, _ := os.ReadFile(path) // fails for a directory, which is only removed
			err := os.RemoveAll(path)
			if edit != nil {
				err = errors.Join(err, os.WriteFile(path, edit(b), 0o600))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}

func flipAt(at int) func([]byte) []byte {
	return func(b []byte) []byte { b[min(at, len(b)/2)] ^= 1; return b }
}

func misspell(name string) func([]byte) []byte {
	return func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(name), bytes.ToUpper([]byte(name))) }
}

func emptied([]byte) []byte { return nil }

func TestSalvageUsesWhatIsIntact(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	l := newLoneRegistry(t)
	backups := l.fill()
	type damage = func(*testing.T, string)
	noRows, noSnapshots, noArchive := damageFiles("state", nil), damageFiles("snapshots/*", nil), damageFiles(archiveName, nil)
	noLog := damageFiles(journal.LogName, nil)
	for name, tc := range map[string]struct {
		damage   []damage
		buckets  int
		complete bool
		lost     bool // the report shows that entries were lost
	}{
		"a table":                   {[]damage{damageFiles("state/*/*.sst", flipAt(100))}, 40, true, false},
		"the manifest of the rows":  {[]damage{damageFiles("state/*/MANIFEST*", emptied)}, 40, true, false},
		"the vote":                  {[]damage{damageFiles(journal.VoteName, flipAt(20))}, 40, true, false},
		"the witness":               {[]damage{damageFiles(journal.WitnessName, nil)}, 40, true, false},
		"an applied entry":          {[]damage{damageFiles(journal.LogName, misspell("bucket-0035")), noArchive}, 40, true, false},
		"all but snapshot and log":  {[]damage{noRows, noArchive}, 40, true, false},
		"all but archive and log":   {[]damage{noRows, noSnapshots}, 40, true, false},
		"all but the archive":       {[]damage{noRows, noSnapshots, noLog}, 40, false, false},
		"the log":                   {[]damage{noLog}, 40, false, false},
		"a meta page, and the rows": {[]damage{damageFiles(journal.LogName, flipAt(76)), noRows, noArchive}, 40, false, false},
		"an entry that nothing has": {[]damage{damageFiles(journal.LogName, misspell("bucket-0035")), noRows, noArchive}, 34, false, true},
		"the last entry":            {[]damage{damageFiles(journal.LogName, misspell("bucket-0040")), damageFiles(journal.WitnessName, nil), noRows, noArchive}, 39, false, true},
		"a record of the archive":   {[]damage{damageFiles(archiveName, misspell("bucket-0020")), noRows, noSnapshots}, 19, false, true},
		"all but the backup":        {[]damage{noRows, noSnapshots, noArchive}, 10, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := l.another(t)
			dir, made := filepath.Join(c.dir, "damaged"), filepath.Join(c.dir, "made")
			if err := os.CopyFS(dir, os.DirFS(l.n.dir)); err != nil {
				t.Fatal(err)
			}
			for _, do := range tc.damage {
				do(t, dir)
			}
			s, err := Salvage(t.Context(), Config{Dir: dir, Node: l.n.id, Cluster: l.id}, SalvageSources{BackupDirs: []string{backups}})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if r := s.Report(); r.Complete != tc.complete || r.Stored > r.Last != tc.lost {
				t.Fatalf("report %+v; want complete: %t, lost entries: %t", r, tc.complete, tc.lost)
			}
			if err = s.Rebuild(t.Context(), made); !tc.complete {
				if !errors.Is(err, ErrInvalid) {
					t.Fatalf("Rebuild = %v, want a refusal", err)
				}
				c.id = layout.NewClusterID()
				_, err = s.Recover(Config{Dir: made, Node: l.n.id, Cluster: c.id}, func(int) {})
			}
			if err != nil {
				t.Fatal(err)
			}
			l.check(t, c, made, tc.buckets)
		})
	}
}

func TestSalvageRefusesWhenNothingIsIntact(t *testing.T) {
	t.Parallel()
	l := newLoneRegistry(t)
	backups := l.fill()
	for _, pattern := range []string{"state", "snapshots", archiveName} {
		damageFiles(pattern, nil)(t, l.n.dir)
	}
	damageFiles("*.backup", flipAt(100))(t, backups)
	if _, err := Salvage(t.Context(), Config{Dir: l.n.dir, Node: l.n.id, Cluster: l.id}, SalvageSources{BackupDirs: []string{backups}}); !errors.Is(err, ErrDamaged) {
		t.Errorf("Salvage = %v, want ErrDamaged", err)
	}
}

// The files of a running node are copied one by one, and the log is compacted between any two copies. Only the
// archive then has the writes made just before the copy began. The test also covers reopening the archive after a
// restart, and rewriting it.
func TestAFileCopyHasAllThatCameBeforeIt(t *testing.T) {
	t.Parallel()
	l := newLoneRegistry(t)
	l.write(5)
	l.stop(l.n)
	l.start(l.n)
	l.write(5)
	written := make(chan error, 1)
	go func() { written <- l.n.rewriteArchive() }()
	l.write(10)
	l.must(<-written)
	before := l.buckets

	c := l.another(t)
	dir := filepath.Join(c.dir, "copy")
	l.must(os.CopyFS(filepath.Join(dir, rowsName), os.DirFS(filepath.Join(l.n.dir, rowsName))))
	for _, name := range []string{archiveName, journal.WitnessName, journal.VoteName, journal.LogName} {
		b, err := os.ReadFile(filepath.Join(l.n.dir, name))
		l.must(err, os.WriteFile(filepath.Join(dir, name), b, 0o600))
		l.write(6)
		l.must(l.n.raft.Snapshot().Error())
	}
	s, err := Salvage(t.Context(), Config{Dir: dir, Node: l.n.id, Cluster: l.id}, SalvageSources{})
	l.must(err)
	defer s.Close()
	c.id = layout.NewClusterID()
	_, err = s.Recover(Config{Dir: filepath.Join(c.dir, "made"), Node: l.n.id, Cluster: c.id}, func(int) {})
	l.must(err)
	l.check(t, c, filepath.Join(c.dir, "made"), before)
}

// If a copy whose rows are ahead of its log were started, it would skip new entries as already applied.
func TestRowsAheadOfTheLogAreDamage(t *testing.T) {
	t.Parallel()
	l := newLoneRegistry(t)
	old := map[string][]byte{journal.LogName: nil, journal.WitnessName: nil}
	l.stop(l.n)
	for name := range old {
		b, err := os.ReadFile(filepath.Join(l.n.dir, name))
		l.must(err)
		old[name] = b
	}
	l.start(l.n)
	l.write(5)
	l.stop(l.n)
	for name, b := range old {
		l.must(os.WriteFile(filepath.Join(l.n.dir, name), b, 0o600))
	}
	if err := l.tryStart(l.n); !errors.Is(err, ErrDamaged) {
		t.Fatalf("Open = %v, want ErrDamaged", err)
	}
	s, err := Salvage(t.Context(), Config{Dir: l.n.dir, Node: l.n.id, Cluster: l.id}, SalvageSources{})
	l.must(err)
	defer s.Close()
	if s.Report().Complete {
		t.Error("a log that is older than the rows counts as proof that nothing is lost")
	}
}

func TestTheArchiveIsLimitedAndEndsWithTheOnlyVoter(t *testing.T) {
	t.Parallel()
	l := newLoneRegistry(t)
	l.write(1)
	const size = MaxSettingSize
	for i := range 2 * minArchiveRecords / size {
		l.must(l.n.ChangeSetting(t.Context(), "bucket-0001", SettingPolicy, bytes.Repeat([]byte{'a' + byte(i%26)}, size)))
	}
	l.eventually("a rewritten archive", func() bool {
		info, err := os.Stat(l.n.archivePath())
		return err == nil && info.Size() < minArchiveRecords+2*size
	})
	for range 2 {
		l.must(l.n.AddMember(t.Context(), l.add().id, 1))
	}
	l.eventually("no archive", func() bool {
		_, err := os.Stat(l.n.archivePath())
		return errors.Is(err, os.ErrNotExist)
	})
}

func FuzzArchiveRecord(f *testing.F) {
	f.Add((&record{3, raft.Log{Index: 5, Term: 2, Data: []byte("data")}}).append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := readRecord(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			return
		}
		if again := r.append(nil); !bytes.HasPrefix(b, again[:len(again)-4]) {
			t.Errorf("%x was read as %x", b, again)
		}
	})
}
