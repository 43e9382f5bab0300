package main

import (
	"context"
	"io"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/partstore/partstore/tests/clients/devcluster"
)

const s3Bucket = "demo-s3"

// s3Client uses minio-go, which compiles much faster than the AWS SDK. It does not retry.
type s3Client struct{ core *minio.Core }

func newS3Client(c *devcluster.Cluster, n devcluster.Node) (client, error) {
	core, err := minio.NewCore(strings.TrimPrefix(n.S3, "http://"), &minio.Options{
		Creds: credentials.NewStaticV4(c.AccessKeyID, c.SecretAccessKey, ""), Region: "us-east-1", MaxRetries: 1,
	})
	return s3Client{core}, err
}

func (c s3Client) createBucket(ctx context.Context) error {
	return c.core.MakeBucket(ctx, s3Bucket, minio.MakeBucketOptions{})
}

func (c s3Client) startUpload(ctx context.Context) (string, error) {
	return c.core.NewMultipartUpload(ctx, s3Bucket, key, minio.PutObjectOptions{})
}

func (c s3Client) putPart(ctx context.Context, upload string, index int, body io.Reader, size int64) error {
	_, err := c.core.PutObjectPart(ctx, s3Bucket, key, upload, index+1, body, size, minio.PutObjectPartOptions{})
	return err
}

func (c s3Client) listParts(ctx context.Context, upload string) (parts []part, _ error) {
	for after := 0; ; {
		out, err := c.core.ListObjectParts(ctx, s3Bucket, key, upload, after, pageSize)
		if err != nil {
			return nil, err
		}
		for _, p := range out.ObjectParts {
			parts = append(parts, part{p.PartNumber, p.Size, p.ETag})
		}
		if after = out.NextPartNumberMarker; !out.IsTruncated {
			return parts, nil
		}
	}
}

func (c s3Client) complete(ctx context.Context, upload string, parts []part) error {
	var list []minio.CompletePart
	for _, p := range parts {
		list = append(list, minio.CompletePart{PartNumber: p.number, ETag: p.etag})
	}
	_, err := c.core.CompleteMultipartUpload(ctx, s3Bucket, key, upload, list, minio.PutObjectOptions{})
	return err
}

func (c s3Client) get(ctx context.Context) (io.ReadCloser, error) {
	body, _, _, err := c.core.GetObject(ctx, s3Bucket, key, minio.GetObjectOptions{})
	return body, err
}

func (s3Client) response(err error) (int, string) {
	r := minio.ToErrorResponse(err)
	return r.StatusCode, r.Code
}
