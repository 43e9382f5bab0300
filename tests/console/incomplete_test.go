package console

import (
	"context"
	"crypto/md5"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// incompletePage is the page "Incomplete uploads" of one bucket, on the last node. The AWS SDK sets up and verifies through node 1.
type incompletePage struct {
	*browser
	site   *site
	sdk    *s3.Client
	bucket string
}

func TestIncompleteUploads(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 1)
	b.runIncomplete(s, "both-apis", incompletePage.testBothAPIs)
	b.runIncomplete(s, "odd-keys", incompletePage.testOddKeys)
	b.runIncomplete(s, "many-uploads", incompletePage.testManyUploads)
	b.runIncomplete(s, "many-parts", incompletePage.testManyParts)
	b.runIncomplete(s, "permissions", incompletePage.testPermissions)
}

func TestIncompleteUploadsOnThreeNodes(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 3, func(cfg *node.Config) { cfg.RegistryTimeout = 8 * time.Second })
	b.runIncomplete(s, "both-apis", incompletePage.testBothAPIs)
	b.runIncomplete(s, "ended", incompletePage.testEndedMeanwhile)
	b.runIncomplete(s, "no-quorum", incompletePage.testNoQuorum)
}

// runIncomplete runs a subtest in a new bucket of the same name.
func (b *browser) runIncomplete(s *site, name string, test func(incompletePage)) {
	sdk := s3.New(s3.Options{
		BaseEndpoint: aws.String("http://" + s.Addrs(1).S3), Region: "us-east-1", UsePathStyle: true, HTTPClient: s.Client(1).HTTP,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: rootKey.id, SecretAccessKey: rootKey.secret}, nil
		}),
	})
	b.run(name, func(b *browser) {
		s := &site{Cluster: s.In(b.t), admin: s.admin}
		s.s3("PUT", "/"+name, "")
		test(incompletePage{browser: b, site: s, sdk: sdk, bucket: name})
	})
}

func (p incompletePage) route() string { return "#/uploads?bucket=" + p.bucket }

func (p incompletePage) showAs(key accessKey) {
	p.t.Helper()
	p.signIn(p.site.console(p.site.Nodes)+p.route(), key)
}

// begin starts an upload with these parts, and returns its ID.
func (p incompletePage) begin(key string, parts ...string) string {
	p.t.Helper()
	upload, err := p.sdk.CreateMultipartUpload(p.t.Context(), &s3.CreateMultipartUploadInput{Bucket: &p.bucket, Key: &key})
	p.must(err)
	for i, part := range parts {
		_, err := p.sdk.UploadPart(p.t.Context(), &s3.UploadPartInput{
			Bucket: &p.bucket, Key: &key, UploadId: upload.UploadId, PartNumber: aws.Int32(int32(i + 1)), Body: strings.NewReader(part),
		})
		p.must(err)
	}
	return *upload.UploadId
}

// expectOpen checks the IDs of all uploads that S3 lists.
func (p incompletePage) expectOpen(want ...string) {
	p.t.Helper()
	list, err := p.sdk.ListMultipartUploads(p.t.Context(), &s3.ListMultipartUploadsInput{Bucket: &p.bucket, EncodingType: "url"})
	p.must(err)
	var got []string
	for _, upload := range list.Uploads {
		got = append(got, *upload.UploadId)
	}
	if !slices.Equal(got, want) {
		p.t.Fatalf("S3 lists the uploads %q, want %q", got, want)
	}
}

// awaitListed waits until the page lists exactly these uploads.
func (p incompletePage) awaitListed(ids ...string) {
	p.t.Helper()
	p.await(js("[...document.querySelectorAll('td.upload-id')].map(e => e.textContent).join() === %s", strings.Join(ids, ",")))
}

func partETag(content string) string { return fmt.Sprintf("%x", md5.Sum([]byte(content))) }

func (p incompletePage) testBothAPIs() {
	const key = "backups/db.tar"
	p.site.s3("PUT", objectPath(p.bucket, key), "the object")
	large := strings.Repeat("x", 5<<20)
	first, second := p.begin(key, large, "end"), p.begin(key)
	qingstor, err := p.site.Client(1).Initiate(p.t.Context(), p.bucket, "video.mp4")
	p.must(err)
	_, err = p.site.Client(1).PutPart(p.t.Context(), p.bucket, "video.mp4", qingstor, 0, strings.NewReader("zero"), 4)
	p.must(err)

	p.signIn(p.site.console(p.site.Nodes)+"#/cluster", rootKey)
	p.click("Incomplete uploads")
	p.awaitText(p.bucket + " 3 5 MiB")
	p.checkView("incomplete-buckets")
	p.click(p.bucket)
	p.awaitListed(first, second, qingstor)
	p.awaitText(first+" 5 MiB", second+" 0 B", qingstor+" 4 B")
	p.click("Settings")
	p.click("incomplete uploads")
	p.awaitListed(first, second, qingstor)
	p.click("Objects")
	p.click("Incomplete uploads")
	p.click("Select video.mp4")
	p.checkView("incomplete")

	p.clickNear(first, key)
	p.awaitDetails("Upload ID "+first, "2 parts, 5 MiB in total", "1 5 MiB", partETag(large)+" 2 3 B", partETag("end"))
	p.await("[...document.querySelectorAll('time')].filter(e => Math.abs(new Date(e.dateTime) - Date.now()) < 600_000).length === 5")
	p.checkView("incomplete-parts")
	p.click("Abort upload")
	p.awaitText("Abort 1 upload?", "upload ID "+first)
	p.checkView("incomplete-abort")
	p.click("Cancel")
	p.click("Abort upload")
	p.expectOpen(first, second, qingstor)
	p.confirm("Abort 1 upload?", "Abort")
	p.awaitDialogs(0)
	p.awaitListed(second, qingstor)
	p.expectOpen(second, qingstor)
	objectsExpect(p.site, objectPath(p.bucket, key), "the object")

	activate := func(name string) {
		p.tabTo(name)
		p.press("Enter")
	}
	openByKeyboard := func(key string) {
		p.tabTo("Select " + key)
		p.press("Tab")
		p.press("Enter")
	}
	openByKeyboard(key)
	p.awaitDetails("No parts have been uploaded.")
	p.press("Escape")
	openByKeyboard("video.mp4")
	p.awaitDetails("1 part, 4 B in total", "ETag 0 4 B", partETag("zero"))
	p.press("Escape")
	activate("Abort 1 selected")
	p.awaitText("Abort 1 upload?")
	activate("Abort")
	p.awaitListed(second)
	p.expectOpen(second)
	p.await("document.activeElement.ariaLabel === 'Refresh'") // the button that had the focus is gone
}

func (p incompletePage) testOddKeys() {
	shown := map[string]string{"nul\x00\x01\r\n": `nul\u0000\u0001\u000d\u000a`, "a\u202egnp.exe": `a\u202egnp.exe`, " ": "(only white space)"}
	for _, key := range []string{markup, "a+b %2F%&uploadId=#?", "..", "x/../y", "/a//b/", "Zürich/数据🙂\uffff", strings.Repeat("w", 1024)} {
		shown[key] = key
	}
	ids := map[string]string{}
	for key := range shown {
		ids[key] = p.begin(key, key)
	}
	p.showAs(rootKey)
	p.fill("Filter by prefix", "a+b %2F")
	p.awaitRows(1)
	p.fill("Filter by prefix", "")
	p.awaitRows(len(ids))
	p.checkView("incomplete-odd")
	for key, id := range ids {
		p.clickNear(id, shown[key])
		p.awaitDetails("Upload ID "+id, partETag(key))
		p.click("Abort upload")
		p.awaitText("Abort 1 upload?")
		p.await("!document.querySelector(':is(main, dialog) :is(img, script)')")
		p.click("Abort")
		p.awaitDialogs(0)
	}
	p.awaitText("No incomplete uploads")
	p.expectOpen()
}

// Both page breaks fall between uploads of the same key.
func (p incompletePage) testManyUploads() {
	var ids []string
	for i := range 405 {
		ids = append(ids, p.begin(fmt.Sprintf("a+b %%41\x01/%03d", i/3)))
	}
	p.showAs(rootKey)
	p.awaitListed(ids[:200]...)
	p.awaitText("200 uploads on this page")
	p.click("Next")
	p.awaitListed(ids[200:400]...)
	p.click("Next")
	p.awaitListed(ids[400:]...)
	p.click("Previous")
	p.reload()
	p.click("Select all on this page")
	p.click("Abort 200 selected")
	p.confirm("Abort 200 uploads?", "Abort")
	p.awaitListed(ids[400:]...)
	p.expectOpen(slices.Concat(ids[:200], ids[400:])...)

	// A filter starts at the first page, and an upload that it hides is no longer selected.
	p.click("Select all on this page")
	p.fill("Filter by prefix", "a+")
	p.awaitListed(ids[:200]...)
	p.awaitNoText("selected")
	p.fill("Filter by prefix", "b")
	p.awaitText("No matching uploads")
}

func (p incompletePage) testManyParts() {
	id, client := p.begin("large"), p.site.Client(1)
	group, ctx := errgroup.WithContext(p.t.Context())
	group.SetLimit(32)
	for n := 1; n <= 10_000; n++ {
		group.Go(func() error {
			_, err := client.PutPart(ctx, p.bucket, "large", id, n, strings.NewReader(fmt.Sprintf("%08d", n)), 8)
			return err
		})
	}
	p.must(group.Wait())

	var status atomic.Int64 // of the proxy's own response to the request for the third page
	console := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: p.site.Addrs(1).Console})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if code := status.Load(); code != 0 && r.URL.Query().Get("part-number-marker") == "2000" {
			w.WriteHeader(int(code))
			io.WriteString(w, "Down for maintenance")
			return
		}
		console.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	p.signIn(proxy.URL+"/"+p.route(), rootKey)
	p.click("large")
	p.awaitDetails("10,000 parts, 78.1 KiB in total", partETag("00000001"))
	p.choose("Parts to show", "Parts 9,801–10,000")
	p.awaitText(partETag("00009801"), "10000 8 B", partETag("00010000"))
	p.checkView("incomplete-many-parts")

	for code, message := range map[int64]string{503: "Temporarily unavailable", 200: "is not a listing"} {
		status.Store(code)
		p.click("Refresh parts")
		p.awaitText(message)
		p.awaitNoText("in total")
	}
	status.Store(0)
	p.click("Try again")
	p.awaitText("10,000 parts")
}

func (p incompletePage) testPermissions() {
	other, one, two := p.begin("other/secret"), p.begin("team/one", "1"), p.begin("team/two")
	scope := admin.BucketScope{Bucket: p.bucket, Prefix: "team/", Access: admin.ReadOnly}
	p.showAs(p.site.newKey(admin.KeyRequest{BucketScope: scope}))
	p.awaitListed(one, two)
	p.checkView("incomplete-read-only")
	p.click("team/one")
	p.awaitDetails(partETag("1"))
	p.awaitNoText("Abort")
	p.press("Escape")
	p.fill("Filter by prefix", "other/")
	p.awaitText("You cannot list these uploads")
	p.checkView("incomplete-denied")
	p.goTo("#/uploads")
	p.awaitText("Access denied")

	p.showAs(p.site.newUser("operator", "admin")) // this policy has no S3 permissions
	p.awaitText("You cannot list these uploads")

	scope.Access = admin.ReadWrite
	p.showAs(p.site.newKey(admin.KeyRequest{BucketScope: scope}))
	p.awaitListed(one, two)
	p.click("Abort team/one")
	p.confirm("Abort 1 upload?", "Abort")
	p.awaitListed(two)
	p.expectOpen(other, two)

	p.showAs(p.site.newKey(admin.KeyRequest{User: "usr-root", Scope: admin.Document(`{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Action": "s3:ListBucketMultipartUploads", "Resource": "*"},
		{"Effect": "Allow", "Action": "s3:AbortMultipartUpload", "Resource": "arn:aws:s3:::permissions/team/*"}]}`)}))
	p.click("team/two")
	p.awaitDetails("does not have permission to see this")
	p.press("Escape")
	p.click("Select all on this page")
	p.click("Abort 2 selected")
	p.confirm("Abort 2 uploads?", "Abort")
	p.awaitText("Aborted 1 upload. 1 upload could not be aborted. other/secret")
	p.expectOpen(other)
}

func (p incompletePage) testEndedMeanwhile() {
	aborted, completed := p.begin("dropped"), p.begin("finished", "data")
	p.showAs(rootKey)
	p.awaitListed(aborted, completed)
	p.must(p.site.Client(1).Abort(p.t.Context(), p.bucket, "dropped", aborted))
	p.click("dropped")
	p.awaitDetails("already completed or aborted")
	p.awaitNoText("Abort upload")
	p.press("Escape")
	p.awaitListed(completed)

	p.click("Abort finished")
	parts := []types.CompletedPart{{PartNumber: aws.Int32(1), ETag: aws.String(partETag("data"))}}
	_, err := p.sdk.CompleteMultipartUpload(p.t.Context(), &s3.CompleteMultipartUploadInput{
		Bucket: &p.bucket, Key: aws.String("finished"), UploadId: &completed, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	})
	p.must(err)
	p.confirm("Abort 1 upload?", "Abort")
	p.awaitText("Aborted 0 uploads.", "already completed or aborted")
	p.checkView("incomplete-ended")
	p.click("Done")
	p.awaitText("No incomplete uploads")
	objectsExpect(p.site, objectPath(p.bucket, "finished"), "data")

	p.goTo("#/uploads?bucket=absent")
	p.awaitText("Not found")
}

func (p incompletePage) testNoQuorum() {
	p.begin("kept")
	p.showAs(rootKey)
	p.click("Abort kept")
	p.must(p.site.Kill(1))
	p.must(p.site.Kill(2))
	p.confirm("Abort 1 upload?", "Abort")
	p.confirm("Aborted 0 uploads. Stopped by an error", "Done")
	p.awaitText("Temporarily unavailable", "Try again")
	p.awaitNoText("No incomplete uploads")
	p.checkView("incomplete-unavailable")
}
