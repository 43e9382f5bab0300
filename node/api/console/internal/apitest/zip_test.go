package apitest

import (
	"archive/zip"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
)

// zipRequest returns the download of a response from /api/zip.
func (f *fixture) zipRequest(plan response) *http.Request {
	f.T.Helper()
	return f.request("POST", f.console+"/"+f.want(200, plan).field("url"), "selection="+plan.field("selection"))
}

// unzip returns the content of each entry.
func (f *fixture) unzip(plan response) map[string]string {
	f.T.Helper()
	body := f.want(200, f.send(f.zipRequest(plan))).body
	archive, err := zip.NewReader(strings.NewReader(body), int64(len(body)))
	f.Must(err)
	files := map[string]string{}
	for _, file := range archive.File {
		r, err := file.Open()
		f.Must(err)
		content, err := io.ReadAll(r)
		f.Must(err)
		files[file.Name] += string(content)
	}
	return files
}

func TestZIPHasWhatSignedRequestsCanRead(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 3, func(c *node.Config) { c.TrustedProxies = []string{"127.0.0.1"} })
	other, root, guest := *f, f.root(), f.newUser("guest")
	other.use("http", 3)
	f.put(root, "files", "", "")
	f.want(204, f.signed(root, call{method: "PUT", bucket: "files", query: "policy=", body: `{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Principal":{"AWS":"usr-guest"},"Action":"s3:ListBucket","Resource":"arn:aws:s3:::files",
			"Condition":{"StringLike":{"s3:prefix":"p/open/*"}}},
		{"Effect":"Allow","Principal":{"AWS":"usr-guest"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::files/*"},
		{"Effect":"Deny","Principal":{"AWS":"usr-guest"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::files/*secret"}]}`}))
	want := map[string]string{"one": "1", "open/a +%é": "a", "open/empty": "", "open/sub/": "", "open/large": strings.Repeat("data", 1<<20)}
	for name, content := range want {
		f.put(root, "files", "p/"+name, content)
	}
	for _, name := range []string{"open/secret", "unlisted/hidden", "open/../up", "opener", "gone"} {
		f.put(root, "files", "p/"+name, "x")
	}
	const customer = "X-Amz-Server-Side-Encryption-Customer-"
	f.put(root, "files", "p/open/sse-c", "x", customer+"Algorithm", "AES256", "X-Forwarded-Proto", "https",
		customer+"Key", strings.Repeat("A", 43)+"=", customer+"Key-Md5", "cLyPS3KoaSFGi/joRB3OUQ==")
	want["open/__/up"], want["_RENAMED-FILES.txt"] = "x", `"p/open/../up" is saved as "open/__/up"`+"\n"
	f.want(403, f.signed(guest, call{method: "GET", bucket: "files", key: "p/open/secret"}))
	f.want(403, f.signed(guest, call{method: "GET", bucket: "files", query: "list-type=2&prefix=p%2Funlisted%2F"}))

	plan := f.post(guest, "zip", fields{
		"bucket": "files", "prefix": "p/", "files": []string{"one", "gone", "one", "open/large"}, "folders": []string{"open/sub/", "unlisted/", "open/"},
	})
	f.want(204, f.signed(root, call{method: "DELETE", bucket: "files", key: "p/gone"}))
	got := other.unzip(plan)
	report := got["_OMITTED-FILES.txt"]
	for _, key := range []string{"p/gone", "p/open/secret", "p/open/sse-c", "p/unlisted/"} {
		if !strings.Contains(report, `"`+key+`"`) || strings.Count(report, "\n") != 4 || key != "p/gone" && !strings.Contains(plan.body, key) {
			t.Errorf("%s: report %q, plan %s", key, report, plan.body)
		}
	}
	if delete(got, "_OMITTED-FILES.txt"); !maps.Equal(got, want) {
		t.Errorf("entries %.60q", got)
	}

	// A ticket is good for nothing but its selection.
	second := f.want(200, f.post(guest, "zip", fields{"bucket": "files", "files": []string{"p/opener"}}))
	for _, address := range []string{plan.field("url"), "zip", strings.Replace(f.ticket(guest, "files", "p/opener"), "content", "zip", 1)} {
		f.want(403, f.send(f.request("POST", f.console+"/"+address, "selection="+second.field("selection"))))
	}
	f.want(403, f.get(strings.Replace(plan.field("url"), "zip", "content", 1)))

	f.want(403, f.post(guest, "zip", fields{"bucket": "files", "folders": []string{""}}))
	f.want(404, f.post(root, "zip", fields{"bucket": "files", "folders": []string{"none/"}}))
	for _, bad := range []fields{{}, {"folders": []string{"p"}}, {"files": []string{""}}, {"files": []string{"p/one"}, "version_id": "1"}} {
		bad["bucket"] = "files"
		f.want(400, f.post(root, "zip", bad))
	}
}

func TestZIPOfManyFiles(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	root := f.root()
	f.put(root, "files", "", "")
	names := make([]string, 210) // more than one listing
	for i := range names {
		names[i] = fmt.Sprintf("%0200d", i)
		f.put(root, "files", names[i], "")
	}
	for _, selection := range []fields{{"bucket": "files", "files": names}, {"bucket": "files", "folders": []string{""}}} {
		if got := f.unzip(f.post(root, "zip", selection)); len(got) != len(names) {
			t.Errorf("%d entries", len(got))
		}
	}
}

// Files are read ahead up to a size, which is smaller for those that are selected by name.
func TestZIPOfFilesAroundTheReadAheadLimits(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	root, want := f.root(), map[string]string{}
	f.put(root, "files", "", "")
	for i, size := range slices.Repeat([]int{0, 1, 64 << 10, 64<<10 + 1, 100, 512 << 10, 512 << 10, 512<<10 + 1, 7}, 2) {
		name := fmt.Sprintf("%02d", i)
		want[name] = strings.Repeat(name, size)[:size]
		f.put(root, "files", name, want[name])
	}
	names := slices.Collect(maps.Keys(want))
	for _, selection := range []fields{{"bucket": "files", "files": names}, {"bucket": "files", "folders": []string{""}}} {
		if got := f.unzip(f.post(root, "zip", selection)); !maps.Equal(got, want) {
			t.Errorf("entries %.20q", got)
		}
	}
}

func TestZIPFailsWhenItsKeyIsDisabled(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	u := f.newUser("owner")
	f.put(u, "files", "", "")
	var inner bytes.Buffer
	f.Must(zip.NewWriter(&inner).Close())
	f.put(u, "files", "a.zip", strings.Repeat("x", 48<<20)+inner.String()) // more than the connection buffers
	f.put(u, "files", "b", "b")
	plan := f.post(u, "zip", fields{"bucket": "files", "folders": []string{""}})
	resp, err := f.http.Do(f.zipRequest(plan))
	f.Must(err)
	defer resp.Body.Close()
	f.Must(f.admin.SetKey(t.Context(), u.AccessKeyID, true))
	f.Eventually("the session ends", func() bool { return f.api(u, "GET", "session", "").status == 401 })
	body, errRead := io.ReadAll(resp.Body)
	if _, errOpen := zip.NewReader(bytes.NewReader(body), int64(len(body))); errRead == nil || errOpen == nil {
		t.Errorf("download: %v; open: %v", errRead, errOpen)
	}
	f.want(403, f.send(f.zipRequest(plan)))
}

// The sizes lie on both sides of each threshold of the data path: gathered writes, small parts, blocks and stripes.
func TestDownloadsOfEverySizeArriveWhole(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 3)
	root, want := f.root(), map[string]string{}
	f.put(root, "files", "", "")
	for _, threshold := range []int{4 << 10, 16 << 10, 32 << 10, 64 << 10, 128 << 10, 1 << 20} {
		for size := threshold - 1; size <= threshold+1; size++ {
			name, content := fmt.Sprint("all/", size), make([]byte, size)
			rand.Read(content)
			want[name] = string(content)
			f.put(root, "files", name, want[name])
			if got := f.want(200, f.get(f.ticket(root, "files", name))).body; got != want[name] {
				t.Errorf("the download of %d bytes differs", size)
			}
		}
	}
	if got := f.unzip(f.post(root, "zip", fields{"bucket": "files", "folders": []string{"all/"}})); !maps.Equal(got, want) {
		t.Error("the files in the ZIP differ")
	}
}
