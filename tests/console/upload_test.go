package console

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// uploadTest is a browser that is signed in and shows an empty folder of the bucket "files".
type uploadTest struct {
	*browser
	site  *site
	store uploadTarget
}

func TestUpload(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 1)
	s.s3("PUT", "/files", "")
	for _, test := range []struct {
		name string
		run  func(uploadTest)
	}{
		{"folders", uploadTest.folders}, {"conflicts", uploadTest.conflicts}, {"cancel", uploadTest.cancelling},
		{"changed", uploadTest.changedFile}, {"vanished", uploadTest.vanishedUpload}, {"refusals", uploadTest.refusals},
		{"session", uploadTest.endedSession}, {"lost", uploadTest.lostResponses}, {"tabs", uploadTest.twoTabs},
	} {
		b.run(test.name, func(b *browser) {
			u := uploadTest{b, s, uploadTarget{b, s.S3(1), test.name + "/"}}
			b.blockParts()
			b.eval("localStorage.clear()")
			b.signIn(s.console(1)+u.route(), rootKey)
			test.run(u)
			u.store.awaitNoUploads()
			b.await("!Object.keys(localStorage).some(name => name.startsWith('partstore.upload.'))")
		})
	}
}

func (u uploadTest) route() string { return "#/objects?bucket=files&prefix=" + u.store.prefix }

func (u uploadTest) textFile(dir, name, content string) string {
	return u.localFile(filepath.Join(dir, name), strings.NewReader(content))
}

func (u uploadTest) expectText(name, want string) {
	u.t.Helper()
	if got := u.site.s3("GET", objectPath("files", u.store.prefix+name), ""); got != want {
		u.t.Errorf("%s contains %q, want %q", name, got, want)
	}
}

// interrupt uploads the first two of a file's three parts, reloads the page, and returns the upload ID.
func (u uploadTest) interrupt(file string) string {
	u.t.Helper()
	u.blockParts(3)
	u.pickFiles("Upload files", file)
	id, _ := u.store.awaitParts(u.store.prefix+filepath.Base(file), 2)
	u.reload()
	u.awaitText("1 file interrupted")
	u.blockParts()
	return id
}

func (u uploadTest) folders() {
	root := filepath.Join(u.t.TempDir(), "site")
	files := map[string]string{"index.html": "<p>hi", "empty": "", "a/b/<img src=x> 100% +é&#?.txt": "odd"}
	for i := range 120 { // the browser lists 100 entries at a time
		files[fmt.Sprintf("many/%03d.txt", i)] = fmt.Sprint(i)
	}
	want := []string{"folders/site/nothing/"}
	for name, content := range files {
		u.textFile(root, name, content)
		want = append(want, "folders/site/"+name)
	}
	u.must(os.Mkdir(filepath.Join(root, "nothing"), 0o755))

	u.awaitText("Upload files")
	u.drag(".sidebar", filepath.Join(root, "index.html"))()
	drop := u.drag(".drop-area", root)
	u.awaitText("Drop to upload to files/folders/")
	u.checkView("upload-drop")
	drop()
	u.awaitText("124 files uploaded", "and 24 more files")
	u.checkView("upload-done")
	slices.Sort(want)
	if got := u.store.list("/files?list-type=2&prefix=folders/").Keys; !slices.Equal(got, want) {
		u.t.Errorf("stored %q, want %q", got, want)
	}
	for name, content := range files {
		u.expectText("site/"+name, content)
	}
	if got := u.site.s3As(rootKey, "HEAD", "/files/folders/site/index.html", "").Header.Get("Content-Type"); got != "text/html" {
		u.t.Errorf("index.html has the type %q", got)
	}

	u.click("Close uploads")
	u.awaitNoText("124 files uploaded")
	u.pickFiles("Upload folder", filepath.Join(root, "a"))
	u.awaitText("1 file uploaded")
	u.expectText("a/b/<img src=x> 100% +é&#?.txt", "odd")
}

func (u uploadTest) conflicts() {
	dir, big := u.t.TempDir(), u.randomFile("big.bin", uploadPartSize+1)
	var files []string
	for _, name := range []string{"a.txt", "b.txt", "c.txt"} {
		u.site.s3("PUT", "/files/conflicts/"+name, "old")
		files = append(files, u.textFile(dir, name, "new"))
	}
	u.site.s3("PUT", "/files/conflicts/big.bin", "old")
	u.pickFiles("Upload files", append(files, big)...)
	u.awaitText("4 objects already exist")
	u.checkView("upload-conflict")
	if sent := u.partsRequested(0); len(sent) > 0 {
		u.t.Errorf("parts %v were sent before the question was answered", sent)
	}
	u.click("Skip a.txt")
	u.click("Replace b.txt")
	u.awaitText("2 objects already exist", "1 uploaded")
	u.expectText("c.txt", "old")
	u.click("Replace all")
	u.awaitText("3 files uploaded, 1 skipped")
	u.expectText("a.txt", "old")
	u.expectText("b.txt", "new")
	u.expectText("c.txt", "new")
	u.store.expectFile("conflicts/big.bin", big)

	// An object that appears during the upload is kept too.
	u.click("Close uploads")
	u.blockParts(2)
	u.pickFiles("Upload files", u.randomFile("late.bin", uploadPartSize+1), files[0])
	u.store.awaitParts("conflicts/late.bin", 1)
	u.site.s3("PUT", "/files/conflicts/late.bin", "first")
	u.blockParts()
	u.awaitText("2 objects already exist")
	u.click("Skip all")
	u.awaitText("2 files skipped")
	u.expectText("late.bin", "first")
}

func (u uploadTest) cancelling() {
	const warns = "!dispatchEvent(new Event('beforeunload', {cancelable: true}))"
	file := u.randomFile("big.bin", 2*uploadPartSize+1)
	u.blockParts(3)
	u.pickFiles("Upload files", file, u.randomFile("a waiting file with a name that is too long for the panel.bin", uploadPartSize+1))
	u.store.awaitParts("cancel/big.bin", 2)
	u.goTo("#/buckets")
	u.awaitText("Uploading 2 files", "Retrying", "Waiting")
	u.await(warns)
	u.checkView("upload-running")
	u.click("Cancel all")
	u.awaitText("2 files cancelled")
	u.store.awaitNoUploads()
	u.await("!" + warns)
	if keys := u.store.list("/files?list-type=2&prefix=cancel/").Keys; len(keys) > 0 {
		u.t.Errorf("cancelled uploads created %q", keys)
	}
	u.blockParts()
	u.click("Retry big.bin")
	u.awaitText("1 file uploaded")
	u.store.expectFile("cancel/big.bin", file)

	u.open(u.site.console(1) + u.route())
	u.eval(`localStorage.setItem('partstore.upload.a', '{"user"'); localStorage.setItem('partstore.upload.b', 'null')`)
	u.interrupt(u.randomFile("discarded.bin", 2*uploadPartSize+1))
	u.checkView("upload-interrupted")
	u.click("Discard")
	u.eval(`['a', 'b'].forEach(id => localStorage.removeItem('partstore.upload.' + id))`)
}

func (u uploadTest) changedFile() {
	for _, test := range []struct {
		name, says string
		later      time.Duration
		sent       []int
	}{
		{"same-time.bin", "16 MiB reused", 0, []int{2, 3}},
		{"newer.bin", "The file has changed", time.Hour, []int{1, 2, 3}},
	} {
		file := u.randomFile(test.name, 2*uploadPartSize+1)
		u.interrupt(file)
		u.pickFiles("Resume", u.randomFile("other.bin", 10))
		u.awaitText("That is a different file")

		info, err := os.Stat(file)
		u.must(err)
		content, err := os.ReadFile(file)
		u.must(err)
		content[uploadPartSize+7]++
		u.must(os.WriteFile(file, content, 0o644))
		u.must(os.Chtimes(file, time.Time{}, info.ModTime().Add(test.later)))
		resumed := len(u.requests)
		u.pickFiles("Resume", file)
		u.awaitText("1 file uploaded", test.says)
		u.store.expectFile(u.store.prefix+test.name, file)
		if sent := u.partsRequested(resumed); !slices.Equal(sent, test.sent) {
			u.t.Errorf("%s: sent parts %v, want %v", test.name, sent, test.sent)
		}
		u.store.awaitNoUploads()
	}

	file := u.randomFile("busy.bin", uploadPartSize+1)
	u.blockParts(2)
	u.pickFiles("Upload files", file)
	u.store.awaitParts("changed/busy.bin", 1)
	u.must(os.Chtimes(file, time.Time{}, time.Now().Add(time.Hour)))
	u.blockParts()
	u.awaitText("The file was changed or moved")
	u.click("Discard busy.bin")
}

func (u uploadTest) vanishedUpload() {
	file := u.randomFile("big.bin", 2*uploadPartSize+1)
	u.site.s3("DELETE", "/files/vanished/big.bin?uploadId="+u.interrupt(file), "")
	u.pickFiles("Upload files", file) // this resumes too
	u.awaitText("1 file uploaded", "no longer has the earlier parts")
	u.store.expectFile("vanished/big.bin", file)
}

func (u uploadTest) twoTabs() {
	const offered = "other.document.body.textContent.includes('1 file interrupted')"
	file := u.randomFile("big.bin", 2*uploadPartSize+1)
	u.interrupt(file)
	u.call("Runtime.evaluate", object{"expression": "void (window.other = open(location.href))", "userGesture": true}, nil)
	defer u.eval("other.close()")
	u.await(offered)
	u.call("Page.bringToFront", object{}, nil)
	u.pickFiles("Resume", file)
	u.await("!" + offered)
	u.awaitText("1 file uploaded", "32 MiB reused")
}

func (u uploadTest) refusals() {
	small, big := u.randomFile("small.bin", uploadPartSize), u.randomFile("big.bin", 2*uploadPartSize)
	u.site.s3("PUT", "/limited", "")
	subject, limit := admin.QuotaSubject{Bucket: "limited"}, int64(1<<20)
	_, err := u.site.admin.SetQuota(u.t.Context(), admin.QuotaChange{QuotaSubject: subject, Bytes: &limit})
	u.must(err)
	u.open(u.site.console(1) + "#/objects?bucket=limited")
	u.pickFiles("Upload files", small, big)
	u.awaitText("2 files failed", "quota")
	u.checkView("upload-failed")
	u.must(u.site.admin.RemoveQuota(u.t.Context(), subject))
	u.click("Retry failed")
	u.awaitText("2 files uploaded")

	// This user may write other names in the folder, so the console offers to upload.
	reader := u.site.newUser("reader", "readonly")
	u.site.s3("PUT", "/files?policy", `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::0:user/usr-reader"},
		"Action": "s3:PutObject", "Resource": "arn:aws:s3:::files/refusals/allowed-*"}]}`)
	u.signIn(u.site.console(1)+u.route(), reader)
	u.pickFiles("Upload files", small, big)
	u.awaitText("2 files failed", "You do not have permission to upload")
	u.click("Discard failed")
	u.awaitNoText("2 files failed")
}

func (u uploadTest) endedSession() {
	key, file := u.site.newUser("writer", "readwrite"), u.randomFile("big.bin", 2*uploadPartSize+1)
	u.signIn(u.site.console(1)+u.route(), key)
	u.blockParts(3)
	u.pickFiles("Upload files", file)
	u.store.awaitParts("session/big.bin", 2)
	u.must(u.site.admin.SetKey(u.t.Context(), key.id, true))
	u.blockParts()
	u.awaitText("Your session has ended")
	u.awaitNoText("big.bin")

	key = u.site.newKey(admin.KeyRequest{User: "usr-writer"})
	u.submitKey(key)
	u.awaitText("Your session ended before the upload finished")
	u.click("Sign out")
	u.submitKey(rootKey)
	u.awaitText("Upload files")
	if strings.Contains(u.text(), "big.bin") {
		u.t.Error("another user sees the upload")
	}
	u.click("Sign out")
	u.submitKey(key)
	u.pickFiles("Resume", file)
	u.awaitText("1 file uploaded", "32 MiB reused")
	u.store.expectFile("session/big.bin", file)
}

// lostResponses uploads through a proxy that loses the first response to each write, after the node has applied it.
// It answers the first completion itself, with an error inside a 200, and later ones as a node that has forgotten the upload.
func (u uploadTest) lostResponses() {
	target, err := url.Parse(strings.Replace(u.site.console(1), consoleHost, "127.0.0.1", 1))
	u.must(err)
	var mu sync.Mutex
	seen := map[string]int{}
	node := httputil.NewSingleHostReverseProxy(target)
	node.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	lossy := *node
	lossy.ModifyResponse = func(*http.Response) error { return errors.New("lost") }
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		seen[r.Method+r.RequestURI]++
		attempt := seen[r.Method+r.RequestURI]
		mu.Unlock()
		refuse := func(status int, code string) {
			w.Header().Set("Content-Type", "application/xml")
			w.WriteHeader(status)
			io.WriteString(w, "<Error><Code>"+code+"</Code></Error>")
		}
		completes := r.Method == "POST" && r.URL.Query().Has("uploadId")
		switch {
		case completes && attempt == 1:
			refuse(http.StatusOK, "InternalError")
		case completes && attempt == 2, r.Method == "PUT" && attempt == 1:
			lossy.ServeHTTP(w, r)
		case completes && r.URL.Query().Get("key") == "lost/forgotten.bin":
			refuse(http.StatusNotFound, "NoSuchUpload")
		default:
			node.ServeHTTP(w, r)
		}
	}))
	defer proxy.Close()

	files := []string{u.randomFile("small.bin", 100), u.randomFile("big.bin", uploadPartSize+1), u.randomFile("forgotten.bin", uploadPartSize+1)}
	u.signIn(proxy.URL+"/"+u.route(), rootKey)
	u.pickFiles("Upload files", files...)
	u.awaitText("3 files uploaded")
	for _, file := range files {
		u.store.expectFile("lost/"+filepath.Base(file), file)
	}
}
