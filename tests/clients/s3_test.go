package clients

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/tags"

	"github.com/partstore/partstore/tests/clients/devcluster"
)

// oddKey has what clients, proxies and servers like to change.
const oddKey = "dir//a b+c%25/./é&?#.bin"

// behindTLS is all nodes in turn behind a proxy that ends TLS, for which clients send
// other bodies. It keeps the Host, which is signed.
func behindTLS(t *testing.T, c *devcluster.Cluster) *httptest.Server {
	t.Helper()
	nodes := &url.URL{Scheme: "http", Host: spread(t, c.S3Endpoints())}
	proxy := httptest.NewTLSServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(nodes)
		r.Out.Host = r.In.Host
	}})
	t.Cleanup(proxy.Close)
	return proxy
}

// The Go SDK of AWS and minio-go send every form of body there is.
func TestS3SDKs(t *testing.T) {
	c := startCluster(t)
	proxy := behindTLS(t, c)
	payload := make([]byte, 12<<20)
	if _, err := rand.Read(payload); err != nil {
		t.Fatal(err)
	}
	for i, server := range []struct {
		name, url string
		client    *http.Client
	}{{"plain", "http://" + spread(t, c.S3Endpoints()), http.DefaultClient}, {"behind TLS", proxy.URL, proxy.Client()}} {
		t.Run("aws "+server.name, func(t *testing.T) {
			client := s3.New(s3.Options{
				BaseEndpoint: &server.url, UsePathStyle: true, Region: "eu-west-9", HTTPClient: server.client,
				Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
					return aws.Credentials{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey}, nil
				}),
			})
			awsSDK(t, client, fmt.Sprint("aws", i), payload)
			awsAppendAndRename(t, client, fmt.Sprint("aws-append", i), payload[:100_000])
		})
		t.Run("minio-go "+server.name, func(t *testing.T) {
			u, err := url.Parse(server.url)
			if err != nil {
				t.Fatal(err)
			}
			client, err := minio.New(u.Host, &minio.Options{
				Creds: credentials.NewStaticV4(c.AccessKeyID, c.SecretAccessKey, ""), Secure: u.Scheme == "https", Transport: server.client.Transport, TrailingHeaders: true,
			})
			if err != nil {
				t.Fatal(err)
			}
			minioSDK(t, client, fmt.Sprint("minio", i), payload)
			minioAppend(t, client, fmt.Sprint("minio-append", i), payload[:100_000])
		})
	}
	for name, keys := range map[string]*credentials.Credentials{
		"v2": credentials.NewStaticV2(c.AccessKeyID, c.SecretAccessKey, ""),
		"v4": credentials.NewStaticV4(c.AccessKeyID, c.SecretAccessKey, ""),
	} {
		for style, lookup := range map[string]minio.BucketLookupType{"path": minio.BucketLookupPath, "host": minio.BucketLookupDNS} {
			t.Run("minio-go "+name+" "+style, func(t *testing.T) {
				nodes := spread(t, c.S3Endpoints())
				transport := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
					return new(net.Dialer).DialContext(ctx, network, nodes)
				}}
				defer transport.CloseIdleConnections()
				client, err := minio.New("localhost:9000", &minio.Options{Creds: keys, BucketLookup: lookup, Transport: transport})
				if err != nil {
					t.Fatal(err)
				}
				minioCalls(t, client, &http.Client{Transport: transport}, "minio-"+name+"-"+style, payload[:6<<20])
			})
		}
	}
}

func awsSDK(t *testing.T, client *s3.Client, bucket string, payload []byte) {
	ctx := t.Context()
	ok := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	same := func(key string, want []byte) {
		t.Helper()
		out, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key})
		ok(out, err)
		defer out.Body.Close()
		if got, err := io.ReadAll(out.Body); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%s: %d bytes of %d, %v", key, len(got), len(want), err)
		}
	}
	ok(client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket}))
	key, copied := oddKey, "copy"
	for _, algorithm := range append(types.ChecksumAlgorithm("").Values()[:5], "") {
		ok(client.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: bytes.NewReader(payload[:100_000]), ChecksumAlgorithm: algorithm}))
		same(key, payload[:100_000])
	}
	ok(client.CopyObject(ctx, &s3.CopyObjectInput{Bucket: &bucket, Key: &copied, CopySource: aws.String(bucket + "/" + url.PathEscape(key))}))
	same(copied, payload[:100_000])

	large := "large"
	upload, err := client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &large})
	ok(upload, err)
	var parts []types.CompletedPart
	for from := 0; from < len(payload); from += 5 << 20 {
		number := aws.Int32(int32(len(parts)) + 1)
		part, err := client.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: &bucket, Key: &large, UploadId: upload.UploadId, PartNumber: number, Body: bytes.NewReader(payload[from:min(from+5<<20, len(payload))]),
		})
		ok(part, err)
		parts = append(parts, types.CompletedPart{PartNumber: number, ETag: part.ETag, ChecksumCRC32: part.ChecksumCRC32})
	}
	ok(client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: &bucket, Key: &large, UploadId: upload.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	}))
	same(large, payload)

	var objects []types.ObjectIdentifier
	for pages := s3.NewListObjectsV2Paginator(client, &s3.ListObjectsV2Input{Bucket: &bucket, MaxKeys: aws.Int32(1)}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		ok(page, err)
		for _, o := range page.Contents {
			objects = append(objects, types.ObjectIdentifier{Key: o.Key})
		}
	}
	deleted, err := client.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: &bucket, Delete: &types.Delete{Objects: objects}})
	ok(deleted, err)
	if len(objects) != 3 || len(deleted.Deleted) != 3 || len(deleted.Errors) > 0 {
		t.Errorf("deleted %d of %d objects, %v", len(deleted.Deleted), len(objects), deleted.Errors)
	}
	ok(client.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: &bucket}))
}

func minioSDK(t *testing.T, client *minio.Client, bucket string, payload []byte) {
	ctx := t.Context()
	ok := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ok(nil, client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{Region: "eu-west-9"}))
	if exists, err := client.BucketExists(ctx, bucket); err != nil || !exists {
		t.Fatalf("BucketExists = %v, %v", exists, err)
	}
	for _, o := range []minio.PutObjectOptions{
		{}, {SendContentMd5: true}, {DisableContentSha256: true}, {Checksum: minio.ChecksumCRC32C}, {PartSize: 5 << 20}, {PartSize: 5 << 20, Checksum: minio.ChecksumCRC64NVME},
	} {
		for _, size := range []int64{int64(len(payload)), -1} {
			if o.PartSize == 0 && size < 0 {
				continue // takes half a GiB for a part
			}
			o.UserMetadata = map[string]string{"k": "v"}
			ok(client.PutObject(ctx, bucket, oddKey, bytes.NewReader(payload), size, o))
			got, err := client.GetObject(ctx, bucket, oddKey, minio.GetObjectOptions{})
			ok(got, err)
			if text, err := io.ReadAll(got); err != nil || !bytes.Equal(text, payload) {
				t.Fatalf("%+v: %d bytes of %d, %v", o, len(text), len(payload), err)
			}
		}
	}
	ok(client.ComposeObject(ctx, minio.CopyDestOptions{Bucket: bucket, Object: "both"},
		minio.CopySrcOptions{Bucket: bucket, Object: oddKey}, minio.CopySrcOptions{Bucket: bucket, Object: oddKey}))
	info, err := client.StatObject(ctx, bucket, "both", minio.StatObjectOptions{})
	ok(info, err)
	if info.Size != 2*int64(len(payload)) {
		t.Errorf("composed %+v", info)
	}
	for failed := range client.RemoveObjects(ctx, bucket, client.ListObjects(ctx, bucket, minio.ListObjectsOptions{Recursive: true}), minio.RemoveObjectsOptions{}) {
		t.Error(failed)
	}
	ok(nil, client.RemoveBucket(ctx, bucket))
}

// minioCalls makes the common calls of minio-go, whose signatures cover different sub-resources.
func minioCalls(t *testing.T, client *minio.Client, web *http.Client, bucket string, payload []byte) {
	ctx := t.Context()
	ok := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const key = "dir/a b+c%25é"
	ok(nil, client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}))
	ok(client.ListBuckets(ctx))
	ok(client.GetBucketLocation(ctx, bucket))
	ok(client.GetBucketVersioning(ctx, bucket))
	ok(client.GetBucketPolicy(ctx, bucket))
	if _, err := client.GetBucketEncryption(ctx, bucket); minio.ToErrorResponse(err).StatusCode != http.StatusNotFound {
		t.Errorf("GetBucketEncryption: %v", err)
	}
	ok(client.PutObject(ctx, bucket, key, bytes.NewReader(payload), int64(len(payload)),
		minio.PutObjectOptions{PartSize: 5 << 20, ContentType: "a/b", UserMetadata: map[string]string{"k": "v"}}))
	ok(client.CopyObject(ctx, minio.CopyDestOptions{Bucket: bucket, Object: "copy"}, minio.CopySrcOptions{Bucket: bucket, Object: key}))
	if info, err := client.StatObject(ctx, bucket, "copy", minio.StatObjectOptions{}); err != nil || info.ContentType != "a/b" || info.UserMetadata["K"] != "v" {
		t.Errorf("StatObject: %+v, %v", info, err)
	}
	set, err := tags.MapToObjectTags(map[string]string{"team": "a"})
	ok(set, err)
	ok(nil, client.PutObjectTagging(ctx, bucket, key, set, minio.PutObjectTaggingOptions{}))
	if got, err := client.GetObjectTagging(ctx, bucket, key, minio.GetObjectTaggingOptions{}); err != nil || got.String() != "team=a" {
		t.Errorf("GetObjectTagging: %v, %v", got, err)
	}
	link, err := client.PresignedGetObject(ctx, bucket, key, time.Hour, nil)
	ok(link, err)
	resp, err := web.Get(link.String())
	ok(resp, err)
	defer resp.Body.Close()
	if got, err := io.ReadAll(resp.Body); err != nil || !bytes.Equal(got, payload) {
		t.Errorf("presigned GET: %s, %d bytes, %v", resp.Status, len(got), err)
	}
	for failed := range client.RemoveObjects(ctx, bucket, client.ListObjects(ctx, bucket, minio.ListObjectsOptions{Recursive: true}), minio.RemoveObjectsOptions{}) {
		t.Error(failed)
	}
	ok(nil, client.RemoveBucket(ctx, bucket))
}
