package takeover

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// parallelReads limits the versions that are verified at the same time.
const parallelReads = 4

var errMinIORan = errors.New("MinIO ran on the volume during the verification; stop it, and repeat the command")

// freeRun is one attempt to free the volume. It does not outlive the process, so a restart verifies again.
type freeRun struct {
	*Takeover
	admin.FreeRequest
	id      uint64 // never 0
	reports int    // how many reports the operator had seen when the run began
	reads   *semaphore.Weighted
	resumes bool // an earlier run has ended the way back to MinIO
	deletes bool // delete each key as soon as that is allowed

	// These count the keys of the last pass.
	freed, kept int64
}

// mayDelete is the one rule of freeing. An original may go if this run has verified its copy, if this registry once had
// it and a client has removed it, or if the operator was shown it and agreed.
func (r *freeRun) mayDelete(e entry) bool {
	agreed := r.DiscardUncopied && e.Report > 0 && e.Report <= r.reports
	checked := e.Checked == r.id
	if e.Conflict != noConflict && !agreed {
		return false
	}
	switch e.Outcome {
	case settled:
		return true
	case copied:
		return checked
	case dropped: // the operator gave it up by name
		return r.DiscardUncopied && checked
	case absent, unverified:
		return agreed
	}
	return false // the bucket lists the version, and only the original has its data
}

// endBatch adds the findings of a batch to the next report, and deletes the keys whose originals may all go.
func (r *freeRun) endBatch(bucket string, batch []*item) error {
	var proven []*item
	for _, it := range batch {
		allowed := true
		for i := range it.versions {
			e := &it.after.Entries[i]
			if e.isFinding() && (e.Report == 0 || e.Report > r.reports) {
				e.Report = r.reports + 1
			}
			copiedLater := r.AsCopied && !r.deletes && e.Outcome == pending && !e.isFinding()
			allowed = allowed && (copiedLater || r.mayDelete(*e))
		}
		if !allowed {
			r.kept++
		} else if len(it.versions) > 0 {
			proven = append(proven, it)
		}
	}
	if !r.deletes || len(proven) == 0 {
		return nil
	}
	if r.minioHasRun() {
		return errMinIORan
	}
	if err := r.deleteKeys(bucket, proven); err != nil {
		return fmt.Errorf("cannot delete MinIO's files: %w", err)
	}
	for _, it := range proven {
		if !it.freed {
			r.kept++
		} else if !it.concealed {
			r.freed++
		}
	}
	return nil
}

// batchSpace returns the space that the copies of one batch may take. r may be nil.
func (r *freeRun) batchSpace() int64 {
	const most = 8 << 30
	if r == nil || !r.AsCopied {
		return math.MaxInt64
	}
	available, _ := r.space.available(minimumShare) // the copy reports the error
	return min(max(available/3, 1<<20), most)
}

func (r *freeRun) pass(ctx context.Context) error {
	r.freed, r.kept = 0, 0
	return r.surveyAll(ctx, surveyOptions{run: r})
}

// free verifies the copy and deletes the objects in the volume. If none is left, the next step cleans up.
func (t *Takeover) free(ctx context.Context, q admin.FreeRequest) error {
	r := &freeRun{Takeover: t, FreeRequest: q, id: rand.Uint64() | 1, reports: t.snapshot().Reports, reads: semaphore.NewWeighted(parallelReads)}
	if err := r.prepare(ctx); err != nil {
		return err
	}
	if err := r.beginDeleting(ctx); err != nil {
		return err
	}
	r.deletes = true
	err := r.pass(ctx)
	for err == nil && r.kept > 0 && r.freed > 0 { // the space that one pass has freed lets the next copy more
		err = r.pass(ctx)
	}
	if err == nil && r.kept > 0 {
		err = r.refuse("MinIO's files are only partly deleted")
	}
	if err == nil {
		err = t.endMigrations(ctx)
	}
	if err != nil {
		return errors.Join(err, t.backUpAfterFreeing(ctx))
	}
	deleted := t.Status().DeletedByMinIO
	return t.update(func(s *state) { s.Phase, s.DeletedByMinIO = phaseDeleting, deleted })
}

// prepare returns an error unless the run may begin to delete. Without AsCopied, that needs a proof for every key.
func (r *freeRun) prepare(ctx context.Context) (err error) {
	if r.resumes, err = miniovolume.ReadPartlyFreed(r.cfg.Dir); err != nil {
		return err
	}
	r.cfg.RaiseVersion(ctx)
	if err := r.registry.Require(metadata.Version10); err != nil {
		return err
	}
	if err := r.finishDeletion(); err != nil {
		return err
	}
	if err := r.startNewBuckets(ctx); err != nil {
		return err
	}
	if err := r.CopySettings(ctx); err != nil {
		return err
	}
	if err := r.mayFree(r.FreeRequest); err != nil {
		return err
	}
	if r.AsCopied {
		if err := r.space.awaitIdle(ctx); err != nil { // the migrations are suspended, and start no further copies
			return err
		}
		if err := r.surveyAll(ctx, surveyOptions{}); err != nil {
			return err
		}
		if err := r.refuseConflicts(); err != nil || r.resumes {
			return err
		}
		return r.refuseObstacles(ctx)
	}
	r.log.Info("verifying the copy of the MinIO volume, which reads all data")
	if err := r.pass(ctx); err != nil || r.kept == 0 {
		return err
	}
	return r.refuse("nothing was deleted")
}

// refuse ends a run whose last pass has kept keys. Its findings are the next report.
func (r *freeRun) refuse(what string) error {
	if err := r.update(func(s *state) { s.ReportUnseen = true }); err != nil {
		return err
	}
	s := r.Status()
	err := fmt.Errorf("%s, because some keys have no verified copy (keys: %d, findings: %d, versions left to copy: %d)", what, r.kept, s.Findings, s.Left.Versions)
	if r.DiscardUncopied && s.Findings > 0 {
		return fmt.Errorf("%w. --discard-uncopied covers only what an earlier run has listed, and never an intact original whose copy is damaged", err)
	}
	return err
}

func (t *Takeover) refuseConflicts() error {
	if len(t.Status().Conflicts) > 0 {
		return errors.New(`nothing was deleted, because both sides have changed some keys; choose with "partctl migrate resolve"`)
	}
	return nil
}

// mayFree returns an error if a verification would be pointless.
func (t *Takeover) mayFree(q admin.FreeRequest) error {
	rows, err := t.migrations()
	if err = errors.Join(err, refuseRunningMinIO(t.cfg.Dir)); err != nil {
		return err
	}
	if changes := t.snapshot().Changes; len(changes) > 0 {
		return fmt.Errorf("MinIO has changed the volume (%s); take the changes over with \"partctl migrate resync\"", changes[0])
	}
	for _, name := range t.bucketNames() {
		dir := filepath.Join(t.cfg.Dir, name)
		if err := ignoreMissing(checkWritable(dir)); err != nil {
			return fmt.Errorf("cannot delete in %q: %w; give MinIO's files to user %d with chown -R", dir, err, os.Getuid())
		}
		switch row := rows[name]; {
		case isIndexing(row):
			return fmt.Errorf("bucket %q is still being indexed; see \"partctl migrate volume\"", name)
		case q.AsCopied, row.Left.Versions == 0:
		case waitsForSpace(row):
			return errors.New(describePause(t.Status()))
		default:
			return fmt.Errorf("the migration of bucket %q has not ended; see \"partctl migrate status --bucket %[1]s\"", name)
		}
	}
	return nil
}

// beginDeleting backs up the registry, and ends the way back to MinIO.
func (r *freeRun) beginDeleting(ctx context.Context) error {
	if err := r.backUp(ctx); err != nil {
		return fmt.Errorf("nothing was deleted, because the registry cannot be backed up: %w", err)
	}
	if r.AsCopied && !r.resumes {
		if err := r.refuseLargeKeys(ctx); err != nil {
			return err
		}
	}
	if r.minioHasRun() {
		return errMinIORan
	}
	if r.resumes {
		return nil
	}
	format, err := os.ReadFile(systemPath(r.cfg.Dir, "format.json"))
	if err == nil {
		err = markPartlyFreed(r.cfg.Dir, format)
	}
	if err != nil {
		return fmt.Errorf("cannot change MinIO's files; check their owner: %w", err)
	}
	r.log.Warn("deleting MinIO's files; MinIO no longer starts on the volume")
	return r.update(func(s *state) { s.Activity = activity(r.cfg.Dir) })
}

func (t *Takeover) backUp(ctx context.Context) error {
	if t.cfg.BackUp == nil {
		return t.warn(`the registry is not backed up, because backup_dir is off; run "partctl registry backup" after freeing`)
	}
	file, err := t.cfg.BackUp(ctx)
	if err != nil {
		return err
	}
	return t.update(func(s *state) { s.Backup = file })
}

// backUpAfterFreeing only warns of a failure, because the deletion cannot be undone.
func (t *Takeover) backUpAfterFreeing(ctx context.Context) error {
	err := t.backUp(ctx)
	if err == nil || ctx.Err() != nil {
		return err
	}
	return errors.Join(t.update(func(s *state) { s.Backup = "" }),
		t.warn(`the registry backup after freeing failed at %s; run "partctl registry backup" now: %v`, time.Now().Format(time.RFC3339), err))
}
