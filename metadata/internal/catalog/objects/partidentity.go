package objects

import (
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
)

// BackupRef returns the name under which a backup has this part of the given upload.
func (p *Part) BackupRef(upload layout.UploadID) backuppart.Ref {
	return backuppart.Identity{Upload: upload, Number: p.Number, Size: p.Layout.Size, ETag: p.ETag, Salt: p.Salt, Modified: p.Modified}.Ref()
}
