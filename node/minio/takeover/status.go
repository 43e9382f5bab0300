package takeover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Show is Status for an operator, who has then seen the findings of the last free run.
func (t *Takeover) Show() (admin.Takeover, error) {
	status := t.Status()
	if status.State == admin.TakeoverCopying || status.State == admin.TakeoverChecking {
		tick.Wake(t.wake) // Run may not have noticed yet
	}
	listsAll := !slices.ContainsFunc(t.bucketNames(), func(name string) bool { return t.summaryOf(name) == nil })
	if status.Refusal == "" || !listsAll || !t.snapshot().ReportUnseen {
		return status, nil
	}
	err := t.update(func(s *state) {
		if s.ReportUnseen && s.Request == "" {
			s.Reports++
			s.ReportUnseen = false
		}
	})
	return t.Status(), err
}

// Status returns the state of the takeover, from the local copy of the registry.
func (t *Takeover) Status() admin.Takeover {
	// Every case below uses this one snapshot. A mix of two could say "copied" when neither does.
	started := t.Started()
	t.mu.Lock()
	s, problem, verified := t.state, t.problem, t.verified
	t.mu.Unlock()
	status := admin.Takeover{
		Dir: t.cfg.Dir, Problem: problem, Refusal: s.Refusal, Verified: verified, Backup: s.Backup,
		Changes: s.Changes, Warnings: slices.Clip(s.Warnings), Kept: s.Kept, LostAccess: s.LostAccess,
		PartlyFreed: miniovolume.IsPartlyFreed(t.cfg.Dir),
	}
	rows, err := t.migrations()
	if err != nil {
		status.Problem = err.Error()
	}
	if s.Phase == phaseFreed {
		status.State, status.DeletedByMinIO = admin.TakeoverFreed, s.DeletedByMinIO
		if status.Uncopied = lostFindings(rows); len(status.Uncopied) > 0 {
			status.State = admin.TakeoverIncomplete
		}
		return status
	}
	copyState := t.describeBuckets(&status, rows)
	switch {
	case !started && len(s.Buckets) > 0 && s.isOutdated(t.cfg.Dir), s.Request == requestResync:
		status.State = admin.TakeoverResyncing
	case s.Phase == phaseDeleting, s.Request != "" && status.PartlyFreed:
		status.State, status.TooLarge = admin.TakeoverFreeing, nil
	case s.Request != "":
		status.State = admin.TakeoverVerifying
	case !started, err != nil:
		status.State = admin.TakeoverCopying
	case s.isOutdated(t.cfg.Dir):
		status.State = admin.TakeoverChecking
	case len(s.Changes) > 0:
		status.State = admin.TakeoverChanged
	default:
		status.State = copyState
	}
	if status.State == admin.TakeoverPaused {
		status.Advice = describePause(status)
	}
	return status
}

// describePause recommends --as-copied only if nothing is known to be in its way.
func describePause(s admin.Takeover) string {
	const paused = "the copy of the MinIO volume is paused for lack of free space"
	switch {
	case len(s.TooLarge) > 0:
		return paused + `, and the keys that "partctl migrate volume" lists as larger do not fit even if the others are freed; ` +
			`enlarge the volume, or download their versions and delete them, and then check again with "partctl migrate resync"`
	case s.PartlyFreed:
		return paused + `; enlarge the volume, or continue with "partctl migrate free --as-copied"`
	case s.Failed > 0:
		return paused + `, and some versions cannot be copied; replace or drop those that "partctl migrate volume" lists as failed`
	case s.Findings > 0:
		return paused + `; decide about the versions that "partctl migrate volume" lists, and then enlarge the volume or free it with --as-copied`
	}
	return admin.DescribeTakeover(admin.TakeoverPaused)
}

// describeBuckets adds up the migrations and the inventories, and returns the state of the copy.
func (t *Takeover) describeBuckets(status *admin.Takeover, rows map[string]metadata.Migration) string {
	states := map[string]int{}
	for _, name := range t.bucketNames() {
		row, s := rows[name], t.summaryOf(name)
		status.Buckets++
		status.Failed += row.Failed
		status.Total = admin.Volume{Versions: status.Total.Versions + row.Total.Versions, Bytes: status.Total.Bytes + row.Total.Bytes}
		status.Left = admin.Volume{Versions: status.Left.Versions + row.Left.Versions, Bytes: status.Left.Bytes + row.Left.Bytes}
		if isIndexing(row) {
			status.Indexing++
			status.IndexSecondsLeft = t.indexTime.secondsLeft()
		}
		if isIndexing(row) && row.Error != "" && status.Problem == "" {
			status.Problem = fmt.Sprintf("bucket %q cannot be indexed: %s", name, row.Error)
		}
		if s != nil {
			s.describe(status, row)
		}
		state := stateOfBucket(row, s)
		if states[state]++; state == admin.TakeoverIncomplete || state == admin.TakeoverPaused && row.Failed > 0 {
			status.Incomplete = appendNamed(status.Incomplete, name)
		}
	}
	status.Finished = states[admin.TakeoverCopied]
	if available, err := t.space.available(clientShare); err == nil && status.Left.Versions > status.Failed {
		status.SpaceMissing = max(0, status.Left.Versions*spaceFor(status.Left.Bytes/status.Left.Versions)-available)
	}
	if status.SpaceMissing == 0 {
		status.TooLarge = nil
	}
	// A run of free --as-copied has just ended for lack of space, which the migrations have yet to notice.
	stuck := status.PartlyFreed && len(status.TooLarge) > 0 && status.Refusal != ""
	switch paused := states[admin.TakeoverPaused] > 0; {
	case stuck:
		return admin.TakeoverPaused
	case states[admin.TakeoverCopying] > 0, paused && status.SpaceMissing == 0:
		return admin.TakeoverCopying
	case paused:
		return admin.TakeoverPaused
	case len(status.Incomplete) > 0:
		return admin.TakeoverIncomplete
	}
	return admin.TakeoverCopied
}

// stateOfBucket returns the state that the takeover would have with only this bucket. s may be nil.
func stateOfBucket(row metadata.Migration, s *summary) string {
	switch {
	case row.Paused && (isIndexing(row) || isCopying(row)):
		return admin.TakeoverIncomplete
	case waitsForSpace(row) && s != nil:
		return admin.TakeoverPaused
	case isIndexing(row), isCopying(row), !s.describes(row):
		return admin.TakeoverCopying
	case s.findings > 0, row.Failed > 0, isOpenMigration(row) && row.Dropped.Versions > 0:
		return admin.TakeoverIncomplete
	case isOpenMigration(row), s.pending > 0:
		return admin.TakeoverCopying
	}
	return admin.TakeoverCopied
}

func (s *summary) describe(status *admin.Takeover, row metadata.Migration) {
	status.Findings += s.findings
	status.Uncopied = appendNamed(status.Uncopied, s.uncopied...)
	status.Conflicts = appendNamed(status.Conflicts, s.conflicts...)
	status.DeletedByMinIO = appendNamed(status.DeletedByMinIO, s.deleted...)
	status.Warnings = appendNamed(status.Warnings, s.leftovers...)
	if isCopying(row) {
		status.TooLarge = appendNamed(status.TooLarge, s.tooLarge...)
	}
}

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
	for name, list := range map[string][]string{"changes": s.Changes, "incomplete_buckets": s.Incomplete, "conflicts": s.Conflicts, "kept": s.Kept} {
		if len(list) > 0 {
			attrs = append(attrs, name, strings.Join(list[:min(len(list), maxLogged)], "; "))
		}
	}
	if s.IndexSecondsLeft > 0 {
		attrs = append(attrs, "index_seconds_left", s.IndexSecondsLeft)
	}
	log := t.log.Info
	if s.NeedsAttention() {
		log = t.log.Warn
	}
	if s.Problem != "" {
		attrs = append(attrs, "err", s.Problem)
	}
	log(cmp.Or(s.Advice, admin.DescribeTakeover(s.State)), attrs...)
	if s.Failed != last.failed {
		t.logFailures(ctx)
	}
	if s.SpaceMissing > 0 && s.State == admin.TakeoverCopying {
		t.log.Warn(`the rest of the copy does not fit, so it will pause; see "partctl migrate volume"`, "bytes_missing", s.SpaceMissing)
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
