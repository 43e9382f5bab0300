package main

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

const versioningEnabled = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

func (s volumeServer) do(method, path, body string, header ...string) testnodes.Response {
	s.Helper()
	r, err := testnodes.S3{URL: s.url}.As(volumeRoot, volumeRoot).OK(s.Context(), method, path, body, header...)
	s.must(err)
	return r
}

// afterMinIO kills the server, lets MinIO make its changes, and starts the server again.
func (s volumeServer) afterMinIO(w *volumetest.Writer, changes func()) volumeServer {
	s.Helper()
	s.kill()
	w.WriteFile(".minio.sys/tmp/"+rand.Text(), nil)
	changes()
	return startOnVolume(s.T, w.Dir)
}

// wantNamed checks that a list has one item for each BUCKET/KEY.
func (s volumeServer) wantNamed(list []string, names ...string) {
	s.Helper()
	if !slices.EqualFunc(list, names, func(item, name string) bool { return strings.HasPrefix(item, `"`+name+`"`) }) {
		s.Fatalf("want %q, got %q", names, list)
	}
}

func (s volumeServer) resolve(q admin.ResolveRequest) {
	s.Helper()
	_, err := admin.ResolveVolume.Call(s.Context(), s.admin, q)
	s.must(err)
}

func putAll(w *volumetest.Writer, bucket, data string, keys ...string) {
	for _, key := range keys {
		w.Put(bucket, key, volumetest.Object{Data: []byte(data), Inline: true})
	}
}

// All of MinIO's versions have times before the first start, so no decision can rest on a clock.
func TestReturnsFromMinIOAreMergedBeforeServing(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("data", volumetest.Settings{})
	w.Bucket("history", volumetest.Settings{Versioning: versioningEnabled})
	putAll(w, "data", "one", "both", "deleted", "deleted-and-written", "deleted-there", "here", "there")
	w.Put("history", "both", volumetest.Object{Data: []byte("one"), VersionID: volumetest.ID(1)})
	s := startOnVolume(t, w.Dir)
	s.await(admin.TakeoverCopied)
	for _, path := range []string{"/data/both", "/data/here", "/history/both"} {
		s.do("PUT", path, "trial")
	}
	s.do("DELETE", "/data/deleted", "")
	s.do("DELETE", "/data/deleted-and-written", "")

	s = s.afterMinIO(w, func() {
		putAll(w, "data", "two", "both", "deleted-and-written", "new", "there")
		w.Put("history", "both", volumetest.Object{Data: []byte("two"), VersionID: volumetest.ID(2)})
		s.must(os.RemoveAll(filepath.Join(w.Dir, "data", "deleted-there")))
	})
	for path, body := range map[string]string{"/data/there": "two", "/data/new": "two", "/data/here": "trial", "/data/both": "trial", "/data/deleted-there": "one"} {
		s.want(path, body)
	}
	s.await(admin.TakeoverIncomplete)
	s.must(s.free(false))
	got := s.await(admin.TakeoverIncomplete)
	s.wantNamed(got.Conflicts, "data/both", "data/deleted-and-written", "history/both")
	s.wantNamed(got.DeletedByMinIO, "data/deleted-there")

	s.resolve(admin.ResolveRequest{Keep: admin.KeepPartstore, Bucket: "data", Key: "deleted-and-written"})
	s.wantNamed(s.await(admin.TakeoverIncomplete).Conflicts, "data/both", "history/both")
	s.resolve(admin.ResolveRequest{Keep: admin.KeepMinIO})
	s.await(admin.TakeoverCopied)
	s.want("/data/both", "two")
	s.want("/history/both", "two")

	s = s.afterMinIO(w, func() {
		putAll(w, "data", "three", "both", "deleted-there", "new", "there")
		w.Put("history", "both", volumetest.Object{Data: []byte("three"), VersionID: volumetest.ID(3)})
	})
	s.await(admin.TakeoverCopied)
	s.must(s.free(false))
	s.await(admin.TakeoverFreed)
	for _, path := range []string{"/data/both", "/data/deleted-there", "/data/new", "/data/there", "/history/both"} {
		s.want(path, "three")
	}
	expectS3(t, volumeRoot, "GET", s.url+"/data/deleted", 404)
	expectS3(t, volumeRoot, "GET", s.url+"/data/deleted-and-written", 404)
}

func TestAReturnFollowsVersioningLocksAndBucketsOfBothSides(t *testing.T) {
	t.Parallel()
	const lockEnabled = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("data", volumetest.Settings{})
	w.Bucket("vault", volumetest.Settings{Versioning: versioningEnabled, ObjectLock: lockEnabled})
	putAll(w, "data", "one", "a")
	contract := volumetest.Object{Data: []byte("one"), VersionID: volumetest.ID(1), ModTime: volumetest.Created(), Inline: true}
	w.Put("vault", "contract", contract)
	s := startOnVolume(t, w.Dir)
	s.await(admin.TakeoverCopied)
	s.do("PUT", "/data/both", "trial")
	s.do("PUT", "/twice", "")
	s.do("PUT", "/twice/here", "trial")

	s = s.afterMinIO(w, func() {
		w.Bucket("data", volumetest.Settings{Versioning: versioningEnabled})
		w.Put("data", "a", volumetest.Object{Data: []byte("two"), VersionID: volumetest.ID(2)})
		w.Put("data", "both", volumetest.Object{Data: []byte("two"), VersionID: volumetest.ID(3)})
		contract.Tags, contract.Metadata = "case=17", map[string]string{"x-amz-object-lock-legal-hold": "ON"}
		w.Put("vault", "contract", contract)
		w.Bucket("twice", volumetest.Settings{})
		putAll(w, "twice", "two", "there")
	})
	for path, body := range map[string]string{"/data/a": "two", "/data/a?versionId=null": "one", "/twice/here": "trial", "/twice/there": "two"} {
		s.want(path, body)
	}
	if h := s.do("GET", "/vault/contract", "").Header; h.Get("X-Amz-Object-Lock-Legal-Hold") != "ON" || h.Get("X-Amz-Tagging-Count") != "1" {
		t.Errorf("want MinIO's new hold and tag: %v", h)
	}
	s.wantNamed(s.await(admin.TakeoverIncomplete).Conflicts, "data/both")
	s.resolve(admin.ResolveRequest{Keep: admin.KeepPartstore})
	s.await(admin.TakeoverCopied)
	s.want("/data/both", "trial")

	s.do("DELETE", "/vault/contract?tagging", "")
	s = s.afterMinIO(w, func() {
		contract.Metadata = nil
		w.Put("vault", "contract", contract)
	})
	s.wantNamed(s.await(admin.TakeoverIncomplete).Conflicts, "vault/contract")
	s.resolve(admin.ResolveRequest{Keep: admin.KeepMinIO})
	s.await(admin.TakeoverCopied)
	if h := s.do("GET", "/vault/contract", "").Header; h.Get("X-Amz-Object-Lock-Legal-Hold") != "ON" || h.Get("X-Amz-Tagging-Count") != "1" {
		t.Errorf("want MinIO's tag, and the hold from here: %v", h)
	}
}

func TestAReturnNeitherPublishesDeletedDataNorTakesDamagedData(t *testing.T) {
	t.Parallel()
	const public = `{"Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::site/*"]}]}`
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("site", volumetest.Settings{})
	putAll(w, "site", "one", "secret")
	s := startOnVolume(t, w.Dir)
	s.await(admin.TakeoverCopied)
	s.do("PUT", "/site/both", "trial")
	s = s.afterMinIO(w, func() {
		s.must(os.RemoveAll(filepath.Join(w.Dir, "site", "secret")))
		w.Bucket("site", volumetest.Settings{Policy: public})
		w.Put("site", "both", volumetest.Object{Data: []byte("two")})
		w.DamageData("site", "both")
	})
	s.resolve(admin.ResolveRequest{Keep: admin.KeepMinIO})
	got := s.await(admin.TakeoverIncomplete)
	s.want("/site/both", "trial")
	if r, err := (testnodes.S3{URL: s.url}).Do(t.Context(), "GET", "/site/secret", ""); r.Status != 403 || len(got.LostAccess) != 1 {
		t.Errorf("want the bucket to stay private, and that to be listed: %d, %v, %q", r.Status, err, got.LostAccess)
	}
}
