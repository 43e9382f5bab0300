package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
)

const (
	versionsPerBatch = 512
	parallelKeys     = 16 // their commands share writes to the registry's log
)

// surveyOptions says what a survey does besides taking over MinIO's changes.
type surveyOptions struct {
	copyMissing bool     // import the originals that are absent without proof
	choice      *choice  // decides conflicts
	run         *freeRun // verifies copies, and may delete originals
}

// survey is one comparison of a bucket in three places: the volume, the registry and the previous inventory. It takes
// over what only MinIO has changed, and writes the next inventory.
type survey struct {
	*Takeover
	surveyOptions
	bucket      string
	first       metadata.Migration // the migration when the survey began; zero if the bucket had none
	gone        bool               // the bucket does not exist here
	inventoried bool               // there is a previous inventory
	partlyFreed bool

	opening sync.Mutex
	open    metadata.Migration // the result of openMigration
}

// item is one key during a survey.
type item struct {
	object    miniovolume.Object    // has only the key if the volume lacks it
	versions  []miniovolume.Version // as they are listed; each belongs to the entry of `after` with the same index
	concealed bool                  // the key or its folder cannot be read
	before    record
	after     record
	freed     bool // its files have been deleted
}

// surveyAll surveys each bucket whose index is complete.
func (t *Takeover) surveyAll(ctx context.Context, o surveyOptions) error {
	for _, bucket := range t.bucketNames() {
		if err := t.surveyBucket(ctx, bucket, o); err != nil {
			return err
		}
	}
	return nil
}

func (t *Takeover) surveyBucket(ctx context.Context, bucket string, o surveyOptions) error {
	err := (&survey{Takeover: t, surveyOptions: o, bucket: bucket}).compare(ctx)
	if errors.Is(err, errInventoryDamaged) {
		t.log.Warn("comparing a bucket with the MinIO volume without its inventory", "bucket", bucket, "err", err)
		err = (&survey{Takeover: t, surveyOptions: o, bucket: bucket}).compare(ctx)
	}
	if err != nil {
		return fmt.Errorf("compare bucket %q with the MinIO volume: %w", bucket, err)
	}
	return nil
}

func (s *survey) compare(ctx context.Context) (err error) {
	if s.first, s.gone, err = s.migrationOf(ctx, s.bucket); err != nil || isIndexing(s.first) {
		return err
	}
	previous, err := s.openInventory(s.bucket)
	if err != nil {
		return err
	}
	defer previous.close()
	s.inventoried = previous.exists()
	if s.partlyFreed, err = miniovolume.ReadPartlyFreed(s.cfg.Dir); err != nil {
		return err
	}
	if err := s.followVersioning(ctx); err != nil {
		return err
	}
	result := s.newSummary(s.bucket, s.gone)
	result.basis = progressOf(s.first)
	err = s.writeInventory(s.bucket, func(add func(record) error) error {
		return s.inBatches(ctx, previous, func(batch []*item) error {
			return s.handle(ctx, batch, func(r record) error {
				result.add(r)
				return add(r)
			})
		})
	})
	if err == nil {
		s.setSummary(result)
	}
	return err
}

// inBatches limits the bytes of a batch too, because a free run needs space for all its copies at once.
func (s *survey) inBatches(ctx context.Context, previous inventoryReader, handle func([]*item) error) error {
	var batch []*item
	versions, spaceLeft := 0, s.run.batchSpace()
	err := s.join(ctx, s.bucket, previous, func(it *item) error {
		need := int64(0)
		for _, v := range it.versions {
			need += spaceFor(v.Size)
		}
		if len(batch) > 0 && (versions >= versionsPerBatch || need > spaceLeft) {
			if err := handle(batch); err != nil {
				return err
			}
			batch, versions, spaceLeft = nil, 0, s.run.batchSpace()
		}
		batch = append(batch, it)
		versions += max(1, len(it.versions), len(it.before.Entries))
		spaceLeft -= need
		return nil
	})
	if err != nil {
		return err
	}
	return handle(batch)
}

func (s *survey) handle(ctx context.Context, batch []*item, add func(record) error) error {
	group, working := errgroup.WithContext(ctx)
	group.SetLimit(parallelKeys)
	for _, it := range batch {
		group.Go(func() error {
			if err := s.merge(working, it); err != nil || s.run == nil {
				return err
			}
			return s.verifyKey(working, it)
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if s.run != nil {
		if err := s.run.endBatch(s.bucket, batch); err != nil {
			return err
		}
	}
	for _, it := range batch {
		if it.freed || len(it.after.Entries) == 0 && it.after.Leftover == "" {
			continue
		}
		if err := add(it.after); err != nil {
			return err
		}
	}
	return nil
}

// join visits, in order, each key that the volume or the inventory has.
func (t *Takeover) join(ctx context.Context, bucket string, inventory inventoryReader, visit func(*item) error) error {
	next, err := inventory.next()
	if err != nil {
		return err
	}
	var unreadableFolder string
	// visitRecords visits the records before a key, or all if it is "".
	visitRecords := func(key string) (err error) {
		for err == nil && next.Key != "" && (key == "" || next.Key < key) {
			concealed := unreadableFolder != "" && strings.HasPrefix(next.Key, unreadableFolder)
			if err = visit(&item{object: miniovolume.Object{Key: next.Key}, concealed: concealed, before: next}); err == nil {
				next, err = inventory.next()
			}
		}
		return err
	}
	for o, err := range t.volume.WalkAll(bucket, "") {
		if errors.Is(err, miniovolume.ErrNoBucket) {
			break
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if err := visitRecords(o.Key); err != nil {
			return err
		}
		it := &item{object: o, versions: o.Listed(), concealed: o.Unreadable != nil}
		if it.concealed && strings.HasSuffix(o.Key, "/") {
			unreadableFolder = o.Key
		}
		if next.Key == o.Key {
			it.before = next
			if next, err = inventory.next(); err != nil {
				return err
			}
		}
		if err := visit(it); err != nil {
			return err
		}
	}
	return visitRecords("")
}
