package takeover

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/miniovolume"
	"github.com/partstore/partstore/internal/miniovolume/volumetest"
)

func TestTheSpaceCheckCountsUncompressedSizes(t *testing.T) {
	const size = 1 << 20
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("logs", volumetest.Settings{})
	w.Put("logs", "a", volumetest.Object{Data: make([]byte, size), Compress: true})
	w.Put("logs", "b", volumetest.Object{Data: make([]byte, size), Compress: true})
	v, err := miniovolume.Open(w.Dir, miniovolume.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	for _, tc := range []struct {
		free           int64
		time           time.Duration
		refused, warns bool
	}{
		{3 * size, time.Hour, false, false},
		{2 * size, time.Hour, true, false},
		{2 * size, -time.Hour, false, true},
		{size, -time.Hour, true, false},
	} {
		warnings, err := checkSpace(v, []miniovolume.Bucket{{Name: "logs"}}, spaceReserve+tc.free, time.Now().Add(tc.time))
		if (err != nil) != tc.refused || (len(warnings) > 0) != tc.warns {
			t.Errorf("%+v: %q, %v", tc, warnings, err)
		}
	}
}

func TestADeletedUserIsLeftOutOfAResync(t *testing.T) {
	files := identities{"iam-assets/users.json": []byte(`{"dev":1,"ops":2}`), "iam-assets/groups.json": []byte(`{"dev":3}`)}
	archive, err := files.without([]string{"user/dev"})
	if err != nil {
		t.Fatal(err)
	}
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"iam-assets/users.json": `{"ops":2}`, "iam-assets/groups.json": `{"dev":3}`} {
		if got, err := fs.ReadFile(r, name); string(got) != want {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
}
