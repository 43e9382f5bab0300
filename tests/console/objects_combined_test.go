package console

import (
	"archive/zip"
	"bytes"
	"fmt"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// TestFileFeaturesCombined covers the places where one feature of the file browser meets another.
func TestFileFeaturesCombined(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 1)
	for _, part := range []struct {
		name string
		test func(*browser, *site)
	}{
		{"deleted results", combinedDeletedResults}, {"replica", combinedReplica}, {"encrypted", combinedEncrypted},
		{"markers only", combinedMarkersOnly}, {"prefix", combinedPrefix},
	} {
		b.run(part.name, func(b *browser) {
			s.T = b.t
			defer func() { s.T = t }()
			part.test(b, s)
		})
	}
}

// bucketWithDeleted creates a versioned bucket with the given keys and the deleted object a/gone.txt.
func (s *site) bucketWithDeleted(bucket string, keys ...string) {
	s.bucketWith(bucket, append(keys, "a/gone.txt")...)
	s.s3("PUT", "/"+bucket+"?versioning", objectsVersioned)
	s.s3("DELETE", "/"+bucket+"/a/gone.txt", "")
}

func (s *site) keyWithout(action string) accessKey {
	return s.newKey(admin.KeyRequest{User: "usr-root", Scope: admin.Document(fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}, {"Effect": "Deny", "Action": %q, "Resource": "*"}]}`, action))})
}

func (b *browser) expectZIP(button string, files int) {
	b.t.Helper()
	_, content := b.download(func() { b.click(button) })
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	b.must(err)
	if len(archive.File) != files {
		b.t.Errorf("the ZIP has %d files, want %d", len(archive.File), files)
	}
}

func combinedDeletedResults(b *browser, s *site) {
	s.bucketWithDeleted("mixed", "a/1.txt", "b/2.txt", "b/other")
	b.signIn(s.console(1)+objectsRoute("mixed", "deleted", "1", "search", "txt"), rootKey)
	b.awaitText("Search complete: 3 matches")
	b.click("Select all")
	b.checkView("objects-mixed-selection")
	b.expectZIP("Download ZIP", 2)
	b.click("Move")
	b.fill("Folder", "to")
	b.click("Continue")
	b.awaitText("still count toward quotas")
	b.confirm("Move 2 objects", "Move")
	b.awaitText("Moved 2 objects")
	s.expectBucket("mixed", "b/other=b/other", "to/1.txt=a/1.txt", "to/2.txt=b/2.txt")
}

func combinedReplica(b *browser, s *site) {
	s.bucketWith("standby")
	s.Await("the bucket is a replica", func() error { return s.admin.MakeReplica(b.t.Context(), "standby") })
	b.signIn(s.console(1)+objectsRoute("standby"), rootKey)
	b.awaitText("This bucket is a replica")
	b.awaitNoText("Upload files")
	b.screenshot("objects-replica")
}

func combinedEncrypted(b *browser, s *site) {
	const encryption = "X-Amz-Server-Side-Encryption"
	s.bucketWith("vault")
	s.bucketWith("plain")
	s.s3("PUT", "/vault/secret", "text", encryption, "AES256")
	b.signIn(s.console(1)+objectsRoute("vault"), rootKey)
	b.chooseForRow("secret", "Move")
	b.fill("Bucket", "plain")
	b.click("Move")
	b.awaitText("Moved 1 object")
	if got := s.s3As(rootKey, "GET", "/plain/secret", "").Header.Get(encryption); got != "AES256" {
		b.t.Errorf("the moved object has the encryption %q", got)
	}
}

func combinedMarkersOnly(b *browser, s *site) {
	s.bucketWithDeleted("markers")
	address := s.console(1) + objectsRoute("markers", "prefix", "a/", "deleted", "1")
	b.signIn(address, s.keyWithout("s3:DeleteObjectVersion"))
	b.click("gone.txt")
	b.awaitDetails("Delete marker", "Undelete")
	b.await(`!document.querySelector('[aria-label^="Permanently delete"]')`)

	b.signIn(address, s.keyWithout("s3:PutObject"))
	b.click("Undelete gone.txt")
	b.awaitText("Undeleted 1 object")
	s.expectBucket("markers", "a/gone.txt=a/gone.txt")
}

func combinedPrefix(b *browser, s *site) {
	s.bucketWithDeleted("scoped", "a/plan.txt", "b/other")
	key := s.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "scoped", Prefix: "a/", Access: admin.ReadOnly}})
	b.signIn(s.console(1)+objectsRoute("scoped", "deleted", "1"), key)
	b.awaitText("gone.txt Deleted")
	b.click("plan.txt")
	b.awaitDetails("No tags")
	b.awaitNoText("Edit tags")
	b.press("Escape")
	b.awaitDialogs(0)
	b.click("History and restore")
	b.awaitText("The history is complete since", "plan.txt")
	b.click("Settings")
	b.awaitText("cannot change these settings")

	const twoPrefixes = `{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Action": "s3:Get*", "Resource": ["arn:aws:s3:::scoped/a/*", "arn:aws:s3:::scoped/b/*"]},
		{"Effect": "Allow", "Action": ["s3:ListBucket", "s3:ListBucketVersions"], "Resource": "arn:aws:s3:::scoped",
			"Condition": {"StringLike": {"s3:prefix": ["a/*", "b/*"]}}}]}`
	b.signIn(s.console(1)+"#/history?bucket=scoped", s.newKey(admin.KeyRequest{User: "usr-root", Scope: admin.Document(twoPrefixes)}))
	b.confirm("Choose a folder", "a/")
	b.awaitText("The history is complete since", "plan.txt")
}
