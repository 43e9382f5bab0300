package changes

import (
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/target"
)

// BenchmarkIndexVolume measures how long a bucket of a MinIO volume is closed to clients.
func BenchmarkIndexVolume(b *testing.B) {
	const objects, interval = 50_000, 20 * time.Millisecond
	w := volumetest.New(b, volumetest.Options{})
	w.Bucket("data", volumetest.Settings{})
	for i := range objects {
		w.Put("data", fmt.Sprintf("year/%d/%d/%d", i%12, i%31, i), volumetest.Object{Data: make([]byte, 100), Inline: true})
	}
	for b.Loop() {
		b.StopTimer()
		c := testcluster.Start(b, 1, layout.Scheme{}, func(c *node.Config) { c.FeedInterval = interval })
		client := c.Admin(1)
		_, err := client.AddTarget(b.Context(), admin.TargetRequest{Name: "old", Type: "s3", URL: new(target.VolumeURL(w.Dir))})
		c.Must(err)
		b.StartTimer()
		m, err := client.StartMigrationFor(b.Context(), admin.MigrationStart{Bucket: "data", From: "old"})
		for err == nil && m.Indexed.IsZero() {
			time.Sleep(interval)
			m, err = client.Migration(b.Context(), "data", 0)
		}
		b.StopTimer()
		if c.Must(err); m.Total.Versions != objects {
			b.Fatalf("indexed %d objects", m.Total.Versions)
		}
		c.Must(c.Stop(1))
		b.StartTimer()
	}
}
