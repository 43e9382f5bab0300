package clustertest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/node/backup/nodebackup"
)

// rot damages the given contents wherever the directory has them.
func (s *site) rot(bodies ...string) {
	for name, content := range s.files() {
		rotten := content
		for _, body := range bodies {
			rotten = bytes.ReplaceAll(rotten, []byte(body), make([]byte, len(body)))
		}
		if !bytes.Equal(rotten, content) {
			s.write(name, rotten)
		}
	}
}

func (s *site) verification(number int) (v nodebackup.Verification) {
	s.onBackup(number, func(d *nodebackup.Dir, m *nodebackup.Manifest) { v = d.Verifications()(m.Summary) })
	return v
}

func readsEverythingInAMonth(t *testing.T, s *site) {
	const objects, replaced, runs = 30, 5, 5
	s.put(slices.Repeat([]int{100}, objects)...)
	s.backUp(s.Admin(1), options{})
	s.rot(slices.Collect(maps.Values(s.objects))...)
	rotted := time.Now()
	s.put(slices.Repeat([]int{100}, replaced)...)
	repaired := 0
	for run := 1; run <= runs; run++ {
		b := s.backUp(s.Admin(1), options{Every: 30 * 24 * time.Hour / runs})
		if b.Repaired == objects-replaced || b.Read != nodebackup.ReadShare {
			t.Errorf("run %d has read everything", run)
		}
		repaired += b.Repaired
		if v := s.verification(b.Number).Verified; v.IsZero() || v.After(rotted) != (run == runs) {
			t.Errorf("after run %d, data that was damaged at %v counts as verified at %v", run, rotted, v)
		}
	}
	if lost := s.lostKeys(0); repaired != objects-replaced || len(lost) > 0 {
		t.Errorf("%d objects were copied again, and %q are lost", repaired, lost)
	}
	if first, second := s.verification(1), s.verification(2); first.Known.LostParts != replaced || second.Known.LostParts != 0 {
		t.Errorf("backup 1 has %+v, and backup 2 has %+v", first, second)
	}
}

func remembersDamage(t *testing.T, s *site) {
	s.put(100, 200)
	s.backUp(s.Admin(1), options{})
	s.backUp(s.Admin(1), options{})
	s.rot(s.objects["0"], s.objects["1"])
	s.remove("1")
	s.onBackup(2, func(d *nodebackup.Dir, m *nodebackup.Manifest) {
		_, _, err := d.VerifyAndRecord(t.Context(), m, noProgress)
		s.Must(err)
	})
	if v := s.verification(1); v.Known.LostParts != 2 {
		t.Errorf("the backup that shares the data has %+v", v)
	}
	if b := s.backUp(s.Admin(1), options{Quick: true}); b.Repaired != 1 || fmt.Sprint(b.Spoiled) != "[1 2]" {
		t.Errorf("the next quick backup: %+v", b)
	}
	for _, o := range []options{{Every: time.Minute}, {}} {
		s.write("verified", []byte("damaged"))
		if v := s.verification(1); !v.Verified.IsZero() {
			t.Errorf("without a record, backup 1 has %+v", v)
		}
		if b := s.backUp(s.Admin(1), o); fmt.Sprint(b.Spoiled) != "[1 2]" || b.Read != nodebackup.ReadAll {
			t.Errorf("the backup after the loss of the record: %+v", b)
		}
	}
}

func verifiesLeftovers(_ *testing.T, s *site) {
	s.backUp(s.Admin(1), options{})
	s.put(100)
	s.backUp(s.Admin(1), options{})
	for _, name := range []string{"2.json", "2.json.copy"} { // as if they had never been written
		s.Must(os.Remove(filepath.Join(s.dir, name)))
	}
	s.rot(s.objects["0"])
	s.backUp(s.Admin(1), options{Every: time.Minute})
	s.wantOnlyCurrentData()
}

func staysWhilePinned(t *testing.T, s *site) {
	s.put(100)
	s.backUp(s.Admin(1), options{Keep: 1})
	pin := filepath.Join(s.dir, "1.pin-cluster-unreadable")
	s.Must(os.Mkdir(pin, 0o700))
	for range 2 {
		s.put(100)
		if b := s.backUp(s.Admin(1), options{}); len(b.Pins) != 1 || len(s.lostKeys(1)) > 0 || len(s.stored("parts")) != 2 {
			t.Fatalf("backup: %+v", b)
		}
		s.Must(os.Remove(filepath.Join(s.dir, "1.json.copy"))) // as if pruning had been killed
		s.Must(os.Rename(filepath.Join(s.dir, "1.json"), filepath.Join(s.dir, "1.gone")))
	}
	s.Must(os.Remove(pin))
	s.backUp(s.Admin(1), options{})
	s.wantOnlyCurrentData()
}

func prunesBesideAKilledRestore(t *testing.T, s *site) {
	s.backUp(s.Admin(1), options{})
	s.backUp(s.Admin(1), options{})
	s.write("2.pin-restore-elsewhere", nil)
	s.write("1.pin-extract-killed", []byte(`{"since":"2020-01-01T00:00:00Z"}`))
	if b := s.backUp(s.Admin(1), options{Keep: 1}); fmt.Sprint(b.Deleted) != "[1]" {
		t.Errorf("during the restore: %+v", b)
	}
	s.Must(os.Remove(filepath.Join(s.dir, "2.pin-restore-elsewhere")))
	if b := s.backUp(s.Admin(1), options{}); fmt.Sprint(b.Deleted) != "[2 3]" {
		t.Errorf("after the restore: %+v", b)
	}
}

func keepsUnreadDamage(t *testing.T, s *site) {
	for range 2 {
		s.put(100)
		s.backUp(s.Admin(1), options{})
		s.rot(s.objects["0"])
	}
	s.remove("0")
	s.backUp(s.Admin(1), options{})
	s.onBackup(0, func(d *nodebackup.Dir, _ *nodebackup.Manifest) {
		if n, err := d.DamagedAfterDiscard(t.Context()); n != 2 || err != nil {
			t.Errorf("%d of 2 damaged parts are known: %v", n, err)
		}
	})
}

func savesDamageAtOnce(t *testing.T, s *site) {
	for _, objects := range []int{2, 40} { // the second is more than are saved one by one
		s.put(slices.Repeat([]int{100}, objects)...)
		s.backUp(s.Admin(1), options{})
		s.rot(slices.Collect(maps.Values(s.objects))...)
		atKill := make(chan []byte, 1)
		s.try(s.intercept(map[string]func(*exchange){"parts": func(x *exchange) {
			if len(atKill) == 0 {
				atKill <- s.files()["verified"]
			}
			failParts(true)(x)
		}}), options{})
		s.write("verified", <-atKill)
		if b := s.backUp(s.Admin(1), options{Quick: true}); b.Repaired != objects || len(s.lostKeys(0)) > 0 {
			t.Errorf("%d of %d damaged objects were copied again", b.Repaired, objects)
		}
	}
}

func catchesUpGradually(t *testing.T, s *site) {
	const objects, runs = 30, 3
	s.put(slices.Repeat([]int{100}, objects)...)
	s.backUp(s.Admin(1), options{})
	s.Must(os.Remove(filepath.Join(s.dir, "verified")))
	s.rot(slices.Collect(maps.Values(s.objects))...)
	for run := 1; run <= runs; run++ {
		b := s.backUp(s.Admin(1), options{Every: 15 * 24 * time.Hour / runs}.WithoutTimeToCatchUp())
		if b.Repaired == objects || b.Verified.IsZero() != (run < runs) {
			t.Errorf("run %d: %+v", run, b)
		}
	}
	s.wantOnlyCurrentData()
}

func endsItsHoldEarly(t *testing.T, s *site) {
	err := errors.New("nothing was pruned")
	s.backUp(s.Admin(s.Nodes), options{Progress: func(status nodebackup.Status) {
		if status.Stage == "Deleting what no backup needs" {
			err = s.freeGarbage()
		}
	}})
	if err != nil {
		t.Errorf("freeing garbage while the backup prunes: %v", err)
	}
}

// readsBesideAnotherMachine replaces the lock files, so that the reader's lock does not reach the backup runs.
func readsBesideAnotherMachine(t *testing.T, s *site) {
	s.put(slices.Repeat([]int{300_000}, 8)...)
	s.backUp(s.Admin(1), options{Keep: 2})
	s.put(slices.Repeat([]int{300_000}, 6)...) // most of the first backup's data is now its own
	s.backUp(s.Admin(1), options{})
	d, err := nodebackup.Open(s.dir)
	s.Must(err)
	s.Must(d.Lock())
	defer d.Close()
	pruned, err := d.Manifest(1)
	s.Must(err)
	s.Must(os.Remove(filepath.Join(s.dir, "chunks", "lock")))
	s.put(100)
	s.backUp(s.Admin(1), options{})

	m, err := d.Manifest(0)
	s.Must(err)
	if damage, err := d.Verify(t.Context(), m, noProgress); m.Number != 2 || err != nil || damage.MissingChunks+damage.LostParts > 0 {
		t.Errorf("backup %d, whose data was moved: %+v, %v", m.Number, damage, err)
	}
	if damage, err := d.Verify(t.Context(), pruned, noProgress); err == nil {
		t.Errorf("the backup that was deleted: %+v", damage)
	}
}
