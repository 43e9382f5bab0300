package main

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// damageCopy changes the stored bytes of the object that contains text. The server must be stopped.
func damageCopy(t *testing.T, dir, text string) {
	t.Helper()
	found := false
	err := filepath.WalkDir(filepath.Join(dir, datadir.VolumeDataDir, datadir.StoreDir), func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(name)
		if at := bytes.Index(data, []byte(text)); at >= 0 {
			data[at]++
			found, err = true, os.WriteFile(name, data, 0o600)
		}
		return err
	})
	if err != nil || !found {
		t.Fatalf("cannot damage the copy: %v", err)
	}
}

func TestDiscardingOneObjectRepairsAnother(t *testing.T) {
	t.Parallel()
	w, text := volumetest.New(t, volumetest.Options{}), rand.Text()
	w.Bucket("photos", volumetest.Settings{})
	w.Put("photos", "junk", volumetest.Object{Data: []byte("data"), SSEC: true})
	w.Put("photos", "wanted", volumetest.Object{Data: []byte(text)})
	w.Put("photos", "half", volumetest.Object{Data: []byte("never acknowledged")})
	leftover := w.DataFile("photos", "half")
	if err := os.Remove(filepath.Join(w.Dir, w.MetadataFile("photos", "half"))); err != nil {
		t.Fatal(err)
	}
	s := startOnVolume(t, w.Dir)
	s.wantNamed(s.await(admin.TakeoverIncomplete).Warnings, filepath.Dir(leftover))
	s.kill()
	damageCopy(t, w.Dir, text)

	s = startOnVolume(t, w.Dir)
	_, err := s.admin.DropFailed(t.Context(), "photos")
	s.must(errors.Join(err, s.free(true)))
	got := s.await(admin.TakeoverFreed)
	s.want("/photos/wanted", text)
	if _, err := os.Stat(got.Backup); err != nil || len(got.Kept) != 1 || got.Kept[0] != leftover {
		t.Errorf("want a backup, and only %s kept: %+v, %v", leftover, got, err)
	}
}

func TestAnAgreementCoversOnlyWhatWasReported(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("photos", volumetest.Settings{})
	s := startOnVolume(t, w.Dir)
	s.await(admin.TakeoverCopied)
	s = s.afterMinIO(w, func() {
		s.must(os.WriteFile(filepath.Join(w.Dir, datadir.VolumeDataDir, datadir.TakeoverInventory, "photos.inventory"), []byte("damaged"), 0o600))
		for i := range 1001 {
			putAll(w, "photos", "old", fmt.Sprint(i))
		}
	})
	wantRefusal := func(findings int64) {
		t.Helper()
		s.must(s.free(true))
		if got := s.await(admin.TakeoverIncomplete); got.Findings != findings || len(got.Uncopied) != 1000 || got.PartlyFreed {
			t.Fatalf("want %d findings and no deletion, got %d: %s", findings, got.Findings, got.Refusal)
		}
	}
	wantRefusal(1001)
	s = s.afterMinIO(w, func() { // this finding is beyond the end of the list
		putAll(w, "photos", "new", "last")
		w.DamageMetadata("photos", "last")
	})
	wantRefusal(1002)
	s.must(s.free(true))
	if got := s.await(admin.TakeoverFreed); len(got.Kept) != 0 {
		t.Errorf("kept %q", got.Kept)
	}
}

// Release 0.5 wrote no inventory and no cluster ID, and retired the volume before it deleted the objects in its list.
func TestAnInterruptedFreeOfRelease05IsVerifiedAgain(t *testing.T) {
	t.Parallel()
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("photos", volumetest.Settings{})
	putAll(w, "photos", "data", "absent", "present")
	s := startOnVolume(t, w.Dir)
	s.await(admin.TakeoverCopied)
	s.do("DELETE", "/photos/absent", "")
	s.kill()
	dataDir := filepath.Join(w.Dir, datadir.VolumeDataDir)
	state := strings.Replace(datadir.LoadNotes(dataDir)[datadir.TakeoverNote], `"cluster":`, `"phase":"deleting","ignored":`, 1)
	s.must(errors.Join(datadir.SaveNote(dataDir, datadir.TakeoverNote, state), os.RemoveAll(filepath.Join(dataDir, datadir.TakeoverInventory))))
	s.must(datadir.SaveNote(dataDir, datadir.TakeoverList, `"photos/absent"`+"\n"))
	w.WriteFile(".minio.sys/format.json", []byte(retiredFormat))

	s = startOnVolume(t, w.Dir)
	s.wantNamed(s.await(admin.TakeoverIncomplete).Uncopied, "photos/absent")
	_, err := admin.CopyMissingFromVolume.Call(t.Context(), s.admin, admin.None{})
	s.must(err)
	s.await(admin.TakeoverCopied)
	s.must(s.free(false))
	s.await(admin.TakeoverFreed)
	s.want("/photos/absent", "data")
}

func (s volumeServer) wantFreeAsCopiedRefused(w *volumetest.Writer, named string) {
	s.Helper()
	before := minioFiles(s.T, w.Dir)
	_, err := admin.FreeVolume.Call(s.Context(), s.admin, admin.FreeRequest{AsCopied: true})
	s.must(err)
	got := s.await(admin.TakeoverIncomplete)
	if !strings.Contains(fmt.Sprint(got.Refusal, got.Uncopied), named) || !maps.Equal(before, minioFiles(s.T, w.Dir)) {
		s.Fatalf("want a refusal with %q, and unchanged files: %+v", named, got)
	}
}

func TestFreeingAsCopiedRefusesUntilNothingIsInItsWay(t *testing.T) {
	t.Parallel()
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("photos", volumetest.Settings{})
	w.Put("photos", "repaired", volumetest.Object{Data: []byte("data")})
	w.Put("photos", "rots", volumetest.Object{Data: []byte("data")})
	w.DamageData("photos", "repaired")
	s := startOnVolume(t, w.Dir)
	s.await(admin.TakeoverIncomplete)
	s.wantFreeAsCopiedRefused(w, "photos/repaired")

	_, err := s.admin.PauseMigration(t.Context(), "photos")
	s.must(err)
	w.DamageData("photos", "repaired") // this changes the byte back
	s.wantFreeAsCopiedRefused(w, "is paused")

	_, err = s.admin.StartMigrationFor(t.Context(), admin.MigrationStart{Bucket: "photos"})
	s.must(err)
	w.DamageData("photos", "rots")
	s.wantFreeAsCopiedRefused(w, "photos/rots")

	_, err = admin.FreeVolume.Call(t.Context(), s.admin, admin.FreeRequest{AsCopied: true, DiscardUncopied: true})
	s.must(err)
	s.await(admin.TakeoverFreed)
	s.want("/photos/repaired", "data")
}

func TestFreeingAsCopiedKeepsAKeyUntilAllItsVersionsAreProven(t *testing.T) {
	t.Parallel()
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("photos", volumetest.Settings{Versioning: versioningEnabled})
	w.Put("photos", "mixed", volumetest.Object{Data: []byte("secret"), VersionID: volumetest.ID(1), SSEC: true})
	w.Put("photos", "mixed", volumetest.Object{Data: []byte("plain"), VersionID: volumetest.ID(2)})
	w.Put("photos", "plain", volumetest.Object{Data: []byte("plain"), VersionID: volumetest.ID(3)})
	s := startOnVolume(t, w.Dir)
	s.wantFreeAsCopiedRefused(w, "photos/mixed")

	s = s.afterMinIO(w, func() { // release 0.6 did not refuse
		const name = ".minio.sys/format.json"
		format, err := miniovolume.PartlyFreedFormat([]byte(minioFiles(t, w.Dir)[name]))
		s.must(err)
		w.WriteFile(name, format)
	})
	_, err := admin.FreeVolume.Call(t.Context(), s.admin, admin.FreeRequest{AsCopied: true})
	s.must(err)
	s.await(admin.TakeoverIncomplete)
	if files := minioFiles(t, w.Dir); files[w.DataFile("photos", "mixed")] == "" || files[w.DataFile("photos", "plain")] != "" {
		t.Fatal("want only the key plain to be freed")
	}

	s = s.afterMinIO(w, func() {}) // it tries to start, and refuses the volume
	if got := s.await(admin.TakeoverIncomplete); !got.PartlyFreed || len(got.DeletedByMinIO) > 0 {
		t.Errorf("want a partly freed volume without changes: %+v", got)
	}
	q := admin.CatchUpRequest{Bucket: "photos"}
	if c, err := admin.CatchUpMigration.Call(t.Context(), s.admin, q); err != nil || c.Left != 0 {
		t.Errorf("a freed original is a difference: %+v, %v", c, err)
	}
	q.Delete = true
	if _, err := admin.CatchUpMigration.Call(t.Context(), s.admin, q); !errors.Is(err, admin.ErrRefused) {
		t.Errorf("catch-up --delete: %v", err)
	}
	s.want("/photos/plain", "plain")
}

func TestFreeingInFSModeCreatesNoFolderObjects(t *testing.T) {
	t.Parallel()
	w := volumetest.New(t, volumetest.Options{FS: true})
	w.Bucket("photos", volumetest.Settings{})
	putAll(w, "photos", "data", "a/b/c", "a/d", "empty/")
	s := startOnVolume(t, w.Dir)
	_, err := admin.FreeVolume.Call(t.Context(), s.admin, admin.FreeRequest{AsCopied: true})
	s.must(err)
	got, listing := s.await(admin.TakeoverFreed), s.do("GET", "/photos", "").Body
	if len(got.Kept) != 0 || strings.Count(listing, "<Key>") != 3 {
		t.Errorf("kept %q, and the bucket has %s", got.Kept, listing)
	}
	s.want("/photos/a/b/c", "data")
}

// A folder that cannot be listed is indexed like this key, and stands for all the objects in it.
func TestCreatingAFolderDoesNotGiveUpAnUnreadableOne(t *testing.T) {
	t.Parallel()
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("photos", volumetest.Settings{})
	putAll(w, "photos", "", "folder/")
	w.DamageMetadata("photos", "folder/")
	s := startOnVolume(t, w.Dir)
	s.await(admin.TakeoverIncomplete)
	s.do("PUT", "/photos/folder/", "")
	s.wantFreeAsCopiedRefused(w, "photos/folder/")
	s.must(s.free(true))
	s.await(admin.TakeoverFreed)
}
