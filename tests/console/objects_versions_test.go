package console

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"net/http"
	"strings"
	"time"
)

func objectsVersionedBucket(s *site, name string) {
	s.s3("PUT", "/"+name, "")
	s.s3("PUT", "/"+name+"?versioning", objectsVersioned)
}

func objectsExpect(s *site, path, want string) {
	s.T.Helper()
	if got := s.s3("GET", path, ""); got != want {
		s.T.Errorf("%s is %q, want %q", path, got, want)
	}
}

func objectsVersions(b *browser, s *site) {
	const key = "plan ?versionId=+%.txt"
	path := objectPath("history", key)
	objectsVersionedBucket(s, "history")
	s.s3("PUT", path, "first draft", "X-Amz-Meta-Author", "ops", "X-Amz-Tagging", "state=draft")
	s.s3("DELETE", path, "")
	s.s3("PUT", path, "second")
	s.s3("PUT", path+".bak", "another key")
	b.goTo(objectsRoute("history", "key", key))
	b.awaitDetails("second", "Delete marker")
	b.await("document.querySelectorAll('.object-versions tbody tr').length === 3")
	b.checkView("objects-versions")
	b.clickNear("11 B", "Show this version")
	b.awaitDetails("This is an older version", "first draft", "state draft")
	if _, content := b.download(func() { b.click("Download") }); string(content) != "first draft" {
		b.t.Errorf("the old version is %q", content)
	}

	b.click("Restore this version")
	b.awaitText("All other versions are kept")
	s.s3("PUT", path, "third")
	b.click("Restore")
	b.awaitText("has changed in the meantime")
	b.checkView("objects-restore")
	objectsExpect(s, path, "third")

	b.reload()
	b.awaitDetails("third")
	b.clickNear("11 B", "Restore this version")
	b.confirm("All other versions are kept", "Restore")
	b.awaitDetails("first draft", "author ops", "state draft")
	objectsExpect(s, path, "first draft")

	b.clickNear("Current", "Permanently delete this version")
	b.confirm("The previous version", "Permanently delete")
	b.awaitDetails("third")
	objectsExpect(s, path, "third")
}

func objectsUndelete(b *browser, s *site) {
	objectsVersionedBucket(s, "trash")
	for _, key := range []string{"back", "dir/a", "dir/b\x01", "dir/sub/c"} {
		path := objectPath("trash", key)
		s.s3("PUT", path, "old")
		s.s3("PUT", path, key)
		s.s3("DELETE", path, "")
		s.s3("DELETE", path, "")
	}
	s.s3("PUT", "/trash/kept.txt", "kept")
	b.goTo(objectsRoute("trash", "deleted", "1"))
	b.awaitText("dir/ Deleted", "back Deleted")
	b.checkView("objects-deleted")

	s.s3("PUT", "/trash/back", "came back")
	b.click("Undelete back")
	b.confirm("There is nothing to undelete", "Done")
	b.awaitNoText("back Deleted")
	b.click("Undelete dir/")
	b.awaitText("Undelete 3 objects")
	s.s3("PUT", "/trash/dir/a", "came back")
	b.click("Undelete")
	b.confirm("Undeleted 2 objects. 1 object could not be undeleted.", "Done")
	for key, want := range map[string]string{"back": "came back", "dir/a": "came back", "dir/b\x01": "dir/b\x01", "dir/sub/c": "dir/sub/c"} {
		objectsExpect(s, objectPath("trash", key), want)
	}

	b.awaitNoText("dir/ Deleted")
	b.click("Select all")
	b.click("Delete")
	b.click("Delete all versions permanently")
	b.confirm("Permanently delete 15 versions", "Permanently delete")
	b.awaitText("This bucket is empty")
	s.s3("DELETE", "/trash", "")
}

// objectsCopyInParts runs the copy for unshareable data above 5 GiB on a small version.
func objectsCopyInParts(b *browser, s *site) {
	objectsVersionedBucket(s, "large")
	content := strings.Repeat("0123456789", 500_000)
	kept := []string{
		"Content-Type", "text/csv", "Cache-Control", "max-age=60", "Content-Disposition", "inline", "Content-Language", "de",
		"X-Amz-Meta-City", "Zürich", "X-Amz-Storage-Class", "STANDARD_IA", "X-Amz-Server-Side-Encryption", "AES256",
		"X-Amz-Checksum-Crc32", base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(content)))),
	}
	id := s.s3As(rootKey, "PUT", "/large/data", content, append(kept, "X-Amz-Tagging", "a=b%20%2Bc")...).Header.Get("X-Amz-Version-Id")
	s.s3("DELETE", "/large/data", "")
	restore := js(`import('./views/objects/copy.js').then(m => m.copyInParts({bucket: 'large', key: 'data', versionId: %s},
		{bucket: 'large', key: 'data'}, 4 << 20, {condition: {'If-None-Match': '*'}})).then(() => 'restored', error => error.code ?? String(error))`, id)
	for _, want := range []string{"restored", "PreconditionFailed"} {
		if got := b.eval(restore); got != want {
			b.t.Fatalf("got %q, want %q", got, want)
		}
	}
	got := s.s3As(rootKey, "GET", "/large/data", "", "X-Amz-Checksum-Mode", "ENABLED")
	if got.Body != content || !strings.HasSuffix(got.Header.Get("ETag"), `-2"`) {
		b.t.Errorf("the copy has %d bytes and the ETag %s", len(got.Body), got.Header.Get("ETag"))
	}
	for i := 0; i < len(kept); i += 2 {
		if value := got.Header.Get(kept[i]); value != kept[i+1] {
			b.t.Errorf("%s is %q, want %q", kept[i], value, kept[i+1])
		}
	}
	if tags := s.s3("GET", "/large/data?tagging", ""); !strings.Contains(tags, "<Value>b +c</Value>") {
		b.t.Errorf("tags: %s", tags)
	}
	if uploads := s.s3("GET", "/large?uploads", ""); strings.Contains(uploads, "<Upload>") {
		b.t.Errorf("the refused copy left its upload: %s", uploads)
	}
}

func objectsLock(b *browser, s *site) {
	s.s3("PUT", "/vault", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	s.s3("PUT", "/vault/free", "free")
	s.s3("PUT", "/vault/ledger.csv", "1,2", "X-Amz-Object-Lock-Mode", "COMPLIANCE", "X-Amz-Object-Lock-Legal-Hold", "ON",
		"X-Amz-Object-Lock-Retain-Until-Date", time.Now().Add(48*time.Hour).UTC().Format(time.RFC3339))
	b.goTo(objectsRoute("vault", "key", "ledger.csv"))
	b.awaitDetails("Compliance mode until", "Legal hold On")
	b.press("Escape")
	b.click("Select all")
	b.click("Delete")
	b.click("Delete all versions permanently")
	b.confirm("Permanently delete 2 versions", "Permanently delete")
	b.awaitText("Deleted 1 version. 1 version could not be deleted.", "legal hold")
	b.checkView("objects-failures")
	objectsExpect(s, "/vault/ledger.csv", "1,2")
	if got := s.s3As(rootKey, "GET", "/vault/free", ""); got.Status != http.StatusNotFound {
		b.t.Errorf("the object without a lock returns %d", got.Status)
	}
}
