package takeover

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

func TestOnlyTheIndexMustFit(t *testing.T) {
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
		free    int64
		time    time.Duration
		refused bool
	}{
		{2 * spacePerVersion, time.Hour, false},
		{spacePerVersion, time.Hour, true},
		{spacePerVersion, -time.Hour, false},
		{0, -time.Hour, true},
	} {
		err := checkIndexSpace(v, []miniovolume.Bucket{{Name: "logs"}}, spaceReserve+tc.free, time.Now().Add(tc.time))
		if (err != nil) != tc.refused {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}
