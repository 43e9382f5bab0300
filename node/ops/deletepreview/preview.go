// Package deletepreview tells an operator what a new value of a cluster setting would delete. It changes nothing.
package deletepreview

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/storage/repair"
)

// Registry is the part of the registry that previews read.
type Registry interface {
	Buckets(ctx context.Context, q metadata.BucketQuery) ([]metadata.Bucket, int, error)
	Uploads(ctx context.Context, bucket string, q metadata.ListQuery, afterID string) (metadata.UploadPage, error)
	PartRows(id layout.UploadID, after, limit int) ([]metadata.Part, error)
	FeedStatus() ([]metadata.ConsumerStatus, error)
	RecentTarget(ctx context.Context, name string) (metadata.Target, error)
}

// Previewer makes previews for the whole cluster. All fields are required.
type Previewer struct {
	Registry Registry
	Now      func() time.Time // the cluster's time
	// Garbage describes the garbage queue as if it had this grace period.
	Garbage func(grace time.Duration) (repair.Survey, error)
	// Backups asks all nodes for the backups that the cluster value with this key affects.
	Backups func(ctx context.Context, key string) ([]NodeBackups, []admin.Silent)
}

// Preview says in sentences what would be deleted if the setting with this key changed, or returns "" if nothing would.
func (p Previewer) Preview(ctx context.Context, key string, from, to *clustersettings.Values) (string, error) {
	setting, err := clustersettings.Lookup(key)
	if err != nil {
		return "", err
	}
	effect, err := p.effect(ctx, key, from, to)
	if err != nil || effect == "" {
		return "", err
	}
	return fmt.Sprintf("With %s at %s, %s.", key, setting.Show(to), effect), nil
}

func (p Previewer) effect(ctx context.Context, key string, from, to *clustersettings.Values) (string, error) {
	switch key {
	case "max_upload_age":
		return p.uploads(ctx, from.MaxUploadAge, to.MaxUploadAge, sinceCreation)
	case "max_upload_idle":
		return p.uploads(ctx, from.MaxUploadIdle, to.MaxUploadIdle, sinceLastPart)
	case "gc_grace":
		return p.garbage(from.GCGrace, to.GCGrace)
	case "feed_bucket_limit", "feed_total_limit":
		return p.feeds(ctx, from, to)
	case "backup_keep":
		return p.fewerBackups(ctx, from.BackupKeep, to.BackupKeep), nil
	case "backup_interval":
		return p.shorterHistory(ctx, from, to), nil
	}
	return "", fmt.Errorf("%s has no preview", key)
}

func (p Previewer) garbage(from, to time.Duration) (string, error) {
	if to >= from {
		return "", nil
	}
	survey, err := p.Garbage(to)
	if err != nil || survey.Waiting.Chunks == 0 {
		return "", err
	}
	return fmt.Sprintf("about %s of deleted and overwritten data, including parity, would be freed sooner, %s of it "+
		"at the next garbage collection. Running downloads of that data would fail",
		units.FormatBytes(survey.Waiting.Bytes), units.FormatBytes(survey.Due.Bytes)), nil
}

// maxExamples limits how many items a preview names.
const maxExamples = 5

// examples counts items, and keeps the first few.
type examples struct {
	count int
	first []string
}

func (e *examples) add(format string, args ...any) {
	if e.count++; len(e.first) < maxExamples {
		e.first = append(e.first, fmt.Sprintf(format, args...))
	}
}

// after lists the items after an introduction, or returns "" if there are none.
func (e *examples) after(introduction string) string {
	if e.count == 0 {
		return ""
	}
	return introduction + ": " + words.Some(e.first, e.count, "; ")
}
