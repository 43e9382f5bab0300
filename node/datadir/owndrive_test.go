package datadir

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestChunksInTheDataDirectoryAreNeverAbandoned(t *testing.T) {
	for want, change := range map[string]func(d *testNode){
		"is still in use":      func(*testNode) {},
		"is not in store_dirs": func(d *testNode) { d.rename("data/store", "elsewhere") },
		"is in both": func(d *testNode) {
			if err := os.CopyFS(d.path("c"), os.DirFS(d.path("data/store"))); err != nil {
				t.Fatal(err)
			}
		},
	} {
		d := newTestNode(t)
		change(d)
		d.noOwnDrive = true
		if _, err := d.tryOpen("a", "b", "c"); err == nil || !strings.Contains(err.Error(), want) || d.id.Drive != d.had[StoreDir] {
			t.Errorf("OpenStores = %v, want %q and no change", err, want)
		}
	}
	if CheckNoOwnDrive(t.TempDir(), nil) == nil {
		t.Error("a node without any drive was accepted")
	}
}

func TestTheOwnStoreMovesOutAndBack(t *testing.T) {
	d := newTestNode(t)
	d.id.Registry = 0 // early releases did not set Registry
	d.save()
	d.rename("data/store", "c")
	d.noOwnDrive = true
	d.check([]string{"a", "b", "c"}, "a: a", "b: b", "c: store")
	if !d.id.lacksOwnDrive() || !d.id.Made() {
		t.Errorf("after the move: %+v", d.id)
	}
	d.check([]string{"a", "b"}, "a: a", "b: b", "c: store: missing")
	if _, err := d.tryOpen("none"); err == nil || !strings.Contains(err.Error(), "--new-drive") {
		t.Errorf("without any drive: %v", err)
	}
	d.rename("c", "data/store")
	d.noOwnDrive = false
	d.check([]string{"a", "b"}, "store: store", "a: a", "b: b")
	if d.id.Drive != d.had[StoreDir] || len(d.id.Drives) != 2 {
		t.Errorf("after the move back: %+v", d.id)
	}
}

func TestAnInterruptedStartStillGetsANewOwnStore(t *testing.T) {
	for writes := range 3 {
		d := newTestNode(t)
		d.id.Retired, d.noOwnDrive = d.id.Drive, true
		d.save()
		d.check([]string{"a", "b"}, "a: a", "b: b")
		d.rename("data/store", "old")
		d.noOwnDrive = false
		d.change = func() error {
			if writes--; writes == -1 {
				return os.ErrClosed
			}
			return nil
		}
		if _, err := d.tryOpen("a", "b"); !errors.Is(err, os.ErrClosed) {
			t.Fatalf("the start was not interrupted: %v", err)
		}
		d.check([]string{"a", "b"}, "store: new", "a: a", "b: b")
		if d.id.Drive.IsZero() || len(d.id.Drives) != 3 {
			t.Errorf("%+v", d.id)
		}
	}
}
