package migrate

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

// Prepare examines the source, and returns the request that starts its migration. It finds a wrong
// address and missing permissions before anything is changed.
func (m *Migrator) Prepare(ctx context.Context, target, bucket string) (q metadata.MigrationRequest, err error) {
	from, err := m.Source(ctx, target, bucket)
	if err != nil {
		return q, err
	}
	if err := from.Check(ctx); err != nil {
		return q, err
	}
	s, err := from.Settings(ctx)
	if err != nil {
		return q, err
	}
	q = metadata.MigrationRequest{Bucket: bucket, Target: target, Versioning: s.Versioning, ObjectLock: s.ObjectLock, DefaultRetention: s.DefaultRetention}
	if from, err = m.sourceOf(ctx, q); err != nil {
		return q, err
	}
	first, err := from.FirstVersions(ctx)
	if err == nil {
		err = denied(ctx, from, first)
	}
	if err != nil {
		return q, err
	}
	q.Notes = strings.Join(append(sampleETags(ctx, from, first), from.Uncopied(ctx)...), "\n")
	return q, nil
}

// KeepVersioning changes a request so that it does not suspend versioning in its bucket, which would
// let clients' writes destroy versions.
func KeepVersioning(q *metadata.MigrationRequest, b metadata.Bucket) {
	if q.Versioning == metadata.VersioningSuspended && b.Versioning == metadata.VersioningEnabled {
		q.Versioning = metadata.VersioningEnabled
		q.Notes += "\nsuspended versioning (it stays enabled here)"
	}
}

func stubOf(v metadata.SourceVersion) metadata.Object {
	return metadata.Object{Key: v.Key, VersionID: v.VersionID, Size: v.Size, ETag: v.ETag}
}

// denied returns an error if the credentials may read none of the first few versions.
func denied(ctx context.Context, from source.Bucket, versions []metadata.SourceVersion) (err error) {
	tries := 0
	for _, v := range versions {
		if v.DeleteMarker {
			continue
		}
		_, err = from.Describe(ctx, stubOf(v))
		if remote.Status(err) != http.StatusForbidden || remote.Code(err) == "InvalidObjectState" {
			return nil
		}
		if tries++; tries == maxTries {
			break
		}
	}
	return err
}

// warningPrefix marks the lines of a migration's notes that are not names of settings.
const warningPrefix = "warning: "

// digestsPrefix marks the line with the digests of the source's settings. It is the first, because long notes are cut off.
const digestsPrefix = "digests: "

// NoteDigests records which settings the source has at the start. It must be the last change to the notes.
func NoteDigests(q *metadata.MigrationRequest, digests []string) {
	q.Notes = digestsPrefix + strings.Join(digests, " ") + "\n" + q.Notes
}

// Digests returns what NoteDigests has recorded, or nil if the migration does not copy settings.
func Digests(row metadata.Migration) []string {
	first, _, _ := strings.Cut(row.Notes, "\n")
	if text, ok := strings.CutPrefix(first, digestsPrefix); ok {
		return strings.Fields(text)
	}
	return nil
}

func notes(row metadata.Migration) (settings, warnings []string) {
	settings = []string{}
	for line := range strings.SplitSeq(row.Notes, "\n") {
		if text, ok := strings.CutPrefix(line, warningPrefix); ok {
			warnings = append(warnings, text)
		} else if line != "" && !strings.HasPrefix(line, digestsPrefix) {
			settings = append(settings, line)
		}
	}
	return settings, warnings
}

// Uncopied returns the names of the source's settings that the migration does not copy.
func Uncopied(row metadata.Migration) []string {
	settings, _ := notes(row)
	return settings
}

// Warnings returns what the start of the migration has found out about the source's objects.
func Warnings(row metadata.Migration) []string {
	_, warnings := notes(row)
	return warnings
}

// NoteSettings removes the copied settings from those that a request names as not copied, and adds warnings.
func NoteSettings(q *metadata.MigrationRequest, copied, warnings []string) {
	lines, earlier := notes(metadata.Migration{MigrationRequest: *q})
	lines = slices.DeleteFunc(lines, func(name string) bool { return slices.Contains(copied, name) })
	for _, text := range append(earlier, warnings...) {
		lines = append(lines, warningPrefix+strings.ReplaceAll(text, "\n", " "))
	}
	q.Notes = strings.Join(lines, "\n")
}

// Resume continues a migration, and has its failed versions tried again.
func (m *Migrator) Resume(ctx context.Context, row metadata.Migration) (err error) {
	if row, err = m.Registry.ReportMigration(ctx, row, ""); err != nil {
		return err
	}
	if _, err := m.Registry.PauseMigration(ctx, row, false); err != nil {
		return err
	}
	for q := (metadata.StubQuery{Failed: true, Limit: stubsPerPage}); ; {
		page, err := m.forEach(ctx, row.Bucket, q, func(ctx context.Context, stub metadata.Object) error {
			return m.Registry.FailStub(ctx, stub, metadata.StubFailure{})
		})
		if err != nil || len(page) < q.Limit {
			return err
		}
		q.After = &page[len(page)-1].Object
	}
}

// forEach changes the stubs of one page concurrently, so that the commands share log writes.
func (m *Migrator) forEach(ctx context.Context, bucket string, q metadata.StubQuery, change func(context.Context, metadata.Object) error) ([]metadata.Stub, error) {
	page, err := m.Registry.Stubs(ctx, bucket, q)
	if err != nil {
		return nil, err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(copiesPerTarget)
	for _, stub := range page {
		g.Go(func() error {
			if err := change(ctx, stub.Object); !errors.Is(err, metadata.ErrStubGone) {
				return err
			}
			return nil
		})
	}
	return page, g.Wait()
}

// maxSkew is how far the source's clock can be off before it refuses signed requests.
const maxSkew = 15 * time.Minute

// Recheck lists a page of the source again. It returns the page, and those of its versions that
// were written after the migration started, or after its final comparison, and that the bucket lacks.
func (m *Migrator) Recheck(ctx context.Context, row metadata.Migration, at metadata.ListPosition) (page source.Page, late []metadata.SourceVersion, err error) {
	from, err := m.sourceOf(ctx, row.MigrationRequest)
	if err != nil {
		return page, nil, err
	}
	if page, err = from.List(ctx, at); err != nil {
		return page, nil, err
	}
	since := row.Started
	if row.State == metadata.MigrationFinished && row.Differences == 0 && row.Compared.After(since) {
		since = row.Compared
	}
	for _, v := range page.Versions {
		if v.Modified.Before(since.Add(-maxSkew)) {
			continue
		}
		o, err := m.Registry.ObjectVersion(ctx, row.Bucket, v.Key, metadata.Object{VersionID: v.VersionID}.Version())
		if err != nil && !object.IsAbsent(err) {
			return page, nil, err
		}
		if err == nil && o.ETag == v.ETag && o.Modified.Equal(v.Modified) {
			continue
		}
		// An older version that the bucket lacks was deleted or overwritten here, unless the bucket
		// still has its predecessor.
		if v.Modified.After(since) || err == nil && o.Modified.Before(v.Modified) && o.Modified.Before(row.Started) {
			late = append(late, v)
		}
	}
	return page, late, nil
}
