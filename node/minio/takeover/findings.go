package takeover

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
)

// summary is what the status shows of one inventory. It does not change once it is published. Each list has at most
// maxNamed items.
type summary struct {
	bucket   string
	gone     bool     // the bucket does not exist here
	basis    progress // of the migration before the survey; zero if the inventory is from an earlier start
	maxSpace int64    // the most that the copies of one key can get

	countsCopied bool // maxSpace includes the originals that are copied

	pending, findings int64

	uncopied, conflicts, deleted, tooLarge, leftovers []string
}

func (t *Takeover) newSummary(bucket string, gone bool) *summary {
	available, err := t.space.available(minimumShare)
	rows, errRows := t.migrations()
	if err != nil || errRows != nil { // the copy reports both
		return &summary{bucket: bucket, gone: gone, maxSpace: math.MaxInt64}
	}
	countsCopied := !miniovolume.IsPartlyFreed(t.cfg.Dir)
	if countsCopied {
		for _, row := range rows {
			available += row.Copied.Bytes // their originals can be freed
		}
	}
	return &summary{bucket: bucket, gone: gone, maxSpace: available, countsCopied: countsCopied}
}

// loadSummaries publishes the summaries of the inventories from an earlier start.
func (t *Takeover) loadSummaries(ctx context.Context) error {
	for _, bucket := range t.bucketNames() {
		if t.summaryOf(bucket) != nil {
			continue
		}
		if err := t.loadSummary(ctx, bucket); errors.Is(err, errInventoryDamaged) {
			t.log.Warn("deleted the inventory of a bucket of the MinIO volume", "bucket", bucket, "err", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (t *Takeover) loadSummary(ctx context.Context, bucket string) error {
	row, gone, err := t.migrationOf(ctx, bucket)
	if err != nil || isIndexing(row) {
		return err
	}
	inventory, err := t.openInventory(bucket)
	if err != nil || !inventory.exists() {
		return err
	}
	defer inventory.close()
	for result := t.newSummary(bucket, gone); ctx.Err() == nil; {
		r, err := inventory.next()
		if err != nil {
			return err
		}
		if r.Key == "" {
			t.setSummary(result)
			return nil
		}
		result.add(r)
	}
	return ctx.Err()
}

func (t *Takeover) setSummary(s *summary) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.summaries[s.bucket] = s
}

// summaryOf returns nil until the bucket has been surveyed.
func (t *Takeover) summaryOf(bucket string) *summary {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.summaries[bucket]
}

// describes reports whether the summary, which may be nil, still holds for a migration.
func (s *summary) describes(row metadata.Migration) bool {
	return s != nil && (s.basis == progressOf(row) || !isOpenMigration(row) && s.pending == 0 && s.findings == 0)
}

func (s *summary) add(r record) {
	if r.Leftover != "" {
		s.leftovers = appendNamed(s.leftovers, fmt.Sprintf("%q has data without xl.meta, as an interrupted upload leaves it. It is no object, and its files are kept", r.Leftover))
	}
	need, space := int64(0), s.maxSpace
	for _, e := range r.Entries {
		if e.Presence == inVolume && e.Outcome == pending {
			s.pending++
			need += spaceFor(e.Original.Size)
		}
		if e.Presence == inVolume && e.Outcome == copied && s.countsCopied {
			space -= e.Original.Size // its original stays until the whole key is copied
		}
		if e.Presence == removed && e.Outcome == copied {
			s.deleted = appendNamed(s.deleted, s.name(r.Key, e))
		}
		if e.isFinding() {
			s.addFinding(r.Key, e)
		}
	}
	if need > max(0, space) {
		s.tooLarge = appendNamed(s.tooLarge, describeTooLarge(s.bucket, r.Key, need-space))
	}
}

func (s *summary) name(key string, e entry) string {
	return fmt.Sprintf("%q (version %s)", s.bucket+"/"+key, e.Original.ID)
}

func (s *summary) addFinding(key string, e entry) {
	s.findings++
	switch {
	case s.gone:
		s.uncopied = []string{fmt.Sprintf("bucket %q was deleted here before its copy ended or before MinIO changed it, or the restored registry lacks it (versions: %d)", s.bucket, s.findings)}
	case e.Conflict != noConflict:
		s.conflicts = appendNamed(s.conflicts, s.name(key, e)+": "+describeFinding(e))
	default:
		s.uncopied = appendNamed(s.uncopied, s.name(key, e)+": "+describeFinding(e))
	}
}

func describeFinding(e entry) (text string) {
	change := "MinIO wrote it at "
	if e.Original.Marker {
		change = "MinIO deleted the key at "
	}
	change += e.Original.time().Format(time.RFC3339)
	switch {
	case e.Conflict == contentConflict:
		text = change + ", but here the key is deleted or has other data"
	case e.Conflict == orderConflict:
		text = change + ", and a client has changed the key here; both versions are kept"
	case e.Conflict == labelConflict:
		text = "MinIO has changed its tags or its lock, and they differ here"
	case e.Outcome == unverified:
		return e.Reason
	case e.Outcome == damaged:
		text = "MinIO's file is intact, but its copy cannot be read"
	case e.Outcome == dropped:
		text = "it was given up before it was copied"
	case e.Original.ETag == miniovolume.UnknownETag:
		text = "MinIO's metadata cannot be read"
	default:
		text = "it is not here, and nothing proves that a client deleted it"
	}
	if e.Reason != "" {
		text += ": " + e.Reason
	}
	return text
}

// appendNamed appends as many texts as maxNamed allows.
func appendNamed(list []string, texts ...string) []string {
	return append(list, texts[:min(len(texts), max(0, maxNamed-len(list)))]...)
}

// lostFindings describes the migrations that are open although MinIO's files are deleted. They come from a backup
// that was made during the copy.
func lostFindings(rows map[string]metadata.Migration) (all []string) {
	const (
		cause  = "bucket %q was restored from a backup that was made during its copy, and MinIO's files have been deleted since. "
		remedy = " lost unless you restore a newer backup. If you have none, give them up with: partctl migrate cancel --bucket %[1]s"
	)
	for _, name := range sortedKeys(rows) {
		switch row := rows[name]; {
		case row.State == metadata.MigrationFinished:
		case row.State != metadata.MigrationCopying:
			all = append(all, fmt.Sprintf(cause+"All its versions are"+remedy, name))
		case row.Left.Versions > 0:
			all = append(all, fmt.Sprintf(cause+"The versions that were not copied yet (%d) are"+remedy, name, row.Left.Versions))
		default:
			all = append(all, fmt.Sprintf(cause+"Nothing was left to copy, but the final comparison is no longer possible. "+
				"Restore a newer backup, or run: partctl migrate finish --bucket %[1]s --skip-check", name))
		}
	}
	return all[:min(len(all), maxNamed)]
}
