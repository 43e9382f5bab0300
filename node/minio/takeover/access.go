package takeover

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/minio/minioiam"
)

// accessState is the part of the state that is about MinIO's identities, permissions and bucket settings.
type accessState struct {
	Identities string   `json:"identities,omitempty"` // digest of MinIO's identities; "" until they are imported
	Imported   []string `json:"imported,omitempty"`   // each as KIND/NAME; release 0.5 has only these two fields

	AccessCluster  layout.ClusterID          `json:"access_cluster,omitzero"` // whose registry the records describe
	IdentityRecord *minioiam.Record          `json:"identity_record,omitempty"`
	MergeBegun     bool                      `json:"merge_begun,omitempty"`     // of identities, and it has not ended
	SettingRecords map[string]settingsRecord `json:"setting_records,omitempty"` // by bucket

	LostAccess     []string `json:"lost_access,omitempty"`      // see admin.Takeover
	MoreLostAccess []string `json:"more_lost_access,omitempty"` // beyond maxNamed
	KnownLosses    []string `json:"known_losses,omitempty"`     // sorted digests of the minioiam.Loss values that were listed
}

// catchUpAccess takes over what MinIO has changed in its identities and bucket settings, and lists the access that
// is lost. Clients must not be served if it fails. An error that wraps metadata.ErrUnavailable is worth a retry.
func (t *Takeover) catchUpAccess(ctx context.Context) error {
	if err := t.catchUpIdentities(ctx); err != nil {
		return fmt.Errorf("take over MinIO's users: %w", err)
	}
	return t.catchUpSettings(ctx)
}

// firstStart returns when the takeover began. If the state file was lost, only the migrations know that.
func (s state) firstStart(rows map[string]metadata.Migration) time.Time {
	first := s.Started
	for _, row := range rows {
		if row.Started.Before(first) {
			first = row.Started
		}
	}
	return first
}

// isUntouched reports whether a file or directory exists, and nothing in it was written or deleted since a time.
func isUntouched(path string, since time.Time) bool {
	untouched := true
	err := filepath.WalkDir(path, func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		untouched = untouched && err == nil && info.ModTime().Before(since)
		return err
	})
	return untouched && err == nil
}
