package clients

import (
	"bytes"
	"errors"
	"io"
	"net/url"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/minio/minio-go/v7"
)

func awsAppendAndRename(t *testing.T, client *s3.Client, bucket string, piece []byte) {
	ctx, ok, size := t.Context(), failOnError(t), int64(len(piece))
	ok(client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket}))
	put := func(offset *int64) (*s3.PutObjectOutput, error) {
		return client.PutObject(ctx, &s3.PutObjectInput{
			Bucket: &bucket, Key: aws.String(oddKey), Body: bytes.NewReader(piece), WriteOffsetBytes: offset, ChecksumAlgorithm: types.ChecksumAlgorithmCrc32,
		})
	}
	ok(put(nil))
	out, err := put(&size)
	if ok(out, err); aws.ToInt64(out.Size) != 2*size {
		t.Errorf("size after the append: %d", aws.ToInt64(out.Size))
	}
	if _, err := put(&size); !errors.As(err, new(*types.InvalidWriteOffset)) {
		t.Errorf("repeated append: %v", err)
	}
	rename := &s3.RenameObjectInput{
		Bucket: &bucket, Key: aws.String("new"), RenameSource: aws.String(url.PathEscape(oddKey)),
		ClientToken: aws.String("token"), SourceIfMatch: out.ETag, DestinationIfNoneMatch: aws.String("*"),
	}
	ok(client.RenameObject(ctx, rename))
	ok(client.RenameObject(ctx, rename))
	rename.SourceIfMatch = nil
	if _, err := client.RenameObject(ctx, rename); !errors.As(err, new(*types.IdempotencyParameterMismatch)) {
		t.Errorf("reused token: %v", err)
	}
	object, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: rename.Key, ChecksumMode: types.ChecksumModeEnabled})
	ok(object, err)
	defer object.Body.Close()
	if got, err := io.ReadAll(object.Body); err != nil || object.ChecksumCRC32 == nil || !bytes.Equal(got, bytes.Repeat(piece, 2)) {
		t.Errorf("read %d bytes with checksum %v: %v", len(got), object.ChecksumCRC32, err)
	}
}

func minioAppend(t *testing.T, client *minio.Client, bucket string, piece []byte) {
	ctx, ok, size := t.Context(), failOnError(t), int64(len(piece))
	ok(nil, client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}))
	ok(client.PutObject(ctx, bucket, "log", bytes.NewReader(piece), size, minio.PutObjectOptions{}))
	for range 2 {
		ok(client.AppendObject(ctx, bucket, "log", bytes.NewReader(piece), size, minio.AppendObjectOptions{}))
	}
	object, err := client.GetObject(ctx, bucket, "log", minio.GetObjectOptions{})
	ok(object, err)
	if got, err := io.ReadAll(object); err != nil || !bytes.Equal(got, bytes.Repeat(piece, 3)) {
		t.Errorf("read %d bytes: %v", len(got), err)
	}
}
