package changes

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// renameTo sends an S3 RenameObject request.
func (b bucketClient) renameTo(key, from string) {
	b.site.T.Helper()
	b.ok("PUT", key, "renameObject", "", "X-Amz-Rename-Source", from)
}

// qingStor sends a QingStor request that must succeed.
func (b bucketClient) qingStor(r qsclient.Request) {
	b.site.T.Helper()
	r.Bucket = b.Bucket()
	resp, err := b.site.Client(b.site.Nodes).Do(b.site.T.Context(), r)
	b.site.Must(err)
	resp.Body.Close()
}

// counting adds up the bytes of the requests that next handles.
func counting(sent *atomic.Int64, next fault) fault {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		sent.Add(max(r.ContentLength, 0))
		next(w, r, store)
	}
}

func forward(w http.ResponseWriter, r *http.Request, store http.Handler) { store.ServeHTTP(w, r) }

var newListingFields = regexp.MustCompile(`&(size|etag)=[^&\n]*`)

// asRelease04 makes a replica respond like one that can neither append nor rename.
func asRelease04(w http.ResponseWriter, r *http.Request, store http.Handler) {
	switch r.URL.Query().Get("partstore-replica") {
	case "append", "link":
		outage(w, r, store)
	case "versions":
		response := httptest.NewRecorder()
		store.ServeHTTP(response, r)
		for name, values := range response.Header() {
			w.Header()[name] = values
		}
		w.Header().Del("Content-Length")
		w.WriteHeader(response.Code)
		io.WriteString(w, newListingFields.ReplaceAllString(response.Body.String(), ""))
	default:
		store.ServeHTTP(w, r)
	}
}

// eachDestination runs a test with each kind of destination. link is what its faults must end with.
func eachDestination(t *testing.T, test func(t *testing.T, source bucketClient, d *destination, link fault)) {
	t.Parallel()
	first, second := startSite(t, 1), startSite(t, 1)
	for name, link := range map[string]fault{"replica": forward, "replica04": asRelease04, "ordinary": forward} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, add := first.in(t), site.addReplica
			if name == "ordinary" {
				add = site.addPartstore
			}
			source, d := s.newSource(name), add(s, name, second.in(t))
			inject(link, d)
			source.replicate(ruleTo(name, markersOn, deletesOn))
			source.awaitIdle()
			test(t, source, d, link)
		})
	}
}

// The object changes at the source before each request reaches the destination.
func TestAnObjectThatNeverRestsIsReplicated(t *testing.T) {
	testtier.Gate(t)
	eachDestination(t, func(t *testing.T, source bucketClient, d *destination, link fault) {
		for key, appends := range map[string]bool{"appended": true, "overwritten": false} {
			var mu sync.Mutex
			var size int
			var stopped bool
			change := func() {
				mu.Lock()
				defer mu.Unlock()
				var err error
				switch {
				case stopped:
				case appends:
					_, err = source.try("PUT", key, "", "x", "X-Amz-Write-Offset-Bytes", fmt.Sprint(size))
				default: // with two parts, a replica needs several requests
					if _, err = source.try("PUT", key, "", strings.Repeat("x", size+1)); err == nil {
						_, err = source.try("PUT", key, "", "y", "X-Amz-Write-Offset-Bytes", fmt.Sprint(size+1))
					}
				}
				if size++; err != nil {
					t.Error(err)
				}
			}
			change()
			change()
			inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
				change()
				link(w, r, store)
			}, d)
			change()
			source.site.Eventually("the destination follows the "+key+" object", func() bool {
				r, _ := d.try("GET", key, "", "")
				return len(r.Body) > 8
			})
			mu.Lock()
			stopped = true
			mu.Unlock()
			source.awaitIdle()
			d.wantBody(key, source.ok("GET", key, "", "").Body)
		}
	})
}

func TestTheOldKeyStaysUntilTheNewOneIsCopied(t *testing.T) {
	testtier.Gate(t)
	eachDestination(t, func(t *testing.T, source bucketClient, d *destination, link fault) {
		renames := map[string]func(from, to string){
			"s3": func(from, to string) { source.renameTo(to, from) },
			"qingstor": func(from, to string) {
				source.qingStor(qsclient.Request{Method: "PUT", Key: to, Header: http.Header{"X-Qs-Move-Source": {"/" + source.Bucket() + "/" + from}}})
			},
			"copy": func(from, to string) {
				source.ok("PUT", to, "", "", "X-Amz-Copy-Source", source.Bucket()+"/"+from)
				source.ok("DELETE", from, "", "")
			},
			"chain": func(from, to string) {
				source.renameTo(to+"-first", from)
				source.renameTo(to, to+"-first")
			},
		}
		for _, round := range []string{"plain", "versioned"} {
			if round == "versioned" {
				source.ok("PUT", "", "versioning", versioningOn)
			}
			for way := range renames {
				source.ok("PUT", round+"/old/"+way, "", round+way)
			}
			source.ok("PUT", "unrelated", "", "unrelated")
			source.awaitIdle()
			var sent atomic.Int64
			inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
				refusing(http.StatusForbidden, "AccessDenied", func(r *http.Request) bool {
					return strings.Contains(r.URL.Path+r.URL.Query().Get("key"), "/new/")
				})(w, r, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { link(w, r, store) }))
			}, d)
			for way, rename := range renames {
				rename(round+"/old/"+way, round+"/new/"+way)
			}
			source.ok("DELETE", "unrelated", "", "")
			source.settle()
			source.awaitState(admin.FeedFailing, "")
			source.site.Eventually("other deletes go on", func() bool { return !d.has("unrelated") })
			for way := range renames {
				d.wantBody(round+"/old/"+way, round+way)
			}
			inject(counting(&sent, link), d)
			source.awaitIdle()
			source.awaitAgreement("after the renames", d)
			if d.name != "ordinary" {
				source.awaitSameHistory("after the renames", d)
			}
			if d.name == "replica" && round == "plain" && sent.Load() > 0 {
				t.Errorf("%d bytes were sent again", sent.Load())
			}
		}
	})
}

func TestAMoveToAnotherBucketKeepsTheOldKeyUntilItIsCopied(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, other := startSite(t, 1), startSite(t, 1)
	from, to := s.newSource("from"), s.newSource("into")
	fromCopy, toCopy := s.addReplica("from", other), s.addPartstore("into", other)
	from.replicate(ruleTo("from", markersOn, deletesOn))
	to.replicate(ruleTo("into", markersOn, deletesOn))
	from.ok("PUT", "old", "", "moved")
	from.awaitIdle()
	inject(refusing(http.StatusForbidden, "AccessDenied", func(r *http.Request) bool { return r.Method == "PUT" }), toCopy)
	to.qingStor(qsclient.Request{Method: "PUT", Key: "new", Header: http.Header{"X-Qs-Move-Source": {"/from/old"}}})
	to.awaitStatus("new", "FAILED")
	from.settle()
	s.whileStopped(func() {})
	from.settle()
	fromCopy.wantBody("old", "moved")
	inject(nil, toCopy)
	from.awaitAgreement("after the move", fromCopy)
	toCopy.wantBody("new", "moved")
}

func TestAChainOfReplicasGetsOnlyNewData(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, middle := startSite(t, 1), startSite(t, 1)
	source, second := s.newSource("first"), s.addReplica("second", middle)
	relay, third := middle.bucketAt(middle.s3URL(1), "second"), middle.addReplica("third", s)
	source.replicate(ruleTo("second", markersOn, deletesOn))
	relay.replicate(ruleTo("third", markersOn, deletesOn))
	var sent [2]atomic.Int64
	inject(counting(&sent[1], forward), third)
	step := func(what string, bytes int64, change func()) {
		t.Helper()
		inject(outage, second) // so that all its changes arrive together
		change()
		inject(counting(&sent[0], forward), second)
		source.wantIdleAndExact(what, second)
		relay.wantIdleAndExact(what, third)
		for i := range sent {
			if got := sent[i].Swap(0); got != bytes && (i == 0 || !strings.HasSuffix(what, "(first only)")) {
				t.Errorf("%s: replica %d got %d bytes, want %d", what, i+1, got, bytes)
			}
		}
	}
	extend := func(key string, at int) {
		source.ok("PUT", key, "", "0123456789", "X-Amz-Write-Offset-Bytes", fmt.Sprint(at))
	}
	appendTo := func(key string, at int) {
		source.qingStor(qsclient.Request{Method: "POST", Key: key, Query: url.Values{"append": {""}, "position": {fmt.Sprint(at)}}, Body: strings.NewReader("0123456789"), Size: 10})
	}
	step("the first writes", 30, func() {
		source.ok("PUT", "s3", "", "0123456789", "X-Amz-Server-Side-Encryption", "AES256", "X-Amz-Checksum-Crc32", "poTHxg==")
		source.putParts("parts", []int{10})
		appendTo("qs", 0)
	})
	step("more appends than fit one request", 720, func() {
		for i := 1; i <= 70; i++ {
			extend("s3", 10*i)
		}
		extend("parts", 10)
		appendTo("qs", 10)
	})
	step("renames between appends", 20, func() {
		appendTo("qs", 20)
		source.renameTo("qs.1", "qs")
		appendTo("qs.1", 30)
		source.renameTo("s3.1", "s3")
	})
	step("a rotation", 3, func() {
		source.renameTo("s3.2", "s3.1")
		source.renameTo("s3.1", "parts")
		source.ok("PUT", "parts", "", "new")
	})
	step("a swap (first only)", 0, func() {
		source.renameTo("spare", "qs.1")
		source.renameTo("qs.1", "s3.1")
		source.renameTo("s3.1", "spare")
	})
	source.ok("PUT", "", "versioning", versioningOn)
	step("a rename of a version (first only)", 0, func() { source.renameTo("s3.3", "s3.2") })
}

// The encrypted copy has another ETag, and is never sent, because the nodes lack its key.
func TestTheOldKeyStaysIfItsCopyIsEncrypted(t *testing.T) {
	testtier.Gate(t)
	eachDestination(t, func(t *testing.T, source bucketClient, d *destination, _ fault) {
		source.ok("PUT", "old", "", "plain text")
		source.awaitIdle()
		const customer = "X-Amz-Server-Side-Encryption-Customer-"
		key := strings.Repeat("k", 32)
		source.ok("PUT", "new", "", "", "X-Amz-Copy-Source", source.Bucket()+"/old",
			customer+"Algorithm", "AES256", customer+"Key", base64.StdEncoding.EncodeToString([]byte(key)), customer+"Key-Md5", contentMD5(key))
		source.ok("DELETE", "old", "", "")
		source.settle()
		source.awaitState(admin.FeedFailing, "")
		d.wantBody("old", "plain text")
	})
}
