package deletepreview

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/storage/repair"
)

func daysAgo(n int) time.Time { return time.Date(2030, 1, 20-n, 0, 0, 0, 0, time.UTC) }

// scene has two uploads on separate pages, which began five days ago and got a part two days ago, and a feed of 1 MiB.
type scene struct{}

func (scene) Buckets(context.Context, metadata.BucketQuery) ([]metadata.Bucket, int, error) {
	return []metadata.Bucket{{Name: "b"}}, 1, nil
}

func (scene) Uploads(_ context.Context, bucket string, q metadata.ListQuery, _ string) (metadata.UploadPage, error) {
	u := metadata.Upload{UploadRef: metadata.UploadRef{Bucket: bucket, Key: "k" + q.Marker}, Created: daysAgo(5)}
	page := metadata.UploadPage{Uploads: []metadata.Upload{u}}
	if q.Marker == "" {
		page.NextKey = "\n"
	}
	return page, nil
}

func (scene) PartRows(layout.UploadID, int, int) ([]metadata.Part, error) {
	return []metadata.Part{{Modified: daysAgo(2), Layout: layout.Layout{Size: 100}}}, nil
}

func (scene) FeedStatus() ([]metadata.ConsumerStatus, error) {
	c := metadata.ConsumerStatus{BacklogEntries: 1600, BacklogBytes: 1 << 20}
	c.Bucket, c.Target, c.Kind = "b", "hook", metadata.ConsumerNotification
	return []metadata.ConsumerStatus{c}, nil
}

func (scene) RecentTarget(context.Context, string) (metadata.Target, error) {
	return metadata.Target{}, nil
}

func previewer(silent ...admin.Silent) Previewer {
	return Previewer{
		Registry: scene{}, Now: func() time.Time { return daysAgo(0) },
		Garbage: func(time.Duration) (repair.Survey, error) {
			return repair.Survey{Waiting: repair.Amount{Chunks: 3, Bytes: 300}}, nil
		},
		Backups: func(context.Context, string) ([]NodeBackups, []admin.Silent) {
			return []NodeBackups{{Node: "n1", Keep: 14, Made: []time.Time{daysAgo(2), daysAgo(1), daysAgo(0)}}}, silent
		},
	}
}

func TestPreviews(t *testing.T) {
	tested := map[string]bool{}
	for _, tc := range []struct{ key, from, to, want string }{
		{"max_upload_age", "never", "3d", `2 uploads with 200 B: "b/k"; "b/k\n"`},
		{"max_upload_age", "30d", "7d", "None exceeds it now (2 open)"},
		{"max_upload_age", "1d", "2d", ""},
		{"max_upload_age", "1d", "never", ""},
		{"max_upload_idle", "never", "3d", "None exceeds"},
		{"max_upload_idle", "never", "1d", "2 uploads"},
		{"gc_grace", "1h", "10m", "300 B"},
		{"gc_grace", "10m", "1h", ""},
		{"feed_bucket_limit", "1GiB", "512KiB", `about 900 of 1600 notifications for target "hook"`},
		{"feed_bucket_limit", "1GiB", "1MiB", ""},
		{"feed_total_limit", "1GiB", "512KiB", "900 of 1600"},
		{"backup_keep", "14", "1", "2 of 3 on n1, made until 2030-01-19"},
		{"backup_keep", "14", "3", ""},
		{"backup_interval", "1d", "2h", "1 of 3 on n1"},
		{"backup_interval", "1d", "12h", ""},
	} {
		tested[tc.key] = true
		from, to := clustersettings.Defaults(), clustersettings.Defaults()
		setting, err := clustersettings.Lookup(tc.key)
		if err = errors.Join(err, setting.Parse(&from, tc.from), setting.Parse(&to, tc.to)); err != nil {
			t.Fatal(err)
		}
		got, err := previewer().Preview(t.Context(), tc.key, &from, &to)
		if err != nil || !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("%+v: got %q, %v", tc, got, err)
		}
	}
	for _, setting := range clustersettings.All() {
		if setting.CanDelete != tested[setting.Key] {
			t.Errorf("%s: can delete is %t, but has a preview is %t", setting.Key, setting.CanDelete, tested[setting.Key])
		}
	}
}

func TestAnOfflineNodeMayLoseBackups(t *testing.T) {
	got := previewer(admin.Silent{NodeRef: admin.NodeRef{Name: "n2"}, Why: "it is down"}).fewerBackups(t.Context(), 14, 5)
	if !strings.Contains(got, "an unknown number on n2") {
		t.Errorf("got %q", got)
	}
}

func TestAShorterIntervalIsPreviewedWithTheNewCount(t *testing.T) {
	from, to := clustersettings.Defaults(), clustersettings.Values{BackupKeep: 5, BackupInterval: 8 * time.Hour}
	if got := previewer().shorterHistory(t.Context(), &from, &to); !strings.Contains(got, "1 of 3 on n1") {
		t.Errorf("got %q", got)
	}
}
