package miniovolume_test

import (
	"bytes"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/node/transfer/remote"
)

func viewClient(t testing.TB, w *volumetest.Writer, bucket string) *remote.Client {
	v, err := miniovolume.Open(w.Dir, miniovolume.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = v.Close() })
	c, err := remote.NewLocal(url.URL{Scheme: "file"}, v.Transport(), 0).WithBucket(bucket)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestViewListsTheSameInPagesOfAnySize(t *testing.T) {
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("bkt", volumetest.Settings{})
	for _, key := range []string{"a", "a b+%", "a/", "a/x", "a/y/z", "a0", "bad", "gone"} {
		w.Put("bkt", key, volumetest.Object{Data: []byte("x")})
	}
	w.Put("bkt", "a", volumetest.Object{VersionID: volumetest.ID(1)})
	w.Put("bkt", "a/", volumetest.Object{VersionID: volumetest.ID(2)})
	w.Put("bkt", "gone", volumetest.Object{VersionID: volumetest.ID(3), DeleteMarker: true})
	w.DamageMetadata("bkt", "bad")
	c := viewClient(t, w, "bkt")
	for query, want := range map[remote.Query]string{
		{}:                               "a,a b+%,a/,a/x,a/y/z,a0,bad",
		{After: "a/"}:                    "a/x,a/y/z,a0,bad",
		{Delimiter: "/"}:                 "a,a b+%,a/,a0,bad",
		{Prefix: "a/", Delimiter: "/"}:   "a/,a/x,a/y/",
		{Versions: true}:                 "a,a,a b+%,a/,a/,a/x,a/y/z,a0,bad,gone,gone",
		{Versions: true, Delimiter: "/"}: "a,a,a b+%,a/,a0,bad,gone,gone",
		{Versions: true, Prefix: "a/", Delimiter: "/"}: "a/,a/,a/x,a/y/",
	} {
		for _, limit := range []int{1, 2, 3, 1000} {
			q, more := query, true
			var got []string
			for q.Limit = limit; more && len(got) < 100; {
				page, err := c.Browse(t.Context(), q)
				if err != nil || len(page.Entries)+len(page.Folders) > limit {
					t.Fatalf("%+v: %+v, %v", q, page, err)
				}
				for _, e := range page.Entries {
					got = append(got, e.Key)
				}
				got, q.Position, more = append(got, page.Folders...), page.Next, page.Truncated
			}
			if slices.Sort(got); strings.Join(got, ",") != want {
				t.Errorf("%+v in pages of %d: got %q, want %s", query, limit, got, want)
			}
		}
	}
}

func TestViewAnswersRequests(t *testing.T) {
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("bkt", volumetest.Settings{})
	w.Put("bkt", "k", volumetest.Object{Parts: [][]byte{[]byte("0123"), []byte("456789")}})
	w.Put("bkt", "gone", volumetest.Object{VersionID: volumetest.ID(1), DeleteMarker: true})
	w.Bucket("broken", volumetest.Settings{})
	w.PutSystem("buckets/broken/.metadata.bin", []byte("nonsense"))
	for _, c := range []struct{ method, bucket, key, query, header, want string }{
		{"GET", "bkt", "k", "", "Range:bytes=3-4", "34"},
		{"GET", "bkt", "k", "", "Range:bytes=-3", "789"},
		{"GET", "bkt", "k", "", "Range:bytes=8-99", "89"},
		{"GET", "bkt", "k", "", "Range:bytes=10-", "InvalidRange"},
		{"GET", "bkt", "k", "", "Range:bytes=1-2,4-5", "InvalidArgument"},
		{"GET", "bkt", "k", "partNumber=2&versionId=null", "", "456789"},
		{"GET", "bkt", "k", "partNumber=3", "", "InvalidPartNumber"},
		{"GET", "bkt", "k", "", `If-Match:"other"`, "PreconditionFailed"},
		{"GET", "bkt", "k", "acl", "", "NotImplemented"},
		{"GET", "bkt", "k", "versionId=" + volumetest.ID(9), "", "NoSuchVersion"},
		{"GET", "bkt", "gone", "", "", "NoSuchKey"},
		{"GET", "bkt", "gone", "versionId=" + volumetest.ID(1), "", "MethodNotAllowed"},
		{"GET", "bkt", "../.minio.sys/config/config.json", "", "", "NoSuchKey"},
		{"GET", ".minio.sys", "config/config.json", "", "", "NoSuchBucket"},
		{"GET", "bkt", "", "policy", "", "NoSuchBucketPolicy"},
		{"GET", "broken", "", "versioning", "", miniovolume.CodeUnreadable},
		{"DELETE", "bkt", "k", "", "", "MethodNotAllowed"},
	} {
		r := remote.Request{Method: c.method, Key: c.key, Header: http.Header{}}
		r.Query, _ = url.ParseQuery(c.query)
		if name, value, ok := strings.Cut(c.header, ":"); ok {
			r.Header.Set(name, value)
		}
		resp, err := viewClient(t, w, c.bucket).Do(t.Context(), r)
		got := []byte(remote.Code(err))
		if err == nil {
			got, err = io.ReadAll(resp.Body)
			_ = resp.Body.Close()
		}
		if string(got) != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestViewNamesLateDamageInTheNextResponse(t *testing.T) {
	w := volumetest.New(t, volumetest.Options{BlockSize: 1024})
	w.Bucket("bkt", volumetest.Settings{})
	w.Put("bkt", "k", volumetest.Object{Data: make([]byte, 5000)})
	file := filepath.Join(w.Dir, w.DataFile("bkt", "k"))
	good, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	c := viewClient(t, w, "bkt")
	get := func(stored []byte) (response, body error) {
		if err := os.WriteFile(file, stored, 0o600); err != nil {
			t.Fatal(err)
		}
		resp, err := c.Do(t.Context(), remote.Request{Method: http.MethodGet, Key: "k"})
		if err != nil {
			return err, nil
		}
		defer resp.Body.Close()
		_, err = io.ReadAll(resp.Body)
		return nil, err
	}
	bad := bytes.Clone(good)
	bad[len(bad)-1]++
	if response, body := get(bad); response != nil || body == nil {
		t.Errorf("the first read: %v, %v", response, body)
	}
	if response, _ := get(bad); remote.Code(response) != miniovolume.CodeUnreadable {
		t.Errorf("the second read: %v", response)
	}
	if response, body := get(good); response != nil || body != nil {
		t.Errorf("after the repair: %v, %v", response, body)
	}
}

func FuzzViewRequest(f *testing.F) {
	w := volumetest.New(f, volumetest.Options{})
	w.Bucket("bkt", volumetest.Settings{})
	w.Put("bkt", "a/k", volumetest.Object{Parts: [][]byte{[]byte("0123"), []byte("456789")}})
	c := viewClient(f, w, "bkt")
	f.Add("a/k", "", "bytes=1-9223372036854775807")
	f.Add("a/k", "partNumber=2", "")
	f.Add("", "list-type=2&delimiter=/&continuation-token=YS8", "")
	f.Add("", "versions&key-marker=a/k&version-id-marker=null&max-keys=1", "")
	f.Fuzz(func(t *testing.T, key, query, byteRange string) {
		r := remote.Request{Method: http.MethodGet, Key: key, Header: http.Header{"Range": {byteRange}}}
		r.Query, _ = url.ParseQuery(query)
		resp, err := c.Do(t.Context(), r)
		if err != nil {
			if !remote.FromS3(err) || remote.Status(err) == http.StatusInternalServerError {
				t.Fatal(err)
			}
			return
		}
		defer resp.Body.Close()
		if n, err := io.Copy(io.Discard, resp.Body); err != nil || n != resp.ContentLength {
			t.Fatalf("read %d of %d bytes: %v", n, resp.ContentLength, err)
		}
	})
}
