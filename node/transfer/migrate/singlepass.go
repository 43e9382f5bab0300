package migrate

import (
	"slices"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// singlePass finds out whether an index can do without a second listing.
//
// A MinIO volume in this process never ends a listing early, so a second one would only repeat the first. That holds
// if one job has indexed all pages from the same volume, and could read every key. After an interruption, MinIO may
// have changed the volume. In any case, the bucket is compared with it before the migration finishes.
type singlePass struct {
	volume string // empty if the second listing is needed
}

// note takes the outcome of indexing the page at the position of row.
func (p *singlePass) note(row metadata.Migration, from source.Bucket, page source.Page, err error) {
	if row.Step == 0 {
		p.volume = from.Volume()
	}
	unreadable := slices.ContainsFunc(page.Versions, func(v metadata.SourceVersion) bool { return v.ETag == miniovolume.UnknownETag })
	if err != nil || unreadable || from.Volume() != p.volume {
		p.volume = ""
	}
}

func (p *singlePass) suffices() bool { return p.volume != "" }
