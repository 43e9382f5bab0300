package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/node/admin"
)

const retiredFormat = `{"version":"1","format":"moved-to-partstore","note":"The objects are now in ../.partstore, which only Partstore can read."}` + "\n"

// startUnfinished starts a server whose migration of the bucket photos stays open, because two objects cannot be copied.
func startUnfinished(t *testing.T) (*volumetest.Writer, volumeServer) {
	t.Helper()
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("photos", volumetest.Settings{})
	w.Put("photos", "a", volumetest.Object{Data: []byte("data"), SSEC: true})
	w.Put("photos", "b", volumetest.Object{Data: []byte("data"), SSEC: true})
	s := startOnVolume(t, w.Dir)
	s.await(admin.TakeoverIncomplete)
	return w, s
}

func (s volumeServer) wantOneFinding(text string) {
	s.Helper()
	if got := s.await(admin.TakeoverIncomplete); len(got.Uncopied) != 1 || !strings.Contains(got.Uncopied[0], text) {
		s.Fatalf("want one finding with %q: %+v", text, got)
	}
}

func TestAnOpenMigrationOnAFreedVolumeNeedsAttention(t *testing.T) {
	t.Parallel()
	w, s := startUnfinished(t)
	s.kill()
	// The data directory is now like a backup from during the copy that was restored into a freed volume.
	w.WriteFile(".minio.sys/format.json", []byte(retiredFormat))
	s = startOnVolume(t, w.Dir)
	s.wantOneFinding("(2) are lost unless you restore a newer backup")
	status, err := s.admin.Status(t.Context())
	if s.must(err); !status.Takeover.NeedsAttention {
		t.Errorf("the status has no warning: %+v", status.Takeover)
	}
	_, err = s.admin.CancelMigration(t.Context(), "photos")
	s.must(err)
	s.await(admin.TakeoverFreed)
}

func TestABucketDeletedDuringItsCopyIsOneFinding(t *testing.T) {
	t.Parallel()
	const finding = `bucket "photos" was deleted here before its copy ended`
	_, s := startUnfinished(t)
	deleteBucket := func() {
		_, err := s.admin.DropFailed(t.Context(), "photos")
		s.must(err)
		expectS3(t, volumeRoot, "DELETE", s.url+"/photos", 204)
	}
	deleteBucket()
	s.wantOneFinding(finding)
	s.must(s.free(false))
	s.wantOneFinding(finding)

	_, err := s.admin.StartMigrationFor(t.Context(), admin.MigrationStart{Bucket: "photos", From: admin.TakeoverTarget})
	s.must(err)
	if got := s.await(admin.TakeoverIncomplete); got.Failed != 2 || len(got.Uncopied) != 0 {
		t.Fatalf("want the bucket to be indexed again, and no finding: %+v", got)
	}
	deleteBucket()
	s.must(s.free(true))
	if got := s.await(admin.TakeoverFreed); len(got.Kept) != 0 {
		t.Errorf("kept %q", got.Kept)
	}
}

func TestAPausedBucketWithNothingLeftFinishes(t *testing.T) {
	t.Parallel()
	w, s := startUnfinished(t)
	_, err := s.admin.PauseMigration(t.Context(), "photos")
	s.must(err)
	expectS3(t, volumeRoot, "DELETE", s.url+"/photos/a", 204)
	expectS3(t, volumeRoot, "DELETE", s.url+"/photos/b", 204)
	s.kill()
	s = startOnVolume(t, w.Dir)
	s.await(admin.TakeoverCopied)
	s.must(s.free(false))
	s.await(admin.TakeoverFreed)
}
