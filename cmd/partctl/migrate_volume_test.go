package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/target"
)

// minioVolume has the readable buckets "docs" and "locked", and the bucket "mixed" with five unreadable objects.
func minioVolume(t *testing.T) *volumetest.Writer {
	w := volumetest.New(t, volumetest.Options{KMSKey: volumetest.KMSKey, BlockSize: 1024})
	w.Bucket("docs", volumetest.Settings{Tagging: "<Tagging><TagSet><Tag><Key>team</Key><Value>blue</Value></Tag></TagSet></Tagging>"})
	w.Put("docs", "a b+c/secret", volumetest.Object{Data: []byte("top secret"), Encrypt: true, CRC32: true, Tags: "k=v+w", Metadata: map[string]string{"X-Amz-Meta-Color": "red"}})
	w.Put("docs", "copy", volumetest.Object{Data: []byte("copied by MinIO"), Compress: true, SSEKMS: true, WrongCRC32: true})
	w.Put("docs", "parts", volumetest.Object{Parts: [][]byte{[]byte("first "), []byte("second")}, CRC32: true})
	w.Bucket("locked", volumetest.Settings{
		Versioning: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
		ObjectLock: "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>",
	})
	w.Put("locked", "k", volumetest.Object{Data: []byte("held"), Inline: true, VersionID: volumetest.ID(1), Metadata: map[string]string{
		"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": "2099-01-01T00:00:00.000Z", "x-amz-object-lock-legal-hold": "ON",
	}})
	w.Put("locked", "k", volumetest.Object{Data: []byte("free"), VersionID: volumetest.ID(2)})
	w.Put("locked", "k", volumetest.Object{DeleteMarker: true, VersionID: volumetest.ID(3)})
	w.Bucket("mixed", volumetest.Settings{})
	data := bytes.Repeat([]byte("data"), 2000)
	for key, o := range map[string]volumetest.Object{"bitrot": {}, "kes": {KES: true}, "meta": {}, "ssec": {SSEC: true}, "tiered": {Tiered: true}, "whole": {}} {
		o.Data = data
		w.Put("mixed", key, o)
	}
	w.DamageData("mixed", "bitrot")
	w.DamageMetadata("mixed", "meta")
	return w
}

// checkVolumeMigration waits for the migration of minioVolume from the target "old", and ends it.
func checkVolumeMigration(n realNode) {
	for _, bucket := range []string{"docs", "locked"} {
		n.must("migrate status --wait 1m --bucket " + bucket)
		n.must("bucket verify " + bucket + " --target old")
		n.want(0, "finished", "migrate finish --bucket "+bucket)
	}
	n.wantGet("/docs?tagging", "blue")
	n.wantGet("/docs/a%20b%2Bc/secret", "top secret", "AES256", "red")
	n.wantGet("/docs/a%20b%2Bc/secret?tagging", "v w")
	n.wantGet("/docs/parts?partNumber=2", "second", "!first")
	n.wantGet("/locked/k?versionId="+volumetest.ID(1), "held", "COMPLIANCE", "2099-01-01", "Hold:[ON]")
	n.wantGet("/locked/k?versionId="+volumetest.ID(2), "free", "!COMPLIANCE")
	n.wantS3(404, rootKey, "GET /locked/k", "")

	n.want(3, ": failed.", "migrate status --bucket mixed --wait 1m")
	_, out, _ := n.run("migrate status --bucket mixed --failures 10")
	for key, reason := range map[string]string{"bitrot": "damaged:", "kes": "kes:", "meta": "damaged:", "ssec": "SSE-C", "tiered": "tiered:"} {
		_, rest, _ := strings.Cut(out, key+" (version null)")
		if line, _, _ := strings.Cut(rest, "\n"); !strings.Contains(line, reason) {
			n.t.Errorf("%s does not fail with %q:\n%s", key, reason, out)
		}
	}
	n.wantS3(200, rootKey, "GET /mixed/whole", "")
	n.wantS3(503, rootKey, "GET /mixed/meta", "")
	n.want(1, "add --drop-failed", "migrate finish --bucket mixed")
	n.want(3, "incomplete", "migrate finish --bucket mixed --drop-failed")
}

func TestMigrateFromAVolumeOnTheNode(t *testing.T) {
	address := target.VolumeURL(minioVolume(t).Dir)
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) {
		c.FeedInterval, c.MinIOKMSSecretKey = 20*time.Millisecond, volumetest.KMSKey
	})}
	n.must("user create tenant")
	n.want(1, "cannot be granted", "target add old --type s3 --users tenant --url", address)
	n.want(1, "whole MinIO volume", "target add old --type s3 --bucket docs --url", address)
	n.want(1, "takes no access key", "target add old --type s3 --access-key-id id --url", address)
	n.want(1, "file:///ABSOLUTE/PATH", "target add old --type s3 --url file://data")
	n.must("target add typo --type s3 --url", target.VolumeURL(t.TempDir()))
	n.want(1, "not a MinIO volume", "target test typo")
	n.must("target add old --type s3 --bandwidth 1B/s --url", address)
	n.want(1, "cannot be granted", "target update old --users tenant")
	n.must("migrate start --from old --all --wait 1m --for indexed")

	headers := func() (all []string) {
		for _, path := range []string{"/docs/a%20b%2Bc/secret", "/docs/copy", "/docs/parts"} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodHead, "http://"+n.cluster.Addrs(1).S3+path, nil)
			n.cluster.Must(err)
			r.Header.Set("X-Amz-Checksum-Mode", "ENABLED")
			signature.Signer{AccessKeyID: rootKey.ID, Secret: rootKey.Secret, Region: "us-east-1"}.Sign(r, signature.UnsignedPayload, time.Now())
			resp, err := http.DefaultClient.Do(r)
			n.cluster.Must(err)
			n.cluster.Must(resp.Body.Close())
			all = append(all, resp.Header.Get("X-Amz-Server-Side-Encryption")+" "+resp.Header.Get("X-Amz-Checksum-Crc32"))
		}
		return all
	}
	before := strings.Join(headers(), ",")
	n.want(3, "Left: 3 versions", "migrate status --bucket docs --wait 1ms")
	n.must("target update old --bandwidth 0")
	n.cluster.Must(n.cluster.Stop(1)) // ends the slow copies
	n.cluster.Must(n.cluster.Start(1))
	n.cluster.Eventually("the admin API", func() bool { status, _, _ := n.run("migrate status --bucket docs"); return status == 0 })
	checkVolumeMigration(n)
	if after := strings.Join(headers(), ","); before != after || !strings.HasPrefix(after, "AES256 ") || !strings.HasSuffix(after, "==-2") {
		t.Errorf("encryption and checksums: %q before the copy, %q after it", before, after)
	}
}

func TestMigrateFromAServedVolume(t *testing.T) {
	testtier.Gate(t)
	dir, secret := minioVolume(t).Dir, filepath.Join(t.TempDir(), "secret")
	n := realNode{t, testcluster.Start(t, 3, layout.Scheme{}, func(c *node.Config) { c.FeedInterval = 20 * time.Millisecond })}
	n.want(1, "serve-volume", "target add old --type s3 --url", target.VolumeURL(dir))
	serve := []string{"migrate", "serve-volume", dir, "--listen", "127.0.0.1:0", "-o", "json", "--secret-file", secret}
	n.want(1, "cannot decrypt", "", serve...)

	ctx, stop := context.WithCancel(t.Context())
	announced, out := io.Pipe()
	status := make(chan int)
	go func() {
		code := run(ctx, serve, out, t.Output(), func(name string) string { return map[string]string{"MINIO_KMS_SECRET_KEY": volumetest.KMSKey}[name] })
		_ = out.Close()
		status <- code
	}()
	defer func() {
		if stop(); <-status != 0 {
			t.Error("serve-volume failed")
		}
	}()
	var served struct{ URL string }
	n.cluster.Must(json.NewDecoder(announced).Decode(&served))

	resp, err := http.Get(served.URL + "/docs/parts")
	n.cluster.Must(err)
	if n.cluster.Must(resp.Body.Close()); resp.StatusCode != http.StatusForbidden {
		t.Errorf("an anonymous request got status %d", resp.StatusCode)
	}
	add := "target add old --type s3 --access-key-id minio-volume --url " + served.URL + " --secret-file"
	n.must(add, n.file("not the generated secret"))
	n.want(1, "SignatureDoesNotMatch", "target test old")
	n.must("target update old --secret-file", secret)
	n.cluster.Eventually("the new secret", func() bool { status, _, _ := n.run("migrate start --from old --all"); return status == 0 })
	checkVolumeMigration(n)
}

func TestPartlyFreedVolumeIsNotServed(t *testing.T) {
	w := volumetest.New(t, volumetest.Options{})
	format, err := os.ReadFile(filepath.Join(w.Dir, ".minio.sys/format.json"))
	if err == nil {
		format, err = miniovolume.PartlyFreedFormat(format)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.WriteFile(".minio.sys/format.json", format)
	ctx, stop := context.WithTimeout(t.Context(), 10*time.Second)
	defer stop()
	var out strings.Builder
	serve := []string{"migrate", "serve-volume", w.Dir, "--listen", "127.0.0.1:0", "--secret-file", filepath.Join(t.TempDir(), "secret")}
	if status := run(ctx, serve, &out, &out, func(string) string { return "" }); status != 1 || !strings.Contains(out.String(), "partly freed") {
		t.Errorf("status %d: %s", status, &out)
	}
}

func TestVolumeWarnsOnlyOfDamageThatItCannotDetect(t *testing.T) {
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) { c.MinIOKMSSecretKey = volumetest.KMSKey })}
	for bucket, c := range map[string]struct{ fs, encrypt, warns bool }{"bitrot": {}, "dare": {true, true, false}, "bare": {true, false, true}} {
		w := volumetest.New(t, volumetest.Options{FS: c.fs, KMSKey: volumetest.KMSKey})
		w.Bucket(bucket, volumetest.Settings{})
		w.Put(bucket, "k", volumetest.Object{Data: []byte("data"), SSEKMS: c.encrypt, Metadata: map[string]string{"etag": strings.Repeat("1", 32)}})
		n.must("target add "+bucket+" --type s3 --url", target.VolumeURL(w.Dir))
		n.must("migrate start --from " + bucket + " --bucket " + bucket)
		if _, out, _ := n.run("migrate status --bucket " + bucket); strings.Contains(out, "cannot be detected") != c.warns {
			t.Errorf("%+v:\n%s", c, out)
		}
	}
	for _, from := range []string{"old", admin.TakeoverTarget} {
		var out strings.Builder
		adviseOnMigration(&out, admin.Migration{Target: from, Indexed: time.Now(), Left: admin.Volume{Versions: 1}})
		if text := out.String(); strings.Contains(text, "running") || strings.Contains(text, "source") != (from == "old") {
			t.Errorf("from %s: %s", from, text)
		}
	}
}

func TestReadonlyUserOfAnFSVolumeCannotListBuckets(t *testing.T) {
	for fs, status := range map[bool]int{false: 200, true: 403} {
		w := volumetest.New(t, volumetest.Options{FS: fs})
		w.PutConfig("config/iam/users/carol/identity.json", []byte(`{"version":1,"credentials":{"accessKey":"carol","secretKey":"password","status":"on"}}`))
		w.PutConfig("config/iam/policydb/users/carol.json", []byte(`{"policy":"readonly"}`))
		n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(*node.Config) {})}
		n.wantS3(200, rootKey, "PUT /docs", "")
		n.must("user import", w.Dir)
		carol := rootKey
		carol.ID, carol.Secret = "carol", "password"
		n.wantS3(status, carol, "GET /", "")
		n.wantS3(200, carol, "GET /docs?location", "")
	}
}
