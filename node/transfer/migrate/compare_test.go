package migrate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// atVersion7 returns a migration of the bucket "b" that has indexed some keys. Its source has the
// keys a, b and c, and no locks.
func atVersion7(t *testing.T, q metadata.MigrationRequest, indexed string) (*Migrator, *metadatatest.Registry, metadata.Migration) {
	modified := time.Unix(1700000000, 0).UTC()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Query().Has("list-type"):
			var entries strings.Builder
			for _, key := range "abc" {
				fmt.Fprintf(&entries, "<Contents><Key>%c</Key><ETag>e</ETag><LastModified>%s</LastModified></Contents>", key, modified.Format(time.RFC3339))
			}
			fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", &entries)
		case r.Method == http.MethodHead:
			w.Header().Set("ETag", "e")
		default:
			w.WriteHeader(http.StatusNotImplemented)
		}
	}))
	t.Cleanup(server.Close)
	client, err := remote.New(remote.Config{Endpoint: server.URL, Bucket: "old", AccessKeyID: "id", Secret: "secret"})
	must(t, err)
	t.Cleanup(client.Close)

	r := metadatatest.New(t, metadata.Version7)
	must(t, r.CreateBucket(t.Context(), metadata.Bucket{Name: "b"}))
	q.Bucket, q.Target = "b", "old"
	row, err := r.StartMigration(t.Context(), q)
	must(t, err)
	var page []metadata.SourceVersion
	for _, key := range indexed {
		page = append(page, metadata.SourceVersion{Key: string(key), ETag: "e", Modified: modified})
	}
	row, err = r.IndexStubs(t.Context(), row, page, metadata.ListPosition{}, true)
	must(t, err)
	return New(Config{Registry: r, Logger: slog.New(slog.DiscardHandler), Source: func(context.Context, string, string) (source.Bucket, error) {
		return source.New(client, "", ""), nil
	}}), r, row
}

// A client has deleted the key a, and nothing recorded that.
func TestComparisonWithoutTraces(t *testing.T) {
	for indexed, want := range map[string]string{
		"abc": "[]",
		"ab":  "[{c null missing}]",
		"ac":  "[{a null unknown} {b null unknown}]",
	} {
		m, r, row := atVersion7(t, metadata.MigrationRequest{}, indexed)
		must(t, r.DeleteObject(t.Context(), "b", "a"))
		c, err := m.Compare(t.Context(), row, Options{Limit: 10})
		if got := fmt.Sprint(c.Differences); err != nil || got != want {
			t.Errorf("with the index %s: %s, %v; want %s", indexed, got, err, want)
		}
	}
}

func TestDropWithoutTracesKeepsALockThatTheSourceLacks(t *testing.T) {
	m, r, _ := atVersion7(t, metadata.MigrationRequest{Versioning: metadata.VersioningEnabled, ObjectLock: true}, "ab")
	stub, err := r.ObjectVersion(t.Context(), "b", "a", "")
	must(t, err)
	stub, err = r.DescribeStub(t.Context(), stub, metadata.Description{})
	must(t, err)
	must(t, r.ChangeVersion(t.Context(), metadata.VersionChange{Seen: stub, Hold: metadata.HoldOn}))
	must(t, m.Drop(t.Context(), "b", true))
	if err := m.Drop(t.Context(), "b", true); !errors.Is(err, metadata.ErrObjectLocked) || !strings.Contains(err.Error(), `"a"`) {
		t.Errorf("got %v", err)
	}
}
