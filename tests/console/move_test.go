package console

import (
	"encoding/xml"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func TestMoveAndUndelete(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startProxiedSite(t, 3)
	b.signIn(s.console(2), rootKey)
	for _, part := range []struct {
		name string
		test func(*browser, *site)
	}{
		{"rename", moveRename}, {"merge", moveMerge}, {"other bucket", moveToOtherBucket}, {"overlap", moveOverlap},
		{"stop", moveStop}, {"encrypt", moveEncrypts}, {"undelete", undeleteByMarker}, {"limited key", moveWithLimitedKey},
	} {
		b.run(part.name, func(b *browser) {
			s.T = b.t
			defer func() { s.T = t }()
			part.test(b, s)
		})
	}
}

// bucketWith creates a bucket whose objects contain their keys. Those that mark folders are empty.
func (s *site) bucketWith(bucket string, keys ...string) {
	s.s3("PUT", "/"+bucket, "")
	for _, key := range keys {
		content := key
		if strings.HasSuffix(key, "/") {
			content = ""
		}
		s.s3("PUT", objectPath(bucket, key), content)
	}
}

// expectBucket compares all objects of a bucket, in the form KEY=CONTENT.
func (s *site) expectBucket(bucket string, want ...string) {
	s.T.Helper()
	var list struct {
		Keys []string `xml:"Contents>Key"`
	}
	s.Must(xml.Unmarshal([]byte(s.s3("GET", "/"+bucket+"?encoding-type=url", "")), &list))
	var got []string
	for _, encoded := range list.Keys {
		key, err := url.QueryUnescape(encoded)
		s.Must(err)
		got = append(got, key+"="+s.s3("GET", objectPath(bucket, key), ""))
	}
	if !slices.Equal(got, want) {
		s.T.Errorf("%s has %q, want %q", bucket, got, want)
	}
}

func (s *site) limitBucket(bucket string, bytes int64) {
	_, err := s.admin.SetQuota(s.T.Context(), admin.QuotaChange{QuotaSubject: admin.QuotaSubject{Bucket: bucket}, Bytes: &bytes})
	s.Must(err)
}

func (b *browser) chooseForRow(name, action string) {
	b.t.Helper()
	b.click("Actions for " + name)
	b.click(action)
}

// holdRequest delays the first request with this method that start causes, until meanwhile has run.
func (b *browser) holdRequest(method string, start, meanwhile func()) {
	b.t.Helper()
	b.eval(js(`{ const proto = XMLHttpRequest.prototype, {open} = proto; window.release = null;
		proto.open = function (method, url) {
			open.call(this, method, url);
			if (method !== %s) return;
			proto.open = open;
			this.send = body => { window.release = () => proto.send.call(this, body) };
		} }`, method))
	start()
	b.await("!!window.release")
	meanwhile()
	b.eval("release()")
}

func moveRename(b *browser, s *site) {
	const odd = "ü ?versionId=+%41<b>"
	s.bucketWith("rename", "a", "taken", "dir/", "dir/\n/../x")
	s.limitBucket("rename", 16) // exactly full
	b.goTo(objectsRoute("rename"))
	b.chooseForRow("a", "Rename")
	for name, problem := range map[string]string{"a": "same as the source", " ": "Enter a name", "../b": "cannot be empty", "b/": "end in a slash"} {
		b.fill("New name", name)
		b.click("Rename")
		b.awaitText(problem)
	}
	b.fill("New name", odd)
	b.click("Rename")
	b.awaitText("Renamed 1 object")

	b.chooseForRow("dir/", "Rename")
	b.fill("New name", "dir/inner")
	b.click("Continue")
	b.awaitText("cannot be renamed into itself")
	b.fill("New name", "dir2")
	b.click("Continue")
	b.confirm("Rename 2 objects", "Rename")
	b.awaitText("Renamed 2 objects", "dir2/")

	b.chooseForRow(odd, "Rename")
	b.fill("New name", "taken")
	b.click("Rename")
	b.awaitText("Replace 1 object", "This cannot be undone")
	b.checkView("move-replace")
	s.expectBucket("rename", "dir2/=", "dir2/\n/../x=dir/\n/../x", "taken=taken", odd+"=a")
	b.click("Replace")
	b.awaitRows(2)
	s.expectBucket("rename", "dir2/=", "dir2/\n/../x=dir/\n/../x", "taken=a")
}

func moveMerge(b *browser, s *site) {
	s.bucketWith("merge", "d/", "d/both", "d/edited", "d/new", "file", "to/d/", "to/d/both")
	s.s3("PUT", "/merge?versioning", objectsVersioned)
	b.goTo(objectsRoute("merge"))
	b.click("Select d/")
	b.click("Select file")
	b.click("Move")
	b.click("to/")
	b.awaitText("Parent folder")
	b.checkView("move-destination")
	b.click("Continue")
	b.awaitText("Move 5 objects", "To merge/to/")
	s.s3("PUT", "/merge/d/edited", "newer")
	b.click("Move")
	b.awaitText("Moved 3 objects. 2 objects could not be moved.", "already exists", "has changed since")
	b.checkView("move-conflicts")
	objectsExpect(s, "/merge/to/d/both", "to/d/both")
	b.click("Replace…")
	b.confirm("as an old version", "Replace")
	b.awaitText("Moved 4 objects")
	s.expectBucket("merge", "d/edited=newer", "to/d/=", "to/d/both=d/both", "to/d/new=d/new", "to/file=file")
}

func moveToOtherBucket(b *browser, s *site) {
	s.bucketWith("here", "raced", "too-large-to-fit")
	s.s3("PUT", "/here/a", "a", "X-Amz-Storage-Class", "STANDARD_IA", "X-Amz-Meta-By", "ops", "X-Amz-Tagging", "k=v")
	s.bucketWith("there")
	s.limitBucket("there", 10)
	b.goTo(objectsRoute("here"))
	send := func(key, verb, folder string) {
		b.chooseForRow(key, verb)
		b.fill("Bucket", "there")
		b.fill("Folder", folder)
		b.click(verb)
	}
	send("a", "Copy", "copies")
	b.awaitText("Copied 1 object")
	send("a", "Move", "/")
	b.awaitRows(2)
	h := s.s3As(rootKey, "GET", "/there/a", "").Header
	if h.Get("X-Amz-Storage-Class") != "STANDARD_IA" || h.Get("X-Amz-Meta-By") != "ops" || h.Get("X-Amz-Tagging-Count") != "1" {
		b.t.Errorf("the moved object has the headers %v", h)
	}
	send("too-large-to-fit", "Move", "/")
	b.confirm("quota", "Cancel")
	b.holdRequest("DELETE", func() { send("raced", "Move", "/") }, func() { s.s3("PUT", "/here/raced", "newer") })
	b.confirm("deleting the original failed. It has changed", "Cancel")
	s.expectBucket("here", "raced=newer", "too-large-to-fit=too-large-to-fit")
	s.expectBucket("there", "a=a", "copies/a=a", "raced=raced")
}

func moveOverlap(b *browser, s *site) {
	s.bucketWith("overlap", "a/a/a/x", "a/a/x")
	b.goTo(objectsRoute("overlap", "prefix", "a/"))
	b.chooseForRow("a/", "Move")
	b.click("Parent folder")
	b.click("Continue")
	b.confirm("Move 2 objects", "Move")
	b.confirm("inside the selection", "Done")
	s.expectBucket("overlap", "a/a/a/x=a/a/a/x", "a/x=a/a/x")
}

func moveStop(b *browser, s *site) {
	s.bucketWith("stopped", "a/1", "a/2", "a/3", "a/4", "a/5")
	b.goTo(objectsRoute("stopped"))
	b.chooseForRow("a/", "Rename")
	b.fill("New name", "b")
	b.click("Continue")
	b.holdRequest("PUT", func() { b.confirm("Rename 5 objects", "Rename") }, func() { b.confirm("3 of 5 objects processed", "Stop") })
	b.confirm("Renamed 4 objects. Stopped before the end.", "Done")
	s.expectBucket("stopped", "a/5=a/5", "b/1=a/1", "b/2=a/2", "b/3=a/3", "b/4=a/4")
}

// moveEncrypts renames an object that is older than its bucket's default encryption.
func moveEncrypts(b *browser, s *site) {
	s.bucketWith("encrypts", "plain")
	s.s3("PUT", "/encrypts?encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"+
		"<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
	b.goTo(objectsRoute("encrypts"))
	b.chooseForRow("plain", "Rename")
	b.fill("New name", "secret")
	b.click("Rename")
	b.awaitDialogs(0)
	s.expectBucket("encrypts", "secret=plain")
}

func undeleteByMarker(b *browser, s *site) {
	objectsVersionedBucket(s, "full")
	s.limitBucket("full", 20)
	for _, key := range []string{"enabled", "paused", "raced"} {
		s.s3("PUT", "/full/"+key, key)
		s.s3("DELETE", "/full/"+key, "")
	}
	b.goTo(objectsRoute("full", "deleted", "1"))
	b.click("Undelete enabled")
	b.awaitNoText("enabled Deleted")

	s.s3("PUT", "/full?versioning", strings.Replace(objectsVersioned, "Enabled", "Suspended", 1))
	undelete := func(key string) {
		s.s3("DELETE", "/full/"+key, "") // adds a marker with the ID "null"
		b.click("Undelete " + key)
		b.confirm("Undelete 1 object", "Undelete")
	}
	undelete("paused")
	b.awaitNoText("paused Deleted")
	b.holdRequest("DELETE", func() { undelete("raced") }, func() { s.s3("PUT", "/full/raced", "up") })
	b.confirm("has changed in the meantime", "Done")
	s.expectBucket("full", "enabled=enabled", "paused=paused", "raced=up")
}

func moveWithLimitedKey(b *browser, s *site) {
	s.bucketWith("limited", "d/free", "d/kept", "gone")
	s.s3("PUT", "/limited?versioning", objectsVersioned)
	s.s3("DELETE", "/limited/gone", "")
	const deny = `{"Effect": "Deny", "Action": "s3:%s", "Resource": "arn:aws:s3:::limited/%s"}`
	scope := fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"},`+deny+","+deny+"]}",
		"DeleteObjectVersion", "*", "DeleteObject", "d/kept")
	b.signIn(s.console(2)+objectsRoute("limited", "deleted", "1"), s.newKey(admin.KeyRequest{User: "usr-root", Scope: admin.Document(scope)}))
	b.click("Undelete gone")
	b.awaitNoText("gone Deleted")
	b.chooseForRow("d/", "Rename")
	b.fill("New name", "e")
	b.click("Continue")
	b.confirm("Rename 2 objects", "Rename")
	b.confirm("Renamed 1 object. 1 object could not be renamed.", "Done")
	s.expectBucket("limited", "d/kept=d/kept", "e/free=d/free", "gone=gone")
}
