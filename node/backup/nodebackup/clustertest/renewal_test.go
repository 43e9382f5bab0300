package clustertest

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// beforeTheData returns a Progress that blocks the backup once, after its snapshot.
func beforeTheData(block func()) nodebackup.Progress {
	var once sync.Once
	return func(status nodebackup.Status) {
		if status.Total > 0 {
			once.Do(block)
		}
	}
}

// backUpWithALapse tells a backup that its hold lasts a second, and blocks it until it has not renewed that for longer.
func (s *site) backUpWithALapse(routes map[string]func(*exchange), meanwhile func()) (nodebackup.Created, error) {
	var hold atomic.Pointer[string]
	var renewed atomic.Pointer[time.Time]
	routes["start"] = func(x *exchange) {
		var start admin.BackupStart
		json.Unmarshal(x.forward(), &start)
		start.HoldSeconds = 1
		hold.Store(&start.Hold)
		json.NewEncoder(x.ResponseWriter).Encode(start)
	}
	routes["renew"] = func(x *exchange) {
		x.respond(x.forward())
		renewed.Store(new(time.Now()))
	}
	return s.try(s.intercept(routes), options{Progress: beforeTheData(func() {
		renewed.Store(new(time.Now()))
		testwait.Until(s.T, "the renewals stop", func() bool { return time.Since(*renewed.Load()) > 1500*time.Millisecond })
		if s.Nodes == 1 { // for which ending and expiring are the same
			_, err := admin.EndBackup.Call(s.T.Context(), s.Admin(1), *hold.Load())
			s.Must(err)
		}
		meanwhile()
	})})
}

func (s *site) freeGarbage() error {
	_, err := admin.SkipGrace.Call(s.T.Context(), s.Admin(s.Nodes), admin.None{})
	return err
}

func TestABackupThatStalls(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			s := startSite(t, nodes)
			s.run(t, "goes on", goesOnAfterALapse)
			s.run(t, "is not complete without freed data", isNotCompleteAfterALoss)
			s.run(t, "ends", endsWhenItHangs)
		})
	}
}

func goesOnAfterALapse(t *testing.T, s *site) {
	s.put(100_000)
	b, err := s.backUpWithALapse(map[string]func(*exchange){}, func() {})
	if err != nil || !b.Complete() || !strings.Contains(fmt.Sprint(b.Warnings), "lost its hold") {
		t.Errorf("backup: %+v, %v", b, err)
	}
	s.wantOnlyCurrentData()
}

func isNotCompleteAfterALoss(t *testing.T, s *site) {
	s.put(100_000)
	b, err := s.backUpWithALapse(map[string]func(*exchange){"parts": failParts(true)}, func() {
		if s.Nodes == 1 {
			s.remove("0")
			s.Must(s.freeGarbage())
		}
	})
	if err == nil && b.Complete() || !strings.Contains(fmt.Sprint(b.Warnings, err), "deleted meanwhile") {
		t.Errorf("backup: %+v, %v", b, err)
	}
}

func endsWhenItHangs(t *testing.T, s *site) {
	s.put(100_000)
	refusal := make(chan error)
	_, err := s.try(s.Admin(1), options{StallTimeout: 3 * time.Second, Progress: beforeTheData(func() { refusal <- s.freeGarbage() })})
	if !strings.Contains(fmt.Sprint(err), `no progress for 3s at the stage "Copying and verifying data"`) {
		t.Fatalf("the backup ends with %v", err)
	}
	s.Must(s.freeGarbage())
	if err := <-refusal; !strings.Contains(fmt.Sprint(err), "on the machine of node node1") {
		t.Errorf("freeing garbage during the backup: %v", err)
	}
	testwait.Until(t, "the next backup works", func() bool {
		_, err := s.try(s.Admin(1), options{})
		return err == nil
	})
	s.wantOnlyCurrentData()
}
