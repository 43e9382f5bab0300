package store

import (
	"context"
	"net/http"
	"net/url"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
)

func item(key, id *string) qsclient.Item {
	return qsclient.Item{Key: aws.ToString(key), ID: aws.ToString(id)}
}

func unlessEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// Versions implements Store.
func (s s3Store) Versions(ctx context.Context, bucket, prefix string, after qsclient.Item) (page qsclient.ItemPage, _ error) {
	out, err := s.client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{
		Bucket: &bucket, Prefix: &prefix, KeyMarker: unlessEmpty(after.Key), VersionIdMarker: unlessEmpty(after.ID),
	})
	if err != nil {
		return page, s3Error(err)
	}
	for _, v := range out.Versions {
		page.Items = append(page.Items, item(v.Key, v.VersionId))
	}
	for _, m := range out.DeleteMarkers {
		page.Items = append(page.Items, item(m.Key, m.VersionId))
	}
	if aws.ToBool(out.IsTruncated) {
		page.Next = item(out.NextKeyMarker, out.NextVersionIdMarker)
	}
	return page, nil
}

// Uploads implements Store.
func (s s3Store) Uploads(ctx context.Context, bucket, prefix string, after qsclient.Item) (page qsclient.ItemPage, _ error) {
	out, err := s.client.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{
		Bucket: &bucket, Prefix: &prefix, KeyMarker: unlessEmpty(after.Key), UploadIdMarker: unlessEmpty(after.ID),
	})
	if err != nil {
		return page, s3Error(err)
	}
	for _, u := range out.Uploads {
		page.Items = append(page.Items, item(u.Key, u.UploadId))
	}
	if aws.ToBool(out.IsTruncated) {
		page.Next = item(out.NextKeyMarker, out.NextUploadIdMarker)
	}
	return page, nil
}

// DeleteVersion implements Store.
func (s s3Store) DeleteVersion(ctx context.Context, bucket string, v qsclient.Item) error {
	_, err := s.call(ctx, objectRequest{method: http.MethodDelete, bucket: bucket, key: v.Key, query: url.Values{"versionId": {v.ID}}})
	return err
}
