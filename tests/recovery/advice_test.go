package recovery

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	filler "github.com/partstore/partstore/cmd/partload/load/faults/drive"
	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
)

// site is a cluster with a victim: the last drive of its last node. Health is asked on the first node.
type site struct {
	*cluster
	victim *machine
	drive  *drive
	disk   *testprocess.Disk // nil unless the fault needs one
}

type adviceCase struct {
	name      string
	inject    func(*site) incident
	settings  []string
	ofNode    bool // it needs several nodes
	inDataDir bool // it needs a drive in the data directory
	needsDisk bool
	late      bool // the operator arrives after out_grace
}

var adviceCases = []adviceCase{
	{name: "drive-unmounted", inject: unmountDrive},
	{name: "drive-lost", inject: loseVictimDrive},
	{name: "drive-lost-long-ago", inject: loseVictimDrive, late: true},
	{name: "drive-wiped", inject: wipeDrive},
	{name: "drive-wiped-in-data-dir", inject: wipeDataDrive, inDataDir: true},
	{name: "drive-fenced-once", inject: fenceDriveOnce},
	{name: "drive-fenced", inject: fenceDrive},
	{name: "drive-read-only", inject: abortFileSystem, needsDisk: true},
	{name: "drive-hung", inject: delayDrive(time.Hour, "is not responding"), needsDisk: true},
	{name: "drive-slow", inject: delayDrive(200*time.Millisecond, "is slow"), needsDisk: true},
	{name: "drive-marked-dead", inject: markDeadWhilePaused},
	{name: "drive-full", inject: fillVictimDrive},
	{name: "cluster-full", inject: fillCluster, settings: []string{"PARTSTORE_GC_GRACE=10s"}},
	{name: "cluster-full-of-deleted-data", inject: fillAndDelete},
	{name: "node-stopped", inject: stopVictim, ofNode: true},
	{name: "node-in-maintenance", inject: maintainVictim, ofNode: true},
	{name: "node-cut-off", inject: cutOffVictim, ofNode: true},
	{name: "node-lost", inject: loseVictim, ofNode: true},
	{name: "node-lost-long-ago", inject: loseVictim, ofNode: true, late: true},
	{name: "node-stopped-and-drive-wiped", inject: stopOtherAndWipe, ofNode: true},
}

const shortGrace = 4 * time.Second

// Property: after each fault, health names its cause, and doing what health prints leads to ok with every object intact.
func TestFollowingTheAdvice(t *testing.T) {
	testtier.Gate(t)
	for _, top := range []topology{{"1x3", 1, 3}, {"3x1", 3, 1}, {"3x4", 3, 4}, {"4x2", 4, 2}} {
		for _, tc := range adviceCases {
			name := top.name + "/" + tc.name
			if tc.ofNode && top.nodes == 1 || !*allFaults && name != "1x3/drive-lost" && name != "3x1/node-stopped" {
				continue
			}
			t.Run(name, func(t *testing.T) {
				if top.nodes > 1 && top.drives > 1 {
					testtier.Soak(t)
				}
				isolated(t, func() { tc.run(t, top) }, "-all")
			})
		}
	}
}

func (tc adviceCase) run(t *testing.T, top topology) {
	settings := append([]string{"PARTSTORE_IGNORE_SHARED_HARDWARE=true"}, tc.settings...)
	if tc.late {
		settings = append(settings, fmt.Sprint("PARTSTORE_OUT_GRACE=", shortGrace))
	}
	if top.drives == 1 && !tc.inDataDir { // TestFaults covers the loss of the registry's drive
		top.drives++
		settings = append(settings, "PARTSTORE_CHUNKS_IN_DATA_DIR=false")
	}
	s := &site{cluster: newCluster(t, top, settings...)}
	s.victim = s.node(top.nodes)
	s.drive = s.victim.drives[top.drives-1]
	_, err := lan.Mount("/mnt", driveSize) // for new drives; only this process sees it
	s.must(err)
	if tc.needsDisk {
		s.disk = testprocess.MountDisk(t, s.drive.mount)
		s.must(os.Mkdir(s.drive.dir(), 0o700))
		defer s.disk.Release()
	}
	s.bootstrap()
	s.store(smallObjects(10)...)
	s.store(slices.Repeat([]object{{Size: 300_000}}, 30)...)
	s.node(1).must("partctl wait --for clean --timeout %s", waitTimeout)

	in := tc.inject(s)
	if tc.late {
		s.awaitCause(in.cause)
		time.Sleep(3 * shortGrace)
	}
	s.followHealth(in)
	s.awaitService()
}

// bootstrap starts all nodes together, so that the cluster has its final scheme from the start.
func (s *site) bootstrap() {
	s.Keys = signature.Signer{AccessKeyID: "root", Secret: "secret-for-tests-only", Region: "us-east-1"}
	for _, m := range s.members() {
		m.settings = []string{
			"PARTSTORE_ACCESS_KEY_ID=" + s.Keys.AccessKeyID,
			"PARTSTORE_SECRET_ACCESS_KEY=" + s.Keys.Secret,
			"PARTSTORE_CLUSTER_SECRET=cluster-secret-for-tests-only",
			"PARTSTORE_SEALING_KEYS=" + base64.StdEncoding.EncodeToString([]byte("sealing key of the test cluster.")),
		}
		if nodes := len(s.members()); nodes > 1 {
			m.settings = append(m.settings, fmt.Sprint("PARTSTORE_BOOTSTRAP_EXPECT=", nodes), "PARTSTORE_SEEDS="+s.lan.Addr(1)+":7072,"+s.lan.Addr(2)+":7072")
		}
	}
	s.startAll()
}

func (s *site) driveIs(state string) string {
	return s.victim.name + ": " + s.drive.dir() + " " + state
}

// hideDrive unmounts the drive, and returns a function that mounts it again.
func (s *site) hideDrive() func() {
	const shelf = "/mnt/shelf"
	s.must(os.Mkdir(shelf, 0o700))
	s.must(exec.Command("mount", "--move", s.drive.mount, shelf).Run())
	s.drive.unmount = nil
	return func() { s.must(exec.Command("mount", "--move", shelf, s.drive.mount).Run()) }
}

func unmountDrive(s *site) incident {
	return incident{cause: s.driveIs("is missing"), repairs: map[string]func(){"mount it again at " + s.drive.dir(): s.hideDrive()}}
}

func loseVictimDrive(s *site) incident {
	s.hideDrive()
	return incident{cause: s.driveIs("is missing")}
}

func wipeDrive(s *site) incident {
	s.drive.replace()
	return incident{cause: s.driveIs("is empty")}
}

func wipeDataDrive(s *site) incident {
	dir := filepath.Join(s.victim.dataDir(), "store")
	s.await("the drive is erased", func() error { return os.RemoveAll(dir) })
	return incident{cause: s.victim.name + ": " + dir + " is missing"}
}

func fenceDrive(s *site) incident {
	s.victim.stop()
	s.must(os.WriteFile(filepath.Join(s.drive.dir(), "fenced"), []byte(syscall.EIO.Error()), 0o600))
	s.victim.start()
	return incident{cause: s.driveIs("is fenced")}
}

func fenceDriveOnce(s *site) incident {
	in := fenceDrive(s)
	in.repairs = map[string]func(){"if you have fixed the cause": func() {}}
	return in
}

// abortFileSystem has the effect of errors=remount-ro. Some kernels then fail reads too.
func abortFileSystem(s *site) incident {
	s.must(exec.Command("mount", "-o", "remount,abort", s.drive.mount).Run())
	s.drive.unmount = nil
	return incident{cause: s.driveIs("(is fenced|cannot be opened)")}
}

func delayDrive(delay time.Duration, state string) func(*site) incident {
	return func(s *site) incident {
		s.must(s.disk.Send(delay.String()))
		return incident{cause: s.driveIs(state)}
	}
}

// markDeadWhilePaused leaves a rebuild that is paused, or that has nowhere to go.
func markDeadWhilePaused(s *site) incident {
	s.awaitCause(loseVictimDrive(s).cause)
	s.node(1).must("partctl repair pause")
	s.await("the drive is marked dead", func() error {
		return s.node(1).succeeds("partctl", "drive", "replace", s.victim.name+":"+s.drive.dir())
	})
	return incident{cause: "(Rebuilding.*paused\n|" + s.driveIs("is marked dead; no other drive") + ")"}
}

func fillVictimDrive(s *site) incident {
	s.drive.fill()
	return incident{cause: s.driveIs("is full"), repairs: map[string]func(){"any other files": func() { s.must(os.Remove(s.drive.filler())) }}}
}

func fillCluster(s *site) incident {
	for _, d := range s.drives() {
		s.must(filler.Fill(d.mount, 75)) // to need fewer uploads
	}
	s.await("uploads are refused", func() (err error) {
		for err == nil {
			err = s.node(1).put(object{Size: 500_000})
		}
		if hasStatus(err, http.StatusInsufficientStorage) {
			return nil
		}
		return err
	})
	return incident{cause: `.* (is|are) full`}
}

func fillAndDelete(s *site) incident {
	kept := len(s.Objects)
	in := fillCluster(s)
	s.node(1).must("partctl gc pause --for 1h") // otherwise the fault would end by itself
	for i := kept; i < len(s.Objects); i++ {
		s.delete(i)
	}
	in.repairs = map[string]func(){"of deleted data": func() { s.node(1).must("partctl gc resume") }}
	return in
}

func stopVictim(s *site) incident {
	s.victim.stop()
	return incident{cause: s.victim.name + " is down\n", repairs: map[string]func(){"start partd on " + s.victim.name: s.victim.start}}
}

func maintainVictim(s *site) incident {
	s.await("maintenance begins", func() error {
		return s.node(1).succeeds("partctl", "node", "maintenance", s.victim.name, "--for", "1h")
	})
	in := stopVictim(s)
	in.cause = s.victim.name + " is down for maintenance"
	return in
}

func cutOffVictim(s *site) incident {
	var rules []*lan.Fault
	for host := 1; host < s.victim.host; host++ {
		rule, err := s.lan.Drop(s.victim.host, host, 1)
		s.must(err)
		rules = append(rules, rule)
	}
	reconnect := func() {
		for _, rule := range rules {
			_, err := rule.Heal()
			s.must(err)
		}
	}
	return incident{cause: s.victim.name + " is down or cut off", repairs: map[string]func(){"check the network between " + s.victim.name: reconnect}}
}

func loseVictim(s *site) incident {
	s.victim.lose()
	return incident{cause: s.victim.name + " is down"}
}

// stopOtherAndWipe makes some data unreadable until the node is back.
func stopOtherAndWipe(s *site) incident {
	other := s.node(2)
	other.stop()
	in := wipeDrive(s)
	s.awaitCause(in.cause)
	s.node(1).awaitReport("group_unreadable")
	if text, _ := s.node(1).run("partctl", "health", "--if-lost"); strings.Contains(text, "partctl drive replace") {
		s.t.Errorf("health gives up a drive while data is unreadable:\n%s", text)
	}
	in.lost = true
	in.repairs = map[string]func(){"start partd on " + other.name: func() {
		other.start()
		s.await("the node is ready", func() error { return other.succeeds("partd", "healthcheck") })
	}}
	return in
}
