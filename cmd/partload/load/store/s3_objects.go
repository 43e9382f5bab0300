package store

import (
	"context"
	"encoding/xml"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/signature"
)

// The requests in this file have no XML in them and make up most of a load. They bypass the AWS SDK, which builds a
// stack of middleware for each call and frames chunks only over TLS.

// objectRequest is a request for one key.
type objectRequest struct {
	method, bucket, key string
	query               url.Values
	byteRange           string
	header              http.Header
	body                content.Content // for a PUT
}

// open sends a request, and returns the response if it is successful.
func (s s3Store) open(ctx context.Context, o objectRequest) (*http.Response, error) {
	target := url.URL{Path: "/" + o.bucket + "/" + o.key, RawQuery: o.query.Encode()}
	endpoint := s.url
	if s.virtualHost {
		endpoint, target.Path = strings.Replace(endpoint, "://", "://"+o.bucket+".", 1), "/"+o.key
	}
	r, err := http.NewRequestWithContext(ctx, o.method, endpoint+target.RequestURI(), nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(r.Header, o.header)
	if o.byteRange != "" {
		r.Header.Set("Range", o.byteRange)
	}
	if s.token != "" {
		r.Header.Set(signature.TokenHeader, s.token)
	}
	if o.method == http.MethodPut {
		s.attach(r, o.body)
	} else {
		s.signer.Sign(r, signature.UnsignedPayload, time.Now())
	}
	resp, err := s.http.Do(r)
	if err != nil || resp.StatusCode < http.StatusMultipleChoices {
		return resp, err
	}
	defer resp.Body.Close()
	var said struct{ Code, Message string }
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	_ = xml.Unmarshal(text, &said) // the status is enough
	return nil, &qsclient.Error{Status: resp.StatusCode, Code: said.Code, Message: said.Message, RequestID: resp.Header.Get("X-Amz-Request-Id")}
}

// call sends a request whose response has no body.
func (s s3Store) call(ctx context.Context, o objectRequest) (http.Header, error) {
	resp, err := s.open(ctx, o)
	if err != nil {
		return nil, err
	}
	return resp.Header, resp.Body.Close()
}

// PutPart implements Store. S3 counts parts from 1.
func (s s3Store) PutPart(ctx context.Context, bucket, key, uploadID string, number int, body content.Content) (string, error) {
	query := url.Values{"uploadId": {uploadID}, "partNumber": {strconv.Itoa(number + 1)}}
	h, err := s.call(ctx, objectRequest{
		method: http.MethodPut, bucket: bucket, key: key, query: query, body: body, header: s.encryption.using(),
	})
	return strings.Trim(h.Get("ETag"), `"`), err
}

// PutObject implements Store.
func (s s3Store) PutObject(ctx context.Context, bucket, key string, body content.Content) error {
	_, err := s.call(ctx, objectRequest{method: http.MethodPut, bucket: bucket, key: key, body: body, header: s.encryption.creating()})
	return err
}

// GetObject implements Store.
func (s s3Store) GetObject(ctx context.Context, bucket, key, byteRange string) (io.ReadCloser, error) {
	resp, err := s.open(ctx, objectRequest{
		method: http.MethodGet, bucket: bucket, key: key, byteRange: byteRange, header: s.encryption.using(),
	})
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// HeadObject implements Store.
func (s s3Store) HeadObject(ctx context.Context, bucket, key string) (int64, error) {
	h, err := s.call(ctx, objectRequest{method: http.MethodHead, bucket: bucket, key: key, header: s.encryption.using()})
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(h.Get("Content-Length"), 10, 64)
}

// DeleteObject implements Store.
func (s s3Store) DeleteObject(ctx context.Context, bucket, key string) error {
	_, err := s.call(ctx, objectRequest{method: http.MethodDelete, bucket: bucket, key: key})
	return err
}
