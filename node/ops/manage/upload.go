package manage

import (
	"context"
	"encoding/hex"
	"math"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Uploads lists open uploads by bucket, key and creation.
func (o *Operator) Uploads(ctx context.Context, q admin.UploadQuery) (admin.UploadList, error) {
	buckets := []metadata.Bucket{{Name: q.Bucket}}
	if q.Bucket == "" {
		all, _, err := o.Registry.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
		if err != nil {
			return admin.UploadList{}, err
		}
		buckets = all
	}
	list := admin.UploadList{Uploads: []admin.Upload{}}
	for i, b := range buckets {
		page, err := o.Registry.Uploads(ctx, b.Name, metadata.ListQuery{
			Prefix: q.Prefix, Marker: q.AfterKey, Limit: q.Limit - len(list.Uploads),
		}, q.AfterID)
		if err != nil {
			return admin.UploadList{}, err
		}
		for _, u := range page.Uploads {
			size, err := o.Registry.LocalUploadSize(u.ID)
			if err != nil {
				return admin.UploadList{}, err
			}
			list.Uploads = append(list.Uploads, admin.Upload{Bucket: b.Name, Key: u.Key, ID: u.ID, Created: u.Created, Bytes: &size})
		}
		if page.NextKey != "" || len(list.Uploads) == q.Limit {
			list.More = page.NextKey != "" || i < len(buckets)-1
			break
		}
	}
	return list, nil
}

// uploadPage is how many rows one registry read for an operator fetches.
const uploadPage = 1000

// Upload describes one open upload with all its parts.
func (o *Operator) Upload(ctx context.Context, ref metadata.UploadRef) (admin.UploadDetail, error) {
	u, err := o.Registry.Upload(ctx, ref)
	if err != nil {
		return admin.UploadDetail{}, err
	}
	d := admin.UploadDetail{
		Upload: admin.Upload{Bucket: u.Bucket, Key: u.Key, ID: u.ID, Created: u.Created},
		Parts:  []admin.Part{},
	}
	for after := -1; ; {
		page, err := o.Registry.Parts(ctx, ref, after, uploadPage)
		if err != nil {
			return admin.UploadDetail{}, err
		}
		for _, p := range page.Parts {
			d.Parts = append(d.Parts, describePart(p))
			d.Size += p.Size
			after = int(p.Number)
		}
		if len(page.Parts) < uploadPage {
			return d, nil
		}
	}
}

func describePart(p metadata.Part) admin.Part {
	return admin.Part{
		Number: p.Number, Size: p.Size, ETag: hex.EncodeToString(p.ETag[:]), Modified: p.Modified,
		Scheme: p.Layout.Scheme, Group: p.Layout.Group, Attempt: p.Layout.Attempt,
	}
}

// AbortUpload ends an open upload; one that is not open is an error
// wrapping metadata.ErrUploadNotFound.
func (o *Operator) AbortUpload(ctx context.Context, ref metadata.UploadRef) error {
	if _, err := o.Registry.Upload(ctx, ref); err != nil {
		return err
	}
	return o.Registry.AbortUpload(ctx, ref)
}
