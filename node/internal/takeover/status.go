package takeover

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/calls"
)

// Status returns the state of the takeover, from the local copy of the registry.
func (t *Takeover) Status() admin.Takeover {
	// Every case below uses this one snapshot. A mix of two could say "copied" when neither does.
	started := t.Started()
	t.mu.Lock()
	s, problem, verified := t.state, t.problem, t.verified
	t.mu.Unlock()
	status := admin.Takeover{
		Dir: t.cfg.Dir, Problem: problem, Refusal: s.Refusal, Verified: verified,
		Changes: s.Changes, Warnings: s.Warnings, Uncopied: s.Uncopied, Kept: s.Kept, LostAccess: s.LostAccess,
	}
	copyState := t.describeBuckets(&status, s)
	switch {
	case !started:
		status.State = admin.TakeoverCopying
	case s.Phase == phaseFreed:
		status.State = admin.TakeoverFreed
		if rows, err := t.migrations(); err != nil {
			status.Problem = err.Error()
		} else if lost := lostFindings(rows); len(lost) > 0 {
			status.State, status.Uncopied, status.Incomplete = admin.TakeoverIncomplete, lost, nil
		}
	case s.Phase == phaseDeleting:
		status.State = admin.TakeoverFreeing
	case s.Request == requestResync:
		status.State = admin.TakeoverResyncing
	case s.Request != "":
		status.State = admin.TakeoverVerifying
	case s.isOutdated(t.cfg.Dir):
		status.State = admin.TakeoverChecking
	case len(s.Changes) > 0:
		status.State = admin.TakeoverChanged
	default:
		status.State = copyState
	}
	return status
}

// describeBuckets adds up the migrations, and returns the state of the copy.
func (t *Takeover) describeBuckets(status *admin.Takeover, s state) string {
	rows, err := t.migrations()
	copying := err != nil
	var deleted []string
	for _, name := range sortedKeys(s.Buckets) {
		b := s.Buckets[name]
		row, exists := rows[name]
		status.Buckets++
		status.Failed += row.Failed
		status.Total = admin.Volume{Versions: status.Total.Versions + row.Total.Versions, Bytes: status.Total.Bytes + row.Total.Bytes}
		status.Left = admin.Volume{Versions: status.Left.Versions + row.Left.Versions, Bytes: status.Left.Bytes + row.Left.Bytes}
		stuck := row.State == metadata.MigrationCopying && row.Left.Versions == row.Failed && (row.Failed > 0 || row.Dropped.Versions > 0 || row.Differences > 0)
		switch {
		case b.Complete && (!exists || isClean(row)), !exists && b.Contents != "" && b.Versions == 0:
			status.Finished++
		case !exists:
			status.Incomplete, deleted = append(status.Incomplete, name), append(deleted, deletedFinding(name))
		case stuck, row.Paused && (row.State != metadata.MigrationCopying || row.Left.Versions > 0), row.State == metadata.MigrationFinished && !isClean(row):
			status.Incomplete = append(status.Incomplete, name)
		default:
			copying = true
		}
	}
	if err == nil && s.Phase == "" {
		status.Uncopied = withDeleted(s.Uncopied, deleted)
	}
	switch {
	case copying:
		return admin.TakeoverCopying
	case len(status.Incomplete) > 0 || len(status.Uncopied) > 0:
		return admin.TakeoverIncomplete
	}
	return admin.TakeoverCopied
}

// Free starts to verify the copy and to delete MinIO's files.
func (t *Takeover) Free(discard bool) error {
	request := requestFree
	if discard {
		request = requestDiscard
	}
	if t.Started() && t.snapshot().Phase == "" {
		if err := t.mayFree(discard); err != nil {
			return fmt.Errorf("%w: %w", admin.ErrRefused, err)
		}
	}
	return t.request(request)
}

// Resync starts to take over what MinIO has changed.
func (t *Takeover) Resync() error {
	if t.snapshot().Phase != "" {
		return fmt.Errorf("%w: MinIO's files have been deleted", admin.ErrRefused)
	}
	return t.request(requestResync)
}

func (t *Takeover) request(request string) (refused error) {
	if !t.Started() {
		return calls.ErrStarting
	}
	err := t.update(func(s *state) {
		switch {
		case s.Phase != "", s.Request == request:
		case s.Request != "":
			refused = fmt.Errorf("%w: the request %q is still running; see \"partctl migrate volume\"", admin.ErrRefused, s.Request)
		default:
			s.Request, s.Refusal, s.Uncopied = request, "", nil
			t.mu.Lock()
			defer t.mu.Unlock()
			t.verified, t.problem = admin.Volume{}, ""
		}
	})
	if tick.Wake(t.wake); err != nil {
		return err
	}
	return refused
}

// signal makes Run take its next step at once.
const (
	progressInterval = 30 * time.Second
	maxLogged        = 20 // failures or differences of one bucket
)

// report is what the log last said.
type report struct {
	state, problem string
	at             time.Time
	failed         int64
}

// logProgress logs each new state with the next step, and the progress of the copy at intervals.
func (t *Takeover) logProgress(ctx context.Context) admin.Takeover {
	s, last := t.Status(), t.reported
	if s.State == last.state && s.Problem == last.problem && (s.State != admin.TakeoverCopying || time.Since(last.at) < progressInterval) {
		return s
	}
	t.reported = report{s.State, s.Problem, time.Now(), s.Failed}
	attrs := []any{"buckets", s.Buckets, "finished_buckets", s.Finished, "versions", s.Total.Versions, "versions_left", s.Left.Versions, "bytes_left", s.Left.Bytes}
	for name, list := range map[string][]string{"changes": s.Changes, "incomplete_buckets": s.Incomplete, "kept": s.Kept} {
		if len(list) > 0 {
			attrs = append(attrs, name, strings.Join(list[:min(len(list), maxLogged)], "; "))
		}
	}
	log := t.log.Info
	if s.NeedsAttention() {
		log = t.log.Warn
	}
	if s.Problem != "" {
		attrs = append(attrs, "err", s.Problem)
	}
	log(admin.DescribeTakeover(s.State), attrs...)
	if s.Failed != last.failed {
		t.logFailures(ctx)
	}
	if free, err := freeSpace([]string{t.cfg.DataDir}); err == nil && s.Left.Bytes > free {
		t.log.Warn("the rest of the copy is larger than the free space of the volume; enlarge it, or add a drive", "bytes_left", s.Left.Bytes, "bytes_free", free)
	}
	return s
}

func (t *Takeover) logFailures(ctx context.Context) {
	rows, _ := t.migrations() // the node reports a registry that it cannot read
	for _, name := range sortedKeys(rows) {
		if rows[name].Failed == 0 {
			continue
		}
		m, _ := t.cfg.Manager.Migration(ctx, name, maxLogged)
		for _, f := range m.Failures {
			t.log.Warn("cannot copy an object of the MinIO volume", "bucket", name, "key", f.Key, "version", f.VersionID, "err", f.Error, "failed_in_bucket", m.Failed)
		}
	}
}
