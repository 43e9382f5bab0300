package takeover

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// makeUnreadable replaces a file with a link to itself, which not even root can read.
func makeUnreadable(t *testing.T, name string) {
	t.Helper()
	noError(t, os.RemoveAll(name))
	if err := os.Symlink(filepath.Base(name), name); err != nil {
		t.Skipf("SKIPPED: cannot create a symbolic link: %v", err)
	}
}

func TestAnUnreadableFormatIsNotTakenForAnUnfreedVolume(t *testing.T) {
	dir := volumetest.New(t, volumetest.Options{}).Dir
	makeUnreadable(t, systemPath(dir, "format.json"))
	if _, err := freeingHasBegun(dir); err == nil {
		t.Error("catch-up --delete may remove the only copies")
	}
	if !miniovolume.IsPartlyFreed(dir) {
		t.Error("the way back to MinIO is offered")
	}
	takeover := &Takeover{cfg: Config{Dir: dir, DataDir: t.TempDir()}, state: state{Phase: phaseDeleting}}
	if takeover.resumePhase() == nil {
		t.Error("the phase was changed")
	}
	noError(t, os.Mkdir(takeover.inventoryDir(), 0o700))
	noError(t, datadir.SaveNote(takeover.inventoryDir(), journalName, "files"))
	if takeover.finishDeletion() == nil {
		t.Error("the journal was deleted")
	}
}

func TestUnreadableSettingsAreNotTakenForDeletedOnes(t *testing.T) {
	dir := volumetest.New(t, volumetest.Options{}).Dir
	noError(t, retire(dir))
	makeUnreadable(t, systemPath(dir, "buckets"))
	takeover := &Takeover{cfg: Config{Dir: dir, DataDir: t.TempDir()}, state: state{Phase: phaseDeleting}}
	if takeover.resumePhase() == nil {
		t.Error("an interrupted free of release 0.5 continues without a verification")
	}
}

func TestAnIOErrorDoesNotProveThatADroppedOriginalIsWorthless(t *testing.T) {
	run := &freeRun{FreeRequest: admin.FreeRequest{DiscardUncopied: true}, id: 1}
	for cause, want := range map[error]bool{&fs.PathError{Op: "read", Err: syscall.EIO}: false, fs.ErrInvalid: true} {
		e := entry{Outcome: dropped, Checked: run.id}
		new(survey).verifyDropped(t.Context(), &e, miniovolume.Version{Unreadable: &miniovolume.UnreadableError{Err: cause}})
		if got := run.mayDelete(e); got != want {
			t.Errorf("%v: may delete is %t", cause, got)
		}
	}
}

func TestAnAgreementEndsWhenTheCopyBecomesUnreadableToo(t *testing.T) {
	run := &freeRun{FreeRequest: admin.FreeRequest{DiscardUncopied: true}, reports: 1}
	e := entry{Outcome: unverified, Doubt: originalUnreadable, Reason: "one: wording", Report: 1}
	if e.setUnverified(originalUnreadable, "another wording"); !run.mayDelete(e) {
		t.Error("the same finding needs a new agreement")
	}
	if e.setUnverified(bothUnreadable, "another wording"); run.mayDelete(e) {
		t.Error("the agreement covers the last copy")
	}
}
