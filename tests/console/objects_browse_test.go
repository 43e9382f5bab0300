package console

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

func objectsPages(b *browser, s *site) {
	s.s3("PUT", "/pages", "")
	objectsFill(s, "pages", 405, func(i int) string { return fmt.Sprintf("logs/%03d.log", i) })
	b.goTo(objectsRoute("pages"))
	b.click("logs/")
	b.awaitRows(200)
	b.click("Next")
	b.awaitText("200.log", "399.log")
	b.click("Next")
	b.awaitRows(5)
	b.checkView("objects-last-page")
	b.click("Previous")
	b.awaitText("200.log")
	b.reload()
	b.awaitText("200.log", "First page")
	b.eval("history.back()")
	b.awaitRows(5)

	b.fill("Filter by prefix", "01")
	b.awaitRows(10)
	b.reload()
	b.awaitRows(10)
	b.fill("Filter by prefix", "x")
	b.awaitText("No matching objects")

	b.click("New folder")
	b.fill("Folder name", "..")
	b.press("Enter")
	b.awaitText("A folder name cannot be")
	b.fill("Folder name", "old ones")
	b.press("Enter")
	b.awaitText("This folder is empty")
	b.checkView("objects-empty")
	s.s3("HEAD", objectPath("pages", "logs/old ones/"), "")

	b.click("pages")
	b.click("Delete logs/")
	b.awaitText("This cannot be undone")
	b.checkView("objects-delete")
	b.confirm("Delete 406 objects?", "Delete")
	b.awaitText("This bucket is empty")
	s.s3("DELETE", "/pages", "")
	b.click("Refresh")
	b.awaitText("Bucket not found")
}

func objectsDetails(b *browser, s *site) {
	const silence = "RIFF\x64\x1f\x00\x00WAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00\x40\x1f\x00\x00\x01\x00\x08\x00data\x40\x1f\x00\x00"
	secret := []byte(strings.Repeat("k", 32))
	digest, sse := md5.Sum(secret), "X-Amz-Server-Side-Encryption"
	s.s3("PUT", "/media", "")
	s.s3("PUT", "/media/2026/report.txt", "text")
	s.s3("PUT", "/media/sunset.png", objectsPicture(b.t), "Content-Type", "image/png", "X-Amz-Meta-City", "Zürich", "X-Amz-Tagging", "album=trips", sse, "AES256")
	s.s3("PUT", "/media/long", "x"+strings.Repeat("é\n", 100_000)+"the end") // the limit splits a character
	s.s3("PUT", "/media/second.wav", silence+strings.Repeat("\x80", 8000), "Content-Type", "audio/wav")
	s.s3("PUT", "/media/broken.mp4", "no video", "Content-Type", "video/mp4")
	s.s3("PUT", "/media/empty", "")
	s.s3("PUT", "/media/archive.bin", "\x00\x01\xff")
	s.s3("PUT", "/media/private", "secret", sse+"-Customer-Algorithm", "AES256",
		sse+"-Customer-Key", base64.StdEncoding.EncodeToString(secret), sse+"-Customer-Key-Md5", base64.StdEncoding.EncodeToString(digest[:]))

	b.goTo(objectsRoute("media"))
	b.click("Select empty")
	b.awaitText("1 selected")
	b.checkView("objects")
	b.tabTo("Select sunset.png")
	b.press("Tab")
	b.press("Enter")
	b.awaitDetails("image/png")
	b.reload()
	b.awaitDetails("image/png", "SSE-S3", "city Zürich", "album trips")
	b.await("document.querySelector('.preview img').naturalWidth === 480")
	b.checkView("objects-details")

	b.click("Edit tags")
	b.fill("Tag value", "<b>")
	b.press("Enter")
	b.awaitText("invalid")
	b.checkView("objects-tags")
	b.fill("Tag value", "a + b")
	b.click("Add tag")
	b.typeText("year")
	b.press("Enter")
	b.awaitText("album a + b year")
	b.awaitDialogs(1)
	b.click("Share")
	b.click("Create link")
	b.awaitText("The link expires on")
	b.checkView("objects-share")

	for key, shown := range map[string]string{
		"empty": "This object is empty", "archive.bin": "There is no preview", "broken.mp4": "cannot display", "private": "(SSE-C)", "gone": "does not exist",
	} {
		b.goTo(objectsRoute("media", "key", key))
		b.awaitDetails(shown)
	}
	b.goTo(objectsRoute("media", "key", "second.wav"))
	b.await("document.querySelector('.preview audio')?.duration === 1")
	b.goTo(objectsRoute("media", "key", "long"))
	b.awaitDetails("The preview shows the first 256 KiB")
	b.await(js("document.querySelector('pre.preview').textContent === 'x' + 'é\\n'.repeat(%s)", (256<<10-1)/3))
	b.press("Escape")
	b.await("!location.hash.includes('key=')")
}

// objectsOddKeys reaches each key by clicking, downloads it, and deletes them all.
func objectsOddKeys(b *browser, s *site) {
	keys := map[string][]string{
		"a//b": {"a/", "/", "b"}, "../x": {"../", "x"}, "/lead": {"/", "lead"}, " c+d %2F&e=#? ": {"c+d %2F&e=#?"},
		"nul\x00\x01\r\n": {`nul\u0000\u0001\u000d\u000a`}, "cr\r\t": {`cr\u000d\u0009`}, "a\u202egnp.exe": {`a\u202egnp.exe`},
		"not\uffffxml": {"not\uffffxml"}, strings.Repeat("w", 1024): {strings.Repeat("w", 1024)}, "data/": {"data/", "(this folder)"},
	}
	s.s3("PUT", "/odd", "")
	for key := range keys {
		s.s3("PUT", objectPath("odd", key), key)
	}
	for key, clicks := range keys {
		b.open(s.console(1) + objectsRoute("odd"))
		for _, name := range clicks {
			b.await(js("[...document.querySelectorAll('td .named')].some(e => e.innerText.trim() === %s && !e.click())", name))
		}
		b.awaitDetails("ETag")
		if _, content := b.download(func() { b.click("Download") }); string(content) != key {
			b.t.Errorf("the download of %q is %q", key, content)
		}
	}
	b.goTo(objectsRoute("odd"))
	b.awaitDialogs(0)
	b.click("Select all")
	b.checkView("objects-odd")
	b.click("Delete")
	b.confirm(fmt.Sprintf("Delete %d objects (", len(keys)), "Delete")
	b.awaitText("This bucket is empty")
	s.s3("DELETE", "/odd", "")
}

// objectsStop holds back the first batch of a delete, and stops the delete meanwhile.
func objectsStop(b *browser, s *site) {
	s.s3("PUT", "/stop", "")
	objectsFill(s, "stop", 260, func(i int) string { return fmt.Sprint("all/", i) })
	b.goTo(objectsRoute("stop"))
	b.click("Delete all/")
	b.awaitText("Delete 260 objects?")
	b.eval(`{ const proto = XMLHttpRequest.prototype, {send} = proto;
		proto.send = function (body) { proto.send = send; window.release = () => this.send(body) } }`)
	b.click("Delete")
	b.awaitText("0 of 260 objects processed")
	b.checkView("objects-progress")
	b.click("Stop")
	b.eval("release()")
	b.confirm("Deleted 250 objects. Stopped before the end.", "Done")
	if left := strings.Count(s.s3("GET", "/stop", ""), "<Key>"); left != 10 {
		b.t.Errorf("%d objects are left, want 10", left)
	}
}

func objectsLimitedKeys(b *browser, s *site) {
	s.s3("PUT", "/shared", "")
	s.s3("PUT", "/shared/team/plan.txt", "the plan")
	b.signIn(s.console(1)+objectsRoute("shared"), s.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "shared", Prefix: "team/", Access: admin.ReadOnly}}))
	b.awaitText("plan.txt")
	b.goTo(objectsRoute("shared", "prefix", "other/"))
	b.awaitText("You cannot list this folder")
	b.checkView("objects-denied")
	b.fill("Prefix", "team")
	b.press("Enter")
	b.click("plan.txt")
	b.awaitDetails("the plan")
	b.awaitNoText("Delete")

	writer := s.newUser("writer")
	s.s3("PUT", "/shared?policy", `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::0:user/usr-writer"},
		"Action": "s3:PutObject", "Resource": "arn:aws:s3:::shared/*"}]}`)
	file := filepath.Join(b.t.TempDir(), "note.txt")
	b.must(os.WriteFile(file, []byte("note"), 0o600))
	b.signIn(s.console(1)+objectsRoute("shared", "prefix", "inbox/"), writer)
	b.awaitText("You cannot list this folder")
	b.pickFiles("Upload files", file)
	b.until(func() bool { return s.s3As(rootKey, "GET", "/shared/inbox/note.txt", "").Status == http.StatusOK },
		func() string { return "a key that can only write uploads nothing" })
}
