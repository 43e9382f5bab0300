package main

import (
	"context"
	"io"

	"github.com/qingstor/qingstor-sdk-go/v4/service"

	"github.com/partstore/partstore/tests/clients/devcluster"
)

// qingStorClient uses the official QingStor SDK.
type qingStorClient struct{ bucket *service.Bucket }

func newQingStorClient(c *devcluster.Cluster, n devcluster.Node) (client, error) {
	bucket, err := c.Bucket(n, "demo-qingstor")
	return qingStorClient{bucket}, err
}

func (c qingStorClient) createBucket(context.Context) error { return devcluster.CreateBucket(c.bucket) }

func (c qingStorClient) startUpload(ctx context.Context) (string, error) {
	out, err := c.bucket.InitiateMultipartUploadWithContext(ctx, key, nil)
	if err != nil {
		return "", err
	}
	return service.StringValue(out.UploadID), nil
}

func (c qingStorClient) putPart(ctx context.Context, upload string, index int, body io.Reader, size int64) error {
	_, err := c.bucket.UploadMultipartWithContext(ctx, key, &service.UploadMultipartInput{
		UploadID: &upload, PartNumber: &index, ContentLength: &size, Body: body,
	})
	return err
}

func (c qingStorClient) listParts(ctx context.Context, upload string) (parts []part, _ error) {
	in := &service.ListMultipartInput{UploadID: &upload, Limit: service.Int(pageSize)}
	for {
		out, err := c.bucket.ListMultipartWithContext(ctx, key, in)
		if err != nil {
			return nil, err
		}
		for _, p := range out.ObjectParts {
			parts = append(parts, part{service.IntValue(p.PartNumber), service.Int64Value(p.Size), service.StringValue(p.Etag)})
			in.PartNumberMarker = p.PartNumber
		}
		if len(out.ObjectParts) < pageSize {
			return parts, nil
		}
	}
}

func (c qingStorClient) complete(ctx context.Context, upload string, parts []part) error {
	in := &service.CompleteMultipartUploadInput{UploadID: &upload}
	for _, p := range parts {
		in.ObjectParts = append(in.ObjectParts, &service.ObjectPartType{PartNumber: &p.number, Etag: &p.etag})
	}
	_, err := c.bucket.CompleteMultipartUploadWithContext(ctx, key, in)
	return err
}

func (c qingStorClient) get(ctx context.Context) (io.ReadCloser, error) {
	out, err := c.bucket.GetObjectWithContext(ctx, key, nil)
	if err != nil {
		return nil, err
	}
	return out.Body, nil
}

func (qingStorClient) response(err error) (int, string) {
	return devcluster.StatusOf(err), devcluster.CodeOf(err)
}
