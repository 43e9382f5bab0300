package carry

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/remote"
)

// KindSend is the kind of the tasks of Pool.Send.
const KindSend = "send"

// Part is some bytes of a version on their way to another store.
type Part struct {
	Consumer metadata.Consumer
	Dest     *remote.Client
	Data     *object.Snapshot
	Span     object.Span
	Proof    string // a header of the store's response that a proxy's own page would lack
}

// sendRequest is a Part and its request, for a carrier.
type sendRequest struct {
	Bucket, Key string
	Version     metadata.VersionID
	Content     layout.UploadID
	Span        object.Span
	User        string // who must be able to use the version's KMS key

	Endpoint, DestBucket, DestKey string
	Method                        string
	Query                         url.Values
	Header                        http.Header
	Proof                         string
}

// Send is part.Dest.Do with the part as the body of r, which gets a Content-MD5 if it has none. The response has only
// headers. Unless p is nil, r must add a part to an open upload, because it may arrive again at any later time.
func (p *Pool) Send(ctx context.Context, part Part, r remote.Request) (*http.Response, error) {
	o := &part.Data.Object
	resp := &http.Response{Body: http.NoBody}
	task := Task[http.Header]{
		Kind: KindSend, Target: part.Consumer.Target, Bucket: part.Dest.Bucket(), Size: part.Span.Length,
		Request: sendRequest{
			Bucket: o.Bucket, Key: o.Key, Version: o.Version(), Content: o.ID, Span: part.Span, User: part.Consumer.Owner,
			Endpoint: part.Dest.Endpoint(), DestBucket: part.Dest.Bucket(), DestKey: r.Key,
			Method: r.Method, Query: r.Query, Header: r.Header, Proof: part.Proof,
		},
		Accept: func(h http.Header) error {
			resp.Header = h
			return nil
		},
		Local: func() (err error) {
			resp.Header, err = send(ctx, part.Dest, r, part.Data.Open, part.Span)
			return err
		},
	}
	if err := task.Run(ctx, p); err != nil {
		return nil, err
	}
	return resp, nil
}

// SendHandler returns the Handler for KindSend.
func SendHandler(objects *object.Service) Handler {
	return Handle(func(ctx context.Context, dest *remote.Client, q sendRequest) (http.Header, error) {
		if dest.Endpoint() != q.Endpoint || dest.Bucket() != q.DestBucket { // the leader has checked only that one, such as for https
			return nil, errDeclined
		}
		ctx = kms.WithUser(ctx, q.User)
		version := object.Target{Bucket: q.Bucket, Key: q.Key, VersionID: q.Version, Judge: objects.NewJudge(ctx)}
		data, err := objects.Read(ctx, version)
		switch {
		case object.IsAbsent(err), errors.Is(err, object.ErrDeleteMarker):
			return nil, errDeclined // only the leader's snapshot still has the part records
		case err != nil:
			return nil, err
		case data.Info().ID != q.Content, data.Info().Stub != metadata.NoStub:
			return nil, errDeclined
		}
		header, err := send(ctx, dest, remote.Request{Method: q.Method, Key: q.DestKey, Query: q.Query, Header: q.Header}, data.Range, q.Span)
		if err == nil && header.Get(q.Proof) == "" {
			err = remote.ErrNotS3
		}
		return header, err
	})
}

// opener returns some bytes of a version.
type opener func(ctx context.Context, offset, size int64) (io.ReadCloser, error)

func send(ctx context.Context, dest *remote.Client, r remote.Request, open opener, span object.Span) (http.Header, error) {
	if r.Header.Get("Content-Md5") == "" {
		sum, err := digest(ctx, open, span)
		if err != nil {
			return nil, fmt.Errorf("cannot read the source: %w", err)
		}
		dest = dest.WithHeader("Content-Md5", base64.StdEncoding.EncodeToString(sum))
	}
	body, err := open(ctx, span.Offset, span.Length)
	if err != nil {
		return nil, fmt.Errorf("cannot read the source: %w", err)
	}
	defer body.Close()
	r.Body, r.Size = body, span.Length
	resp, err := dest.Do(ctx, r)
	if err != nil {
		return nil, err
	}
	return resp.Header, resp.Body.Close()
}

func digest(ctx context.Context, open opener, span object.Span) ([]byte, error) {
	body, err := open(ctx, span.Offset, span.Length)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	h := md5.New()
	_, err = io.Copy(h, body)
	return h.Sum(nil), err
}
