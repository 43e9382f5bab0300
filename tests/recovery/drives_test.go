package recovery

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// The tests in this file run the procedures for drives in docs/guides.

// listedDrives returns the drives of a machine's node as a member sees them.
func (c *cluster) listedDrives(m *machine) (drives []admin.Store) {
	c.t.Helper()
	c.await("the stores of "+m.name+" are listed", func() error {
		var list admin.NodeList
		err := c.members()[0].ask(&list, "node", "list")
		for _, n := range list.Nodes {
			if n.Name == m.name {
				drives = n.Stores
			}
		}
		if err == nil && len(drives) == 0 {
			err = errors.New("there are none")
		}
		return err
	})
	return drives
}

// driveOn returns the store that is open on a drive.
func (c *cluster) driveOn(m *machine, d *drive) (store admin.Store) {
	c.t.Helper()
	c.await("a store is open in "+d.dir(), func() error {
		drives := c.listedDrives(m)
		i := slices.IndexFunc(drives, func(s admin.Store) bool { return s.State == admin.StoreUp && strings.HasPrefix(s.Dir, d.dir()) })
		if i < 0 {
			return fmt.Errorf("stores: %+v", drives)
		}
		store = drives[i]
		return nil
	})
	return store
}

func (c *cluster) awaitSlots(m *machine, d *drive) {
	c.t.Helper()
	c.await("the drive holds slots", func() error {
		if s := c.driveOn(m, d); s.Slots == 0 {
			return fmt.Errorf("store: %+v", s)
		}
		return nil
	})
}

// awaitReport waits until the output of health, or the node's exit message, contains a text.
func (m *machine) awaitReport(text string) {
	m.c.t.Helper()
	m.c.await(fmt.Sprintf("%s reports %q", m.name, text), func() error {
		if report := m.report(); !strings.Contains(report, text) {
			return errors.New(report)
		}
		return nil
	})
}

func (m *machine) restart() { m.c.t.Helper(); m.stop(); m.start() }

// settle waits until nothing is left to rebuild or move, and checks all objects.
func (c *cluster) settle() {
	c.t.Helper()
	c.awaitService()
	c.members()[0].must("partctl wait --for clean --timeout %s", waitTimeout)
	c.awaitHealthy()
}

// "Full drives": health warns first, uploads are refused while reads and deletes work, and
// uploads resume automatically, without waiting for gc_grace.
func TestAFullDriveAcceptsUploadsAfterDeletes(t *testing.T) {
	testtier.Slow(t)
	isolated(t, func() {
		c := startCluster(t, oneDrive, "PARTSTORE_GC_GRACE=1h")
		m, large := c.node(1), object{Size: 2 << 20}
		c.store(slices.Repeat([]object{large}, 46)...)
		m.awaitReport(admin.ReasonDrivesFilling)
		c.await("uploads are refused for lack of space", func() error {
			if err := m.put(large); !hasStatus(err, http.StatusInsufficientStorage) || !strings.Contains(err.Error(), "InsufficientStorage") {
				return fmt.Errorf("the upload returned %w", err)
			}
			return nil
		})
		c.await("small objects fill the rest", func() error { // a refused upload frees what it has written
			err := m.put(object{Size: 200_000})
			if report := m.report(); !hasStatus(err, http.StatusInsufficientStorage) || !strings.Contains(report, admin.ReasonDrivesFull) {
				return errors.Join(err, errors.New(report))
			}
			return nil
		})
		_, err := m.read()
		c.must(err)
		for i := range 30 {
			c.delete(i)
		}
		c.must(m.put(large))
		m.must("partctl gc run --override skip-grace") // or the drive stays above 80%
		c.settle()
	})
}

// "Drives": add a drive, let two drives change places, remove a drive that works, and move
// it to another node.
func TestDrivesAreAddedMovedAndRemoved(t *testing.T) {
	testtier.Slow(t)
	isolated(t, func() {
		c := startCluster(t, twoNodes, "PARTSTORE_GC_GRACE=1s")
		c.store(smallObjects(20)...)
		m, other := c.node(1), c.node(2)
		second, third := m.addDrive(), m.addDrive()
		m.must("partctl drive add %s", second.dir())
		m.restart() // which adds the third, from store_dirs
		c.awaitSlots(m, second)
		c.awaitSlots(m, third)
		c.settle()

		moved := c.driveOn(m, second).ID
		m.stop()
		second.swapContents(third)
		m.start()
		if got := c.driveOn(m, third).ID; got != moved {
			t.Fatalf("store %s is in the new directory of store %s", got, moved)
		}
		c.settle()

		m.must("partctl drive drain %s", moved)
		c.await("the drive is drained", func() error {
			if s := c.driveOn(m, third); s.Slots+s.Leaving > 0 {
				return fmt.Errorf("store: %+v", s)
			}
			return nil
		})
		m.must("partctl drive replace %s", moved)
		m.drives = m.drives[:2]
		m.restart()
		c.settle()

		third.replace()
		other.drives = append(other.drives, third)
		other.restart()
		c.awaitSlots(other, third)
		c.settle()
		other.must("partd inspect %s --verify", third.dir())
	})
}

func (d *drive) swapContents(other *drive) {
	d.c.t.Helper()
	aside := d.c.t.TempDir()
	d.c.copyDir(d.dir(), aside)
	d.replace()
	d.c.copyDir(other.dir(), d.dir())
	other.replace()
	d.c.copyDir(aside, other.dir())
}

// "Replace a drive that is dead", on a node with two drives: the empty directory is left
// alone until the old store is given up. Afterwards the new drive alone has everything.
func TestADeadDriveIsReplaced(t *testing.T) {
	testtier.Slow(t)
	isolated(t, func() {
		c := startCluster(t, twoDrives)
		c.store(smallObjects(20)...)
		m := c.node(1)
		dead := c.driveOn(m, m.drives[1]).ID
		m.kill()
		m.drives[1].replace()
		m.start()
		m.awaitReport(admin.ReasonStoreDown)
		if out := m.must("partctl node list"); !strings.Contains(out, "is not used as a new drive") {
			t.Errorf("node list does not explain the empty directory:\n%s", out)
		}
		if out, status := m.run("partctl", "drive", "add", m.drives[1].mount); status == 0 {
			t.Errorf("a directory that is not empty was added:\n%s", out)
		}
		m.must("partctl drive replace %s --with %s", dead, m.drives[1].dir())
		c.awaitSlots(m, m.drives[1])
		c.settle()
		m.awaitMirror()
		c.loseDrive(m, 0)
	})
}

func (m *machine) awaitMirror() {
	m.c.t.Helper()
	m.c.await("the data directory is mirrored", func() error {
		s, err := m.status()
		if err == nil && s.Mirror == "" {
			err = fmt.Errorf("status: %+v", s)
		}
		return err
	})
}

// "The drive of the data directory": a node that is started from an old copy of its data
// directory says so, and the operator can keep either the mirror or the old copy.
func TestADataDirectoryThatIsOlderThanItsMirror(t *testing.T) {
	testtier.Slow(t)
	for name, choose := range map[string]func(m *machine){
		"keep-the-mirror": func(m *machine) {
			m.drives[0].replace()
			m.must("partd recover %s", confirmation.FindString(m.must("partd recover")))
		},
		"keep-the-old-copy": func(m *machine) {
			m.c.must(os.RemoveAll(m.drives[1].dir() + "/mirror"))
			m.c.Objects = slices.DeleteFunc(m.c.Objects, func(o object) bool { return o.Recent })
		},
	} {
		t.Run(name, func(t *testing.T) {
			isolated(t, func() {
				c := startCluster(t, twoDrives, frequentSnapshots)
				m, old := c.node(1), t.TempDir()
				c.store(smallObjects(5)...)
				m.awaitMirror()
				m.stop()
				c.copyDir(m.dataDir(), old)
				c.startAll()
				for range 2 { // from a mirror whose log reaches back far enough, the old copy catches up automatically
					snapshots := m.drives[1].dir() + "/mirror/snapshots/*/manifest"
					before := c.newest(snapshots)
					c.store(slices.Repeat([]object{{Size: 100, Recent: true}}, 60)...)
					c.awaitNewer(snapshots, before)
				}
				m.stop()
				m.drives[0].replace()
				c.copyDir(old, m.dataDir())
				m.start()
				m.awaitReport("is older than its mirror")
				m.stop()
				choose(m)
				m.start()
				c.awaitService()
			})
		})
	}
}
