package datadir

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// testNode is a node with three drives: one in its data directory, and two in the directories a and b. Each drive
// holds a different chunk.
type testNode struct {
	t    *testing.T
	root string
	id   Identity
	had  map[string]layout.DriveID // the ID of each drive, by the name of its original directory

	noOwnDrive bool
	change     func() error // called before each change of node.json; an error prevents the change
}

func newTestNode(t *testing.T) *testNode {
	d := &testNode{t: t, root: t.TempDir(), had: map[string]layout.DriveID{}, change: func() error { return nil }}
	for _, dir := range []string{"data", "a", "b"} {
		d.mkdir(dir)
	}
	id, err := Load(d.path("data"), "node1")
	if err != nil {
		t.Fatal(err)
	}
	id.Cluster, id.Formed = layout.NewClusterID(), true
	d.id = id
	for i, s := range d.open("a", "b") {
		if s.Disk == nil {
			t.Fatalf("new store in %s: %v", s.Dir, s.Err)
		}
		d.had[filepath.Base(s.Dir)] = s.ID
		if err := chunkstoretest.Write(t.Context(), s.Disk, chunkstoretest.ID(i), nil, content); err != nil {
			t.Fatal(err)
		}
		d.close(s)
	}
	d.id.Drive, d.id.Registry = d.had[StoreDir], 1 // a real node sets these once it has created its registry
	d.save()
	return d
}

func (d *testNode) path(dir string) string { return filepath.Join(d.root, dir) }

func (d *testNode) mkdir(dir string) {
	d.t.Helper()
	if err := os.Mkdir(d.path(dir), 0o700); err != nil {
		d.t.Fatal(err)
	}
}

func (d *testNode) rename(from, to string) {
	d.t.Helper()
	if err := os.Rename(d.path(from), d.path(to)); err != nil {
		d.t.Fatal(err)
	}
}

func (d *testNode) save() {
	d.t.Helper()
	if err := Save(d.path("data"), d.id); err != nil {
		d.t.Fatal(err)
	}
}

func (d *testNode) close(s Drive) {
	d.t.Helper()
	if s.Disk == nil {
		return
	}
	if err := s.Disk.Close(); err != nil {
		d.t.Error(err)
	}
}

// tryOpen reloads node.json and opens the drives in dirs, as a starting node does.
func (d *testNode) tryOpen(dirs ...string) ([]Drive, error) {
	d.t.Helper()
	for i := range dirs {
		dirs[i] = d.path(dirs[i])
	}
	if _, err := os.Stat(d.path("data/" + IdentityFile)); err == nil && !d.id.Drive.IsZero() {
		if d.id, err = Load(d.path("data"), "node1"); err != nil {
			d.t.Fatal(err)
		}
	}
	return OpenDrives(DrivesConfig{
		DataDir: d.path("data"), Dirs: dirs, NoOwnDrive: d.noOwnDrive, Identity: d.id, Logger: slog.New(slog.DiscardHandler), OnFence: func(layout.DriveID, error) {},
		Change: func(change func(*Identity)) error {
			if err := d.change(); err != nil {
				return err
			}
			change(&d.id)
			return Save(d.path("data"), d.id)
		},
	})
}

func (d *testNode) open(dirs ...string) []Drive {
	d.t.Helper()
	drives, err := d.tryOpen(dirs...)
	if err != nil {
		d.t.Fatal(err)
	}
	return drives
}

// check opens the drives in dirs and compares the results with want. Each element of want is "directory: drive",
// or "directory: drive: reason" for a drive that must not open. The drive is given as the name of its original
// directory, or as "new" or "none". The reason is a substring of the error.
func (d *testNode) check(dirs []string, want ...string) {
	d.t.Helper()
	var got []string
	drives := d.open(dirs...)
	for _, s := range drives {
		name := "none"
		for dir, id := range d.had {
			if id == s.ID {
				name = dir
			}
		}
		if s.Disk != nil && name == "none" {
			name = "new"
		}
		line := fmt.Sprintf("%s: %s", filepath.Base(s.Dir), name)
		if s.Disk == nil {
			line += ": " + s.Err.Error()
		} else if s.Disk.ID() != s.ID {
			line += ": it is another"
		}
		got = append(got, line)
		d.close(s)
	}
	ok := len(got) == len(want)
	for i := 0; ok && i < len(got); i++ {
		head, why, bad := cutLast(want[i])
		ok = got[i] == want[i] || bad && strings.HasPrefix(got[i], head+": ") && strings.Contains(got[i], why)
	}
	if !ok {
		d.t.Errorf("stores\n  %s\nwant\n  %s", strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}

// cutLast splits "directory: drive: reason" into "directory: drive" and "reason".
func cutLast(s string) (head, why string, ok bool) {
	parts := strings.SplitN(s, ": ", 3)
	if len(parts) < 3 {
		return s, "", false
	}
	return parts[0] + ": " + parts[1], parts[2], true
}

func TestStoresAreOpenedWhereTheyAre(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(d *testNode)
		dirs   []string
		want   []string
	}{
		"unchanged": {nil, []string{"a", "b"}, []string{"store: store", "a: a", "b: b"}},
		"drives that changed places": {func(d *testNode) {
			d.rename("a", "x")
			d.rename("b", "a")
			d.rename("x", "b")
		}, []string{"a", "b"}, []string{"store: store", "a: b", "b: a"}},
		"a drive in another directory": {func(d *testNode) { d.rename("a", "x") }, []string{"x", "b"}, []string{"store: store", "x: a", "b: b"}},
		"a new drive":                  {func(d *testNode) { d.mkdir("c") }, []string{"a", "b", "c"}, []string{"store: store", "a: a", "b: b", "c: new"}},
		"a new drive with a file system of its own": {func(d *testNode) { d.mkdir("c"); d.mkdir("c/lost+found") }, []string{"a", "b", "c"},
			[]string{"store: store", "a: a", "b: b", "c: new"}},
		"a drive that is not named": {nil, []string{"a"}, []string{"store: store", "a: a", "b: b: missing"}},
		"a directory that is gone":  {func(d *testNode) { d.rename("b", "x") }, []string{"a", "b"}, []string{"store: store", "a: a", "b: b: missing (is its drive mounted?)"}},
		"a mount point without its drive": {func(d *testNode) { d.rename("b", "x"); d.mkdir("b") }, []string{"a", "b"},
			[]string{"store: store", "a: a", "b: b: missing (is its drive mounted?)"}},
		"a mount point without its drive, and one with a new drive": {func(d *testNode) { d.rename("b", "x"); d.mkdir("b"); d.mkdir("c") }, []string{"a", "b", "c"},
			[]string{"store: store", "a: a", "b: b: missing", "c: none: not used as a new drive while drive"}},
		"a mount point without its drive, its neighbour in its place": {func(d *testNode) { d.rename("a", "x"); d.rename("b", "a"); d.mkdir("b") }, []string{"a", "b"},
			[]string{"store: store", "a: b", "b: none: not used as a new drive while drive", "a: a: missing"}},
		"a directory that never was": {nil, []string{"a", "b", "c"}, []string{"store: store", "a: a", "b: b", "c: none: no such file"}},
		"a directory of something else": {func(d *testNode) { d.mkdir("c"); d.mkdir("c/music") }, []string{"a", "b", "c"},
			[]string{"store: store", "a: a", "b: b", `c: none: a new drive must be empty`}},
		"a directory named twice":      {nil, []string{"a", "b", "a/../a/"}, []string{"store: store", "a: a", "b: b", "a: none: mounted twice"}},
		"a new directory named twice":  {func(d *testNode) { d.mkdir("c") }, []string{"a", "b", "c", "c"}, []string{"store: store", "a: a", "b: b", "c: new", "c: none: mounted twice"}},
		"two names of a new directory": {func(d *testNode) { d.mkdir("c"); d.symlink("c", "d") }, []string{"a", "b", "c", "d"}, []string{"store: store", "a: a", "b: b", "c: new", "d: none: mounted twice"}},
		"the data directory's store named": {nil, []string{"a", "b", "data/store"},
			[]string{"store: store", "a: a", "b: b", "store: none: mounted twice"}},
		"the data directory named": {nil, []string{"a", "b", "data"}, []string{"store: store", "a: a", "b: b", "data: none: is a directory"}},
		"a drive of another node": {func(d *testNode) { d.createForeign("c", d.id.Cluster) }, []string{"a", "b", "c"},
			[]string{"store: store", "a: a", "b: b", "c: none: it belongs to another node"}},
		"a drive of another node in the place of one": {func(d *testNode) { d.rename("b", "x"); d.createForeign("b", d.id.Cluster) }, []string{"a", "b"},
			[]string{"store: store", "a: a", "b: b: it belongs to another node"}},
		"a drive of another cluster": {func(d *testNode) { d.createForeign("c", layout.NewClusterID()) }, []string{"a", "b", "c"},
			[]string{"store: store", "a: a", "b: b", "c: none: it belongs to another node"}},
		"a damaged identity": {func(d *testNode) { d.write("b/store", "damaged") }, []string{"a", "b"}, []string{"store: store", "a: a", "b: b: cannot identify the drive"}},
		"a store that does not open": {func(d *testNode) { d.mkdir("b/segments/00000009.segment") }, []string{"a", "b"},
			[]string{"store: store", "a: a", "b: b: "}},
		"a lost store in the data directory": {func(d *testNode) { d.rename("data/store", "x") }, []string{"a", "b"},
			[]string{"store: store: missing (is its drive mounted?)", "a: a", "b: b"}},
		"a missing drive that is marked dead, and another in its place": {func(d *testNode) {
			d.rename("b", "x")
			d.mkdir("b")
			d.remember("b", true)
		}, []string{"a", "b"}, []string{"store: store", "a: a", "b: new"}},
		"a missing drive that is marked dead": {func(d *testNode) { d.rename("b", "x"); d.remember("b", true) }, []string{"a"}, []string{"store: store", "a: a"}},
		"a drive that is marked dead, and is present": {func(d *testNode) { d.remember("b", true) }, []string{"a", "b"},
			[]string{"store: store", "a: a", "b: b"}},
		"a drive that was forgotten, and remembered": {func(d *testNode) { d.id.Drives = d.id.Drives[:1]; d.remember("b", false) }, []string{"a", "b"},
			[]string{"store: store", "a: a", "b: b"}},
		"a drive that was taken back, and is gone": {func(d *testNode) { d.rename("b", "x"); d.mkdir("b"); d.remember("b", true); d.remember("b", false) },
			[]string{"a", "b"}, []string{"store: store", "a: a", "b: b: missing"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newTestNode(t)
			if tc.change != nil {
				tc.change(d)
			}
			d.check(slices.Clone(tc.dirs), tc.want...)
			for i, line := range tc.want { // at the second start, a new drive must be known to the node
				if dir, isNew := strings.CutSuffix(line, ": new"); isNew {
					d.had[dir], tc.want[i] = d.id.Drives[len(d.id.Drives)-1].Drive, dir+": "+dir
				}
			}
			d.check(slices.Clone(tc.dirs), tc.want...)
		})
	}
}

// remember records whether the drive from dir is marked dead, as a running node does.
func (d *testNode) remember(dir string, dead bool) {
	d.t.Helper()
	if !d.id.Remember(d.had[dir], dead) || d.id.Remember(d.had[dir], dead) {
		d.t.Errorf("it is no news, or news twice, that the store in %s is lost: %t", dir, dead)
	}
	d.save()
}

func (d *testNode) symlink(to, name string) {
	d.t.Helper()
	if err := os.Symlink(d.path(to), d.path(name)); err != nil {
		d.t.Fatal(err)
	}
}

// createForeign creates a drive in dir that does not belong to the node.
func (d *testNode) createForeign(dir string, cluster layout.ClusterID) {
	d.t.Helper()
	disk, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: d.path(dir), Cluster: cluster})
	if err != nil {
		d.t.Fatal(err)
	}
	if err := disk.Close(); err != nil {
		d.t.Fatal(err)
	}
}

func (d *testNode) write(name, text string) {
	d.t.Helper()
	if err := os.WriteFile(d.path(name), []byte(text), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

func TestNoStoreLeftIsAnError(t *testing.T) {
	d := newTestNode(t)
	for _, dir := range []string{"data/store", "a", "b"} {
		d.rename(dir, "x-"+filepath.Base(dir))
	}
	d.mkdir("a")
	d.mkdir("b")
	if drives, err := d.tryOpen("a", "b"); err == nil || strings.Count(err.Error(), "is its drive mounted?") != 3 {
		t.Errorf("OpenStores = %+v, %v; want an error that names all three", drives, err)
	}
	for _, dir := range []string{"a", "b"} {
		if entries, err := os.ReadDir(d.path(dir)); err != nil || len(entries) > 0 {
			t.Errorf("it left %v in the mount point %s (%v)", entries, dir, err)
		}
	}
}

// Creating a drive takes two writes of node.json. If either write fails, the next start must end up with a drive
// that the node recognizes as its own.
func TestMakingAStoreSurvivesACrashAtEachStep(t *testing.T) {
	errCrash := errors.New("crash")
	for crash := range 2 {
		d := newTestNode(t)
		d.mkdir("c")
		steps := 0
		d.change = func() error {
			if steps++; steps > crash {
				return errCrash
			}
			return nil
		}
		if _, err := d.tryOpen("a", "b", "c"); !errors.Is(err, errCrash) {
			t.Fatalf("step %d: %v", crash, err)
		}
		_, _, err := chunkstore.Identify(vfs.OS{}, d.path("c"))
		if made := err == nil; made != (crash == 1) {
			t.Errorf("step %d: %v", crash, err)
		}
		d.change = func() error { return nil }
		d.check([]string{"a", "b", "c"}, "store: store", "a: a", "b: b", "c: new")
		if len(d.id.Drives) != 3 || !d.id.NewDrive.IsZero() {
			t.Errorf("step %d: stores %v, one being made: %s", crash, d.id.Drives, d.id.NewDrive)
		}
	}
}

// A drive that was missing while its node moved to a restored cluster gets the new cluster ID when it returns.
func TestAReturningDriveJoinsTheRestoredCluster(t *testing.T) {
	d := newTestNode(t)
	before := d.id.Cluster
	d.rename("b", "away")
	for _, cluster := range []layout.ClusterID{layout.NewClusterID(), layout.NewClusterID()} {
		dir := open(t, d.path("data"), "")
		if _, err := dir.Adopt(dir.Identity().Cluster, cluster); err != nil {
			t.Fatal(err)
		}
		if err := dir.Close(); err != nil {
			t.Fatal(err)
		}
		d.check([]string{"a", "b"}, "store: store", "a: a", "b: b: missing")
	}
	d.rename("away", "b")
	d.check([]string{"a", "b"}, "store: store", "a: a", "b: b")
	if _, cluster, err := chunkstore.Identify(vfs.OS{}, d.path("b")); err != nil || cluster != d.id.Cluster || cluster == before {
		t.Errorf("the drive is of cluster %s (%v), the node of %s, before of %s", cluster, err, d.id.Cluster, before)
	}
	for i, s := range d.open("a", "b") {
		if got, err := chunkstoretest.Read(t.Context(), s.Disk, chunkstoretest.ID(i), 0, -1); err != nil || string(got) != string(content) {
			t.Errorf("chunk in %s = %q, %v", s.Dir, got, err)
		}
		d.close(s)
	}
}

// Opening the drive of a node that has only one drive does not change node.json.
func TestASingleStoreIsOpenedUnchanged(t *testing.T) {
	dir, id, _ := oneNode(t)
	before := tree(t, dir)
	drives, err := OpenDrives(DrivesConfig{
		DataDir: dir, Identity: id, Logger: slog.New(slog.DiscardHandler), OnFence: func(layout.DriveID, error) {},
		Change: func(func(*Identity)) error { return errors.New("no change is due") },
	})
	if err != nil || len(drives) != 1 || drives[0].ID != id.Drive {
		t.Fatalf("OpenStores = %+v, %v", drives, err)
	}
	if got, err := chunkstoretest.Read(t.Context(), drives[0].Disk, chunk, 0, -1); err != nil || string(got) != string(content) {
		t.Errorf("chunk = %q, %v", got, err)
	}
	if err := drives[0].Disk.Close(); err != nil {
		t.Fatal(err)
	}
	if was, is := fileOf(before, IdentityFile), fileOf(tree(t, dir), IdentityFile); was != is {
		t.Errorf("node.json is\n%s\nwas\n%s", is, was)
	}
}

// fileOf returns the line for the file name in the output of the function tree.
func fileOf(tree, name string) string {
	lines := strings.Split(tree, "\n")
	i := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, name) })
	return lines[i]
}

// A drive does not offer all its free space to chunks. It keeps a reserve for the registry and for deletes.
func TestStoresKeepAReserve(t *testing.T) {
	d := newTestNode(t)
	for _, s := range d.open("a", "b") {
		want, got := int64(-1), int64(0)
		for try := 0; try < 1000 && want != got; try++ { // retry, because other processes change the free space between the two calls
			space, err := vfs.OS{}.Space(s.Dir)
			own, ownErr := s.Disk.Space()
			if err := errors.Join(err, ownErr); err != nil {
				t.Fatal(err)
			}
			want, got = max(0, space.Free-min(384<<20, space.Capacity/10)), own.FreeBytes
		}
		if want != got {
			t.Errorf("a drive has %d free bytes, want %d", got, want)
		}
		d.close(s)
	}
}
