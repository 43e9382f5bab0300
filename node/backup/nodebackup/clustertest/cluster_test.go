package clustertest

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

type options = nodebackup.CreateOptions

func TestBackupsOfACluster(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 3)
	s.run(t, "copy each part once", copiesEachPartOnce)
	s.run(t, "lose at most one part to a bad sector", losesOnePartToABadSector)
	s.run(t, "survive the loss of a manifest", survivesTheLossOfAManifest)
	s.run(t, "replace a part with the wrong hash", replacesAPartWithTheWrongHash)
	s.run(t, "read everything in a month", readsEverythingInAMonth)
	s.run(t, "remember damage", remembersDamage)
	s.run(t, "verify what a failed run has left", verifiesLeftovers)
	s.run(t, "stay while they are pinned", staysWhilePinned)
	s.run(t, "keep damage that they have not read again", keepsUnreadDamage)
	s.run(t, "save damage at once", savesDamageAtOnce)
	s.run(t, "catch up over several runs", catchesUpGradually)
	s.run(t, "prune beside a killed restore", prunesBesideAKilledRestore)
	s.run(t, "are read beside another machine", readsBesideAnotherMachine)
	s.run(t, "keep their format", keepsItsFormat)
	s.run(t, "survive broken streams", survivesBrokenStreams)
	s.run(t, "continue after a failure", continuesAfterAFailure)
	s.run(t, "are incomplete without a part", isIncompleteWithoutAPart)
	s.run(t, "work with a later version", worksWithALaterVersion)
	s.run(t, "keep what they cannot interpret", keepsWhatItCannotInterpret)
	s.run(t, "survive a restart and an offline node", survivesStoppedNodes)
}

func TestBackupsOfASingleNode(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	s.run(t, "end their hold before they prune", endsItsHoldEarly)
	s.run(t, "read everything in a month", readsEverythingInAMonth)
	s.run(t, "work with a later version", worksWithALaterVersion)
	s.run(t, "keep what they cannot interpret", keepsWhatItCannotInterpret)

	s.put(1000, 600<<10)
	s.backUp(s.Admin(1), options{Keep: 2})
	s.wantMarker(`{"format":1,"keep":2}`)
	if _, err := os.Stat(filepath.Join(s.dir, "parts")); err == nil {
		t.Error("the backup of a single node has created parts/")
	}
	s.Add()
	s.backUp(s.Admin(2), options{})
	s.wantMarker(`{"format":2,"keep":2}`)
	if lost := slices.Concat(s.lostKeys(1), s.lostKeys(2)); len(lost) > 0 {
		t.Errorf("after the node has grown into a cluster, its backups lack %q", lost)
	}
	s.backUp(s.Admin(1), options{})
	s.wantOnlyCurrentData()
}

func (s *site) wantMarker(want string) {
	s.T.Helper()
	if got := string(s.files()["partstore-backup"]); got != want+"\n" {
		s.T.Errorf("the marker is %q, want %s", got, want)
	}
}

func copiesEachPartOnce(t *testing.T, s *site) {
	const block = layout.BlockSize // the SHA-256 may begin in one block and end in the next
	s.put(0, 1, block-33, block-32, block-31, block, block+1, 8*block-1, 3<<20)
	var last nodebackup.Status
	s.backUp(s.Admin(1), options{Keep: 1, Progress: func(status nodebackup.Status) {
		if status.Total > 0 {
			last = status
		}
	}})
	if last.Total == 0 || last.Done != last.Total {
		t.Errorf("the progress ends at %+v", last)
	}
	s.wantOnlyCurrentData()
	if second := s.backUp(s.Admin(2), options{}); second.Copied > 10_000 || second.Repaired > 0 || second.Nodes != 3 {
		t.Errorf("the backup of an unchanged cluster: %+v", second)
	}
	s.put(5, 100_000)
	s.remove("8")
	s.backUp(s.Admin(3), options{Quick: true})
	s.wantOnlyCurrentData()
	for name := range s.files() {
		if strings.HasPrefix(name, "1.json") || strings.HasPrefix(name, "2.json") || strings.HasPrefix(name, "2.delta") {
			t.Errorf("%s is left of a deleted backup", name)
		}
	}
}

func losesOnePartToABadSector(t *testing.T, s *site) {
	const sector = 4096
	s.put(100, 200, 9000, 520<<10)
	s.backUp(s.Admin(1), options{})
	s.backUp(s.Admin(1), options{})
	everLost := map[string]bool{}
	for name, content := range s.files() {
		for at := 0; at < len(bytes.TrimRight(content, "\x00")); at += sector {
			spoiled := bytes.Clone(content)
			copy(spoiled[at:], bytes.Repeat([]byte{0xff}, sector))
			s.write(name, spoiled)
			lost := s.lostKeys(2)
			if len(lost) > 1 || len(lost) == 1 && !strings.HasPrefix(name, "parts/segments/") {
				t.Errorf("a bad sector at %d of %s costs the objects %q", at, name, lost)
			}
			for _, key := range lost {
				everLost[key] = true
			}
		}
		s.write(name, content)
	}
	if len(everLost) != len(s.objects) {
		t.Errorf("damage was found only in %v", everLost)
	}

	before := s.files()
	for name, content := range before {
		s.write(name, bytes.Replace(content, []byte(s.objects["0"]), make([]byte, 100), 1))
	}
	twins := []string{"1.registry", "1.json.copy", "2.json", "2.delta"}
	for _, name := range append(twins, "parts/store") {
		s.write(name, []byte("damaged"))
	}
	if third := s.backUp(s.Admin(1), options{}); third.Repaired != 1 {
		t.Errorf("the next backup repaired %d parts, want 1", third.Repaired)
	}
	s.wantOnlyCurrentData()
	for _, name := range twins {
		if !bytes.Equal(s.files()[name], before[name]) {
			t.Errorf("%s was not repaired", name)
		}
	}
}

func survivesTheLossOfAManifest(t *testing.T, s *site) {
	s.put(100)
	s.backUp(s.Admin(1), options{})
	manifest := s.files()["1.json"]
	s.Must(os.Remove(filepath.Join(s.dir, "1.json")))
	if lost := s.lostKeys(1); len(lost) > 0 {
		t.Errorf("without its manifest, the backup lacks %q", lost)
	}
	s.remove("0")
	if next := s.backUp(s.Admin(1), options{}); next.Number != 2 || len(s.stored("parts")) != 1 {
		t.Errorf("the next backup has replaced the first one, or deleted its data: %+v", next)
	}
	if !bytes.Equal(s.files()["1.json"], manifest) {
		t.Error("the manifest was not repaired")
	}

	s.Must(os.Remove(filepath.Join(s.dir, "1.json")))
	if last := s.backUp(s.Admin(1), options{Keep: 1}); !slices.Equal(last.Deleted, []int{1, 2}) {
		t.Errorf("the deleted backups are %v, want both", last.Deleted)
	}
	s.wantOnlyCurrentData()
}

func replacesAPartWithTheWrongHash(t *testing.T, s *site) {
	s.put(100)
	s.backUp(s.Admin(1), options{})
	dir := filepath.Join(s.dir, "parts")
	_, cluster, err := chunkstore.Identify(vfs.OS{}, dir)
	s.Must(err)
	drive, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: dir, Cluster: cluster})
	s.Must(err)
	part := drive.Index(layout.ChunkID{}, 1)[0]
	w, err := drive.Replace(t.Context(), part.ID, nil)
	s.Must(err)
	s.Must(errors.Join(w.WriteBlock(make([]byte, part.Size)), w.Commit(), drive.Close()))
	if lost := s.lostKeys(1); len(lost) != 1 {
		t.Errorf("the lost objects are %q, want one", lost)
	}
	s.backUp(s.Admin(1), options{})
	s.wantOnlyCurrentData()
}

func keepsItsFormat(_ *testing.T, s *site) {
	s.put(100)
	s.backUp(s.Admin(1), options{Progress: func(status nodebackup.Status) {
		if status.Total > 0 && status.Done == 0 {
			s.wantMarker(`{"format":2,"keep":7}`)
		}
	}})
	s.write("partstore-backup", []byte("damaged"))
	s.backUp(s.Admin(1), options{})
	s.wantMarker(`{"format":2,"keep":0}`)
	s.backUp(s.Admin(1), options{Keep: 3})
	s.wantMarker(`{"format":2,"keep":3}`)
}

// inTurn handles one request with each of the faults, and forwards the later ones.
func inTurn(t *testing.T, faults ...func(*exchange)) func(*exchange) {
	var requests atomic.Int64
	t.Cleanup(func() {
		if n := int(requests.Load()); n <= len(faults) {
			t.Errorf("there were only %d requests for %d faults", n, len(faults))
		}
	})
	return func(x *exchange) {
		if n := int(requests.Add(1)); n <= len(faults) {
			faults[n-1](x)
		} else {
			x.respond(x.forward())
		}
	}
}

func unavailable(x *exchange) { x.WriteHeader(http.StatusServiceUnavailable) }

func sendHalf(x *exchange) {
	b := x.forward()
	x.respond(b[:len(b)/2])
}

func breakOff(x *exchange) {
	sendHalf(x)
	panic(http.ErrAbortHandler)
}

func stall(x *exchange) {
	sendHalf(x)
	<-x.Context().Done()
}

func flipABit(x *exchange) {
	b := x.forward()
	b[len(b)-100] ^= 1
	x.respond(b)
}

func failParts(lost bool) func(*exchange) {
	return func(x *exchange) {
		var q admin.BackupPartsRequest
		json.Unmarshal(x.body, &q)
		w := backuppart.NewWriter(x.ResponseWriter)
		for _, p := range q.Parts {
			w.Begin(backuppart.Header{Ref: p.Ref})
			w.Write(make([]byte, p.Size/2))
			w.Fail(&backuppart.Failure{Lost: lost, Reason: "too few chunks"})
		}
		w.Close()
	}
}

func survivesBrokenStreams(t *testing.T, s *site) {
	s.put(slices.Repeat([]int{200_000}, 9)...)
	s.backUp(s.intercept(map[string]func(*exchange){
		"start":    inTurn(t, unavailable),
		"renew":    inTurn(t, unavailable),
		"snapshot": inTurn(t, stall, unavailable, breakOff),
		"parts":    inTurn(t, stall, unavailable, breakOff, sendHalf, failParts(false), flipABit),
		"report":   inTurn(t, unavailable),
	}), options{Timeout: 2 * time.Second})
	s.wantOnlyCurrentData()
}

func continuesAfterAFailure(t *testing.T, s *site) {
	s.put(slices.Repeat([]int{200_000}, 5)...)
	_, err := s.try(s.intercept(map[string]func(*exchange){"parts": breakOff}), options{Timeout: time.Second})
	if !errors.Is(err, admin.ErrUnavailable) {
		t.Fatalf("a backup whose last part never arrives ends with %v", err)
	}
	if next := s.backUp(s.Admin(1), options{}); next.Number != 1 || next.Copied > 600_000 {
		t.Errorf("the next backup: %+v", next)
	}
	s.wantOnlyCurrentData()
}

func isIncompleteWithoutAPart(t *testing.T, s *site) {
	s.put(100, 200)
	s.backUp(s.Admin(1), options{Keep: 1})
	s.put(300)
	for _, lost := range []bool{true, false} {
		b, err := s.try(s.intercept(map[string]func(*exchange){
			"parts":  failParts(lost),
			"report": func(*exchange) { t.Error("an incomplete backup was reported") },
		}), options{Timeout: time.Second})
		if err != nil || b.Complete() || len(b.Damage.Lost) != 1 || b.Damage.Lost[0].Key != "0" {
			t.Errorf("backup: %+v, %v", b, err)
		}
	}
	if lost := s.lostKeys(1); len(lost) > 0 {
		t.Errorf("the complete backup has lost %q", lost)
	}
}

func survivesStoppedNodes(t *testing.T, s *site) {
	s.put(100, 2<<20)
	var restart sync.Once
	s.backUp(s.Admin(3), options{Progress: func(status nodebackup.Status) {
		if status.Total > 0 {
			restart.Do(func() { s.Must(errors.Join(s.Kill(3), s.Start(3))) })
		}
	}})
	s.wantOnlyCurrentData()

	s.WaitReady()
	s.put(100, 2<<20)
	s.Must(s.Kill(3))
	for range 2 {
		if b := s.backUp(s.Admin(1), options{Keep: 1}); !strings.Contains(strings.Join(b.Warnings, "\n"), "node3") {
			t.Errorf("the warnings are %q", b.Warnings)
		}
	}
	s.wantOnlyCurrentData()
	s.onBackup(0, func(_ *nodebackup.Dir, m *nodebackup.Manifest) {
		if m.Nodes != 3 || len(m.Others) != 2 || m.Others[1].Node.DataDir != s.Dir(3) {
			t.Errorf("the backup of %d nodes lacks the settings of the offline one", m.Nodes)
		}
	})
}
