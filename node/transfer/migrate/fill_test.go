package migrate

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

// sink keeps what one transfer stores.
type sink struct {
	Registry
	Store
	parts   []string
	filled  *metadata.Fill
	aborted bool
}

func (s *sink) PutContent(ctx context.Context, _ object.ContentDraft, p object.Payload, adopt func(metadata.Content) error) error {
	if _, err := s.PutContentPart(ctx, metadata.Upload{}, 1, p); err != nil {
		return err
	}
	return adopt(metadata.Content{})
}

func (s *sink) BeginContent(context.Context, object.ContentDraft) (metadata.Upload, error) {
	return metadata.Upload{}, nil
}

func (s *sink) PutContentPart(_ context.Context, _ metadata.Upload, _ layout.PartNumber, p object.Payload) (metadata.Part, error) {
	data, err := io.ReadAll(p.Body)
	if err == nil {
		s.parts = append(s.parts, string(data))
	}
	return metadata.Part{}, err
}

func (s *sink) Abort(context.Context, metadata.UploadRef) error {
	s.aborted = true
	return nil
}

func (s *sink) FillStub(_ context.Context, _ metadata.Object, f metadata.Fill) error {
	s.filled = &f
	return nil
}

func TestWhatCountsAsVerified(t *testing.T) {
	const data = "0123456789"
	md5Sum, shaSum := md5.Sum([]byte(data)), sha256.Sum256([]byte(data))
	right, wrong := hex.EncodeToString(md5Sum[:]), strings.Repeat("0", 32)
	sha := checksum.Encode(shaSum[:])
	for name, c := range map[string]struct {
		etag, encryption, sha256 string
		maxPart                  int64
		damaged                  int32 // so many reads, each in another way
		want                     string
	}{
		"an MD5":                      {etag: right, want: "verified"},
		"another MD5":                 {etag: wrong, want: "size only"},
		"encrypted, with an MD5":      {etag: right, encryption: "AES256", want: "verified"},
		"encrypted, without one":      {etag: wrong, encryption: "aws:kms", want: "size only"},
		"encrypted, with a checksum":  {etag: wrong, encryption: "aws:kms", sha256: sha, want: "verified"},
		"another checksum":            {etag: "opaque", sha256: checksum.Encode(make([]byte, 32)), want: "corrupt"},
		"an opaque ETag":              {etag: "opaque", want: "size only"},
		"parts that are not served":   {etag: wrong + "-2", want: "size only"},
		"too large for a part":        {etag: right, maxPart: 4, want: "verified"},
		"too large, with another MD5": {etag: wrong, maxPart: 4, want: "size only"},
		"encrypted, damaged once":     {etag: right, encryption: "AES256", damaged: 1, want: "verified"},
		"opaque, damaged once":        {etag: "opaque", damaged: 1, want: "size only"},
		"opaque, always damaged":      {etag: "opaque", damaged: 9, want: "corrupt"},
		"too large, always damaged":   {etag: right, maxPart: 4, damaged: 99, want: "corrupt"},
	} {
		t.Run(name, func(t *testing.T) {
			var broke atomic.Bool
			var reads atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Query().Has("tagging") {
					w.WriteHeader(http.StatusNotImplemented)
					return
				}
				w.Header().Set("ETag", `"`+c.etag+`"`)
				w.Header().Set("X-Amz-Server-Side-Encryption", c.encryption)
				w.Header().Set("X-Amz-Checksum-Sha256", c.sha256)
				if r.Header.Get("Range") == "bytes=4-7" && !broke.Swap(true) { // breaks off once
					w.Header().Set("Content-Range", "bytes 4-7/10")
					w.WriteHeader(http.StatusPartialContent)
					io.WriteString(w, "45")
					return
				}
				sent := data
				if r.Method == http.MethodGet && r.URL.RawQuery == "" {
					if n := reads.Add(1); n <= c.damaged {
						sent = string('a'+n) + data[1:]
					}
				}
				http.ServeContent(w, r, "", time.Unix(1, 0), strings.NewReader(sent))
			}))
			defer server.Close()
			client, err := remote.New(remote.Config{Endpoint: server.URL, Bucket: "b", AccessKeyID: "id", Secret: "secret"})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			s := &sink{}
			m := New(Config{Registry: s, Store: s, Source: func(context.Context, string, string) (source.Bucket, error) { return source.New(client, "", ""), nil }})
			if c.maxPart > 0 {
				m.maxPart = c.maxPart
			}

			err = m.fill(t.Context(), metadata.MigrationRequest{}, metadata.Object{Key: "k", Size: 10, ETag: c.etag}, false)
			got := "verified"
			switch {
			case errors.Is(err, errCorrupt) && s.filled == nil && s.aborted == (c.maxPart > 0):
				got = "corrupt"
			case err != nil || strings.Join(s.parts, "") != data || c.maxPart > 0 && s.filled.Content.Parts != 3:
				t.Fatalf("%v, with %+v", err, s)
			case s.filled.SizeOnly:
				got = "size only"
			}
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func (*sink) MigratedSSE(_ context.Context, _ string, source sse.Mode) (sse.Mode, error) {
	return source, nil
}
