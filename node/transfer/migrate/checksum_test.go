package migrate

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

type openMigration struct{ *sink }

func (openMigration) Migration(context.Context, string) (metadata.Migration, error) {
	return metadata.Migration{}, nil
}

func TestWrongChecksumOfIntactData(t *testing.T) {
	const data = "0123456789"
	right, wrong := sha256.Sum256([]byte(data)), sha256.Sum256([]byte("the compressed data"))
	minio := http.Header{"Server": {"MinIO"}}
	for name, c := range map[string]struct {
		header                 http.Header
		encryption             string
		md5, unstable, corrupt bool
	}{
		"the ETag matches":     {md5: true},
		"MinIO":                {header: minio, encryption: "aws:kms"},
		"MinIO behind a proxy": {header: http.Header{"X-Amz-Id-2": {strings.Repeat("d9", 32)}}, encryption: "aws:kms"},
		"a volume":             {header: http.Header{miniovolume.HeaderDetectsDamage: {"true"}}, encryption: "aws:kms"},
		"another store":        {encryption: "aws:kms", corrupt: true},
		"not encrypted":        {header: minio, corrupt: true},
		"SSE-S3":               {header: minio, encryption: "AES256", corrupt: true},
		"damaged on the way":   {header: minio, encryption: "aws:kms", unstable: true, corrupt: true},
	} {
		t.Run(name, func(t *testing.T) {
			stub := metadata.Object{Key: "k", Size: int64(len(data)), ETag: strings.Repeat("0", 32)}
			stub.Stub = metadata.StubDescribed
			if c.md5 {
				stub.ETag = fmt.Sprintf("%x", md5.Sum([]byte(data)))
			}
			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				maps.Copy(w.Header(), c.header)
				w.Header().Set("ETag", `"`+stub.ETag+`"`)
				w.Header().Set("X-Amz-Server-Side-Encryption", c.encryption)
				w.Header().Set("X-Amz-Checksum-Sha256", checksum.Encode(wrong[:]))
				sent := data
				if c.unstable {
					sent = fmt.Sprintf("%010d", requests.Add(1))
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
			m := New(Config{Registry: openMigration{s}, Store: s, Source: func(context.Context, string, string) (source.Bucket, error) {
				return source.New(client, "", ""), nil
			}})

			want := right
			switch err := m.Fill(t.Context(), stub); {
			case c.corrupt && errors.Is(err, errCorrupt) && s.filled == nil:
				want = wrong
			case c.corrupt || err != nil || string(s.filled.Content.Part.Checksum.Sum) != string(right[:]):
				t.Fatalf("%v, with %+v", err, s.filled)
			}
			if got, err := m.StubChecksum(t.Context(), stub); !c.unstable && string(got.Sum) != string(want[:]) {
				t.Errorf("before the copy: %x, %v; want %x", got.Sum, err, want)
			}
		})
	}
}
