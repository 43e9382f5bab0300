package migrate

import (
	"context"
	"errors"
	"net/url"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

var errSecondListing = errors.New("the second listing has begun")

// indexRegistry follows the index of one migration.
type indexRegistry struct {
	Registry
	row     metadata.Migration
	refusal error // of a page with versions
}

func (*indexRegistry) Knows(metadata.Version) bool { return true }

func (r *indexRegistry) IndexStubs(_ context.Context, _ metadata.Migration, page []metadata.SourceVersion, next metadata.ListPosition, _ bool) (metadata.Migration, error) {
	if len(page) > 0 && r.refusal != nil {
		return r.row, r.refusal
	}
	r.row.Step++
	r.row.Position = next
	return r.row, nil
}

func (*indexRegistry) ClassifyVersions(context.Context, metadata.Migration, []metadata.SourceVersion) ([]metadata.Verdict, error) {
	return nil, errSecondListing
}

func (r *indexRegistry) ConcludeMigration(context.Context, metadata.Migration, metadata.Conclusion, int64) (metadata.Migration, error) {
	r.row.State = metadata.MigrationCopying
	return r.row, nil
}

func TestOnlyAnUndisturbedIndexOfAVolumeIsListedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		scheme        string
		step          uint64
		damaged       bool
		refusal, want error
	}{
		"undisturbed":       {scheme: "file"},
		"another store":     {scheme: "http", want: errSecondListing},
		"resumed":           {scheme: "file", step: 1, want: errSecondListing},
		"an unreadable key": {scheme: "file", damaged: true, want: errSecondListing},
		"a refused page":    {scheme: "file", refusal: metadata.ErrInvalid, want: errSecondListing},
	} {
		t.Run(name, func(t *testing.T) {
			w := volumetest.New(t, volumetest.Options{})
			w.Bucket("bkt", volumetest.Settings{})
			if w.Put("bkt", "k", volumetest.Object{}); c.damaged {
				w.DamageMetadata("bkt", "k")
			}
			volume, err := miniovolume.Open(w.Dir, miniovolume.Keys{})
			if err != nil {
				t.Fatal(err)
			}
			defer volume.Close()
			r := &indexRegistry{row: metadata.Migration{State: metadata.MigrationIndexing, Step: c.step}, refusal: c.refusal}
			m := New(Config{Registry: r, Source: func(context.Context, string, string) (source.Bucket, error) {
				client, err := remote.NewLocal(url.URL{Scheme: c.scheme}, volume.Transport(), 0).WithBucket("bkt")
				return source.New(client, "", ""), err
			}})
			j := &job{m: m, slots: targetSlots{indexes: make(chan struct{}, 1)}}
			for err == nil && r.row.State == metadata.MigrationIndexing {
				err = j.index(t.Context(), r.row)
			}
			if !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}
