package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/signature"
)

// s3Store implements Store with the S3 API. By default it causes the same work as the QingStor client: bodies have no
// signature or checksum, requests are not retried, and a PUT does not wait for "100 Continue".
type s3Store struct {
	client  *s3.Client
	http    *http.Client
	url     string
	signer  signature.Signer
	token   string // session token, or ""
	payload string // one of Payloads

	encryption  Encryption
	virtualHost bool
}

func openS3(t Target, url string, client *http.Client) Store {
	signer := signature.Signer{AccessKeyID: t.AccessKeyID, Secret: t.SecretAccessKey, Region: t.Region}
	return s3Store{s3.New(s3.Options{
		BaseEndpoint: &url,
		UsePathStyle: !t.VirtualHost,
		Region:       t.Region,
		HTTPClient:   ownBodies{client},
		Retryer:      aws.NopRetryer{},
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: t.AccessKeyID, SecretAccessKey: t.SecretAccessKey, SessionToken: t.SessionToken}, nil
		}),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
	}), client, url, signer, t.SessionToken, t.Payload, t.Encryption, t.VirtualHost}
}

// ownBodies copies the small request bodies of the SDK. The SDK closes a body once the response's headers have arrived. If
// the transport has not read its end by then, it closes the connection, and the rest of the response is lost.
type ownBodies struct{ client *http.Client }

func (o ownBodies) Do(r *http.Request) (*http.Response, error) {
	if r.Body != nil && r.Body != http.NoBody {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	return o.client.Do(r)
}

func with(header http.Header) func(*s3.Options) {
	return func(o *s3.Options) {
		for name := range header {
			o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue(name, header.Get(name)))
		}
	}
}

// CreateBucket implements Store.
func (s s3Store) CreateBucket(ctx context.Context, bucket string) error {
	_, err := s.client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket})
	return s3Error(err)
}

// Initiate implements Store.
func (s s3Store) Initiate(ctx context.Context, bucket, key string) (string, error) {
	out, err := s.client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key}, with(s.encryption.creating()))
	if err != nil {
		return "", s3Error(err)
	}
	return aws.ToString(out.UploadId), nil
}

// ListParts implements Store.
func (s s3Store) ListParts(ctx context.Context, bucket, key, uploadID string, after, limit int) (qsclient.PartPage, error) {
	page := qsclient.PartPage{Count: -1}
	in := &s3.ListPartsInput{Bucket: &bucket, Key: &key, UploadId: &uploadID}
	if after >= 0 {
		in.PartNumberMarker = aws.String(strconv.Itoa(after + 1))
	}
	// A response may have fewer parts than requested.
	for len(page.Parts) < limit {
		in.MaxParts = aws.Int32(int32(limit - len(page.Parts)))
		out, err := s.client.ListParts(ctx, in)
		if err != nil {
			return page, s3Error(err)
		}
		for _, p := range out.Parts {
			page.Parts = append(page.Parts, qsclient.Part{
				Number: int(aws.ToInt32(p.PartNumber)) - 1, Size: aws.ToInt64(p.Size), ETag: strings.Trim(aws.ToString(p.ETag), `"`),
			})
		}
		if !aws.ToBool(out.IsTruncated) {
			break
		}
		if len(out.Parts) == 0 {
			return page, errors.New("a truncated list without parts")
		}
		in.PartNumberMarker = out.NextPartNumberMarker
	}
	return page, nil
}

// Complete implements Store.
func (s s3Store) Complete(ctx context.Context, bucket, key, uploadID string, parts []qsclient.Part) error {
	var list []types.CompletedPart
	for _, p := range parts {
		list = append(list, types.CompletedPart{PartNumber: s3Number(p.Number), ETag: aws.String(`"` + p.ETag + `"`)})
	}
	_, err := s.client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: &bucket, Key: &key, UploadId: &uploadID, MultipartUpload: &types.CompletedMultipartUpload{Parts: list},
	})
	return s3Error(err)
}

// Abort implements Store.
func (s s3Store) Abort(ctx context.Context, bucket, key, uploadID string) error {
	_, err := s.client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &bucket, Key: &key, UploadId: &uploadID})
	return s3Error(err)
}

// List implements Store.
func (s s3Store) List(ctx context.Context, bucket, prefix, marker string, limit int) (page qsclient.KeyPage, err error) {
	in := &s3.ListObjectsV2Input{Bucket: &bucket, Prefix: &prefix, MaxKeys: aws.Int32(int32(limit))}
	if marker != "" {
		in.ContinuationToken = &marker
	}
	out, err := s.client.ListObjectsV2(ctx, in)
	if err != nil {
		return page, s3Error(err)
	}
	for _, o := range out.Contents {
		page.Keys = append(page.Keys, qsclient.Key{Key: aws.ToString(o.Key), Size: aws.ToInt64(o.Size)})
	}
	if aws.ToBool(out.IsTruncated) {
		page.Next = aws.ToString(out.NextContinuationToken)
	}
	return page, nil
}

func s3Number(number int) *int32 { return aws.Int32(int32(number) + 1) }

// s3Error converts an error response to a *qsclient.Error. Other errors, such as a failed connection or a truncated
// successful response, are returned unchanged.
func s3Error(err error) error {
	var answer *smithyhttp.ResponseError
	if !errors.As(err, &answer) || answer.HTTPStatusCode() < http.StatusMultipleChoices {
		return err
	}
	e := &qsclient.Error{Status: answer.HTTPStatusCode(), RequestID: answer.Response.Header.Get("X-Amz-Request-Id")}
	e.OtherAPI = e.RequestID == "" && answer.Response.Header.Get("X-Qs-Request-Id") != ""
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		e.Code, e.Message = api.ErrorCode(), api.ErrorMessage()
	}
	return e
}
