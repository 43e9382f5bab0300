package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func migrateCommand(verb, bucket string) string {
	return terminal.Command([]string{"partctl", "migrate", verb, "--bucket", bucket})
}

func volume(a admin.Volume) string {
	if a.Versions == 1 {
		return fmt.Sprintf("1 version (%s)", size(a.Bytes))
	}
	return fmt.Sprintf("%d versions (%s)", a.Versions, size(a.Bytes))
}

func verifyCommandFor(m admin.Migration) string { return verifyCommand(m.Bucket, m.Target) }

// migrationPercent rounds down, and is 100 only if nothing is known to be missing.
func migrationPercent(m admin.Migration) int {
	done := func(left, total int64) int { return 100 - int((100*left+total-1)/max(total, 1)) }
	lacking := admin.Volume{Versions: m.Left.Versions + m.Dropped.Versions, Bytes: m.Left.Bytes + m.Dropped.Bytes}
	switch {
	case m.State == admin.MigrationCopied || m.State == admin.MigrationFinished:
		return 100
	case lacking.Versions == 0:
		return 99
	case lacking.Bytes == 0:
		return done(lacking.Versions, m.Total.Versions)
	}
	return done(lacking.Bytes, m.Total.Bytes)
}

func migrationProgress(m admin.Migration) string {
	if m.Indexed.IsZero() {
		text := volume(m.Total) + " indexed so far"
		if m.VersionsPerSecond > 0 {
			text += fmt.Sprintf(", %.0f a second", m.VersionsPerSecond)
		}
		return text
	}
	text := fmt.Sprintf("%d%%", migrationPercent(m))
	if m.Dropped.Versions > 0 {
		text += fmt.Sprintf(", %d dropped", m.Dropped.Versions)
	}
	if m.Differences > 0 {
		text += fmt.Sprintf(", %d different", m.Differences)
	}
	if m.State == admin.MigrationUnchecked {
		text += ", not compared"
	}
	if m.SecondsLeft > 0 {
		left := max(time.Second, time.Duration(m.SecondsLeft*float64(time.Second)).Round(time.Second))
		text += fmt.Sprintf(", %s/s, %.1f versions/s, about %s left", size(int64(m.BytesPerSecond)), m.VersionsPerSecond, left)
	}
	return text
}

func printMigrations(w io.Writer, all []admin.Migration) {
	if len(all) == 0 {
		fmt.Fprintln(w, "No bucket has a migration.")
		return
	}
	t := newTable(w, "BUCKET", "FROM", "STATE", "VERSIONS", "SIZE", "FAILED", "PROGRESS")
	for _, m := range all {
		t.AppendRow(row(m.Bucket, m.Target, m.State, m.Total.Versions, size(m.Total.Bytes), m.Failed, migrationProgress(m)))
	}
	t.Render()
	printMigrationVerifications(w, all...)
}

func (e *env) printMigration(m admin.Migration) error {
	return e.print(m, func(w io.Writer) { describeMigration(w, m) })
}

func describeMigration(w io.Writer, m admin.Migration) {
	printMigrationFacts(w, m)
	adviseOnMigration(w, m)
}

func printMigrationFacts(w io.Writer, m admin.Migration) {
	fmt.Fprintf(w, "Migration of %s from %s, started at %s: %s.\n", m.Bucket, m.Target, timestamp(m.Started), m.State)
	if m.State == admin.MigrationCanceled && m.Indexed.IsZero() {
		return
	}
	line := func(show bool, name, format string, args ...any) {
		if show {
			fmt.Fprintf(w, "  %-24s%s\n", name+":", fmt.Sprintf(format, args...))
		}
	}
	indexed := !m.Indexed.IsZero()
	line(!m.Ended(), "Progress", "%s", migrationProgress(m))
	line(indexed, "Indexed", "%s, %d delete markers", volume(m.Total), m.DeleteMarkers)
	line(indexed, "Copied", "%s", volume(m.Copied))
	line(m.SizeOnly > 0, "Unverified", "%d (no ETag or checksum confirms their data)", m.SizeOnly)
	for _, v := range m.Unverified {
		fmt.Fprintf(w, "    %s (version %s): two reads were equal\n", terminal.Word(v.Key), terminal.Word(v.VersionID))
	}
	if more := m.SizeOnly - int64(len(m.Unverified)); more > 0 && len(m.Unverified) > 0 {
		fmt.Fprintf(w, "    %s; list them with --failures\n", words.More(more))
	}
	line(m.Replaced.Versions > 0, "Replaced by clients", "%s", volume(m.Replaced))
	line(m.Dropped.Versions > 0, "Dropped", "%s", volume(m.Dropped))
	line(indexed && !m.Ended(), "Left", "%s", volume(m.Left))
	line(m.Failed > 0, "Failed", "%d", m.Failed)
	for _, f := range m.Failures {
		fmt.Fprintf(w, "    %s (version %s): %s\n", terminal.Word(f.Key), terminal.Word(f.VersionID), f.Error)
	}
	if more := m.Failed - int64(len(m.Failures)); more > 0 && len(m.Failures) > 0 {
		fmt.Fprintf(w, "    %s; list them with --failures\n", words.More(more))
	}
	line(len(m.NotCopied) > 0, "Settings not copied", "%s", strings.Join(m.NotCopied, ", "))
	line(m.Differences > 0, "Differences", "%d", m.Differences)
	for _, warning := range m.Warnings {
		line(true, "Warning", "%s", warning)
	}
	line(m.Problem != "", "Problem", "%s", m.Problem)
	printMigrationVerifications(w, m)
}

func adviseOnMigration(w io.Writer, m admin.Migration) {
	switch {
	case m.Indexed.IsZero() && m.Ended():
		fmt.Fprintln(w, "The bucket is empty, and open to clients.")
		return
	case m.Indexed.IsZero():
		fmt.Fprintln(w, "Clients get 503 for this bucket until the index is complete.")
	case m.Left.Versions > 0 && m.Differences > 0:
		fmt.Fprintf(w, "The index differs from the source. To see how, run:\n  %s\n", migrateCommand("catch-up", m.Bucket))
	case m.Left.Versions > 0 && m.Target == admin.TakeoverTarget:
		fmt.Fprintln(w, "The index is complete, so clients can use this bucket.")
	case m.Left.Versions > 0:
		fmt.Fprintln(w, "The index is complete, so clients can use this bucket. The source must stay readable until the migration ends.")
	}
	start, finish := migrateCommand("start", m.Bucket), migrateCommand("finish", m.Bucket)
	switch m.State {
	case admin.MigrationRetrying:
		fmt.Fprintln(w, "The migration continues automatically when the problem is fixed.")
	case admin.MigrationPaused:
		fmt.Fprintf(w, "To resume, run:\n  %s\n", start)
	case admin.MigrationStopped:
		fmt.Fprintf(w, "Fix the problem, then run:\n  %s\nOr give up with:\n  %s\n", start, migrateCommand("cancel", m.Bucket))
	case admin.MigrationFailed:
		fmt.Fprintf(w, "To retry the failed versions now, run:\n  %s\nTo finish without them, run:\n  %s --drop-failed\n", start, finish)
	case admin.MigrationCopied:
		fmt.Fprintf(w, "Everything is copied. To end the migration, run:\n  %s\n", finish)
	case admin.MigrationDiffers:
		fmt.Fprintf(w, "The bucket is not a complete copy. To compare it with the source and end the migration, run:\n  %s\n", finish)
	case admin.MigrationCanceled, admin.MigrationIncomplete, admin.MigrationUnchecked:
		fmt.Fprintf(w, "Keep the source: the bucket may lack some of its objects. To see which, run:\n  %s\n", verifyCommandFor(m))
		fmt.Fprintf(w, "To copy them, run:\n  %s\n", migrateCommand("catch-up", m.Bucket))
		if m.Target == admin.TakeoverTarget && m.Dropped.Versions > 0 {
			fmt.Fprintln(w, "Or, to free the volume and permanently delete the dropped versions, run:\n  partctl migrate free --discard-uncopied")
		}
	case admin.MigrationFinished:
		if m.Compared.IsZero() {
			fmt.Fprintf(w, "No comparison with the source is on record. To compare, run:\n  %s\n", verifyCommandFor(m))
			fmt.Fprintf(w, "If objects are missing, copy them with:\n  %s\n", migrateCommand("catch-up", m.Bucket))
		}
	}
}
