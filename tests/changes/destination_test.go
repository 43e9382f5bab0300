package changes

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/pem"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/remote"
)

// bucketClient reads and writes one bucket of any S3 store.
type bucketClient struct {
	*remote.Client
	site site // reports failures
}

func (s site) bucketAt(endpoint, bucket string) bucketClient {
	c, err := remote.New(remote.Config{Endpoint: endpoint, Bucket: bucket, Region: rootKey.Region, AccessKeyID: rootKey.AccessKeyID, Secret: rootKey.Secret})
	s.Must(err)
	s.T.Cleanup(c.Close)
	return bucketClient{c, s}
}

// try sends one request. header has alternating names and values.
func (b bucketClient) try(method, key, query, body string, header ...string) (testnodes.Response, error) {
	r := remote.Request{Method: method, Key: key, Header: http.Header{}, Body: strings.NewReader(body), Size: int64(len(body))}
	r.Query, _ = url.ParseQuery(query)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Add(pair[0], pair[1])
	}
	resp, err := b.Do(b.site.T.Context(), r)
	if err != nil {
		return testnodes.Response{Status: remote.Status(err)}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return testnodes.Response{Status: resp.StatusCode, Header: resp.Header, Body: string(text)}, err
}

func (b bucketClient) ok(method, key, query, body string, header ...string) testnodes.Response {
	b.site.T.Helper()
	r, err := b.try(method, key, query, body, header...)
	b.site.Must(err, method, key, query)
	return r
}

// putParts writes a multipart object. The headers go with CreateMultipartUpload.
func (b bucketClient) putParts(key string, sizes []int, header ...string) {
	b.site.T.Helper()
	var upload struct {
		ID string `xml:"UploadId"`
	}
	b.site.Must(xml.Unmarshal([]byte(b.ok("POST", key, "uploads", "", header...).Body), &upload))
	var list strings.Builder
	for i, size := range sizes {
		r := b.ok("PUT", key, fmt.Sprintf("uploadId=%s&partNumber=%d", upload.ID, i+1), string(bytes.Repeat([]byte{'a' + byte(i)}, size)))
		fmt.Fprintf(&list, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, r.Header.Get("Etag"))
	}
	b.ok("POST", key, "uploadId="+upload.ID, "<CompleteMultipartUpload>"+list.String()+"</CompleteMultipartUpload>")
}

// contents describes the bytes and metadata of each current object.
func (b bucketClient) contents() (map[string]string, error) {
	all := map[string]string{}
	for page := (remote.Page{Truncated: true}); page.Truncated; {
		var err error
		if page, err = b.List(b.site.T.Context(), "", page.NextKey); err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			r, err := b.try("GET", e.Key, "", "")
			if err != nil {
				return nil, err
			}
			all[e.Key] = fmt.Sprintf("%x %s %s", md5.Sum([]byte(r.Body)), r.Header.Get("Content-Type"), r.Header.Get("X-Amz-Meta-Note"))
		}
	}
	return all, nil
}

// versions counts the versions and delete markers of a key.
func (b bucketClient) versions(key string) int {
	page, err := b.ListVersions(b.site.T.Context(), "", "")
	b.site.Must(err)
	return len(slices.DeleteFunc(page.Entries, func(e remote.Entry) bool { return e.Key != key }))
}

// awaitHeader waits until HEAD of a key has a header value.
func (b bucketClient) awaitHeader(key, name, want string) {
	b.site.T.Helper()
	b.site.Await(fmt.Sprintf("%s of %q is %q", name, key, want), func() error {
		r, err := b.try("HEAD", key, "", "")
		if got := r.Header.Get(name); err == nil && got != want {
			return fmt.Errorf("it is %q", got)
		}
		return err
	})
}

func (b bucketClient) awaitStatus(key, want string) {
	b.site.T.Helper()
	b.awaitHeader(key, "X-Amz-Replication-Status", want)
}

func (b bucketClient) has(key string) bool {
	b.site.T.Helper()
	r, err := b.try("HEAD", key, "", "")
	if r.Status != http.StatusNotFound {
		b.site.Must(err)
	}
	return err == nil
}

// awaitAgreement waits until each destination has exactly the objects of b.
func (b bucketClient) awaitAgreement(when string, all ...*destination) {
	b.site.T.Helper()
	var want map[string]string
	b.site.Await("the source is readable", func() (err error) {
		want, err = b.contents()
		return err
	})
	for _, d := range all {
		b.site.Await(d.name+" agrees "+when, func() error {
			got, err := d.contents()
			if err == nil && !maps.Equal(got, want) {
				return fmt.Errorf("it has %q\ninstead of %q", got, want)
			}
			return err
		})
	}
}

// destination is the bucket of a target. Replication reaches it through a proxy that can inject
// faults; the embedded client does not.
type destination struct {
	bucketClient
	name  string
	store http.Handler // forwards to it

	mu    sync.Mutex
	fault fault
}

// fault handles a request in place of the store.
type fault func(w http.ResponseWriter, r *http.Request, store http.Handler)

// addDestination adds a target for a bucket that exists at an endpoint.
func (s site) addDestination(name, endpoint, bucket string, secure bool, users ...string) *destination {
	s.T.Helper()
	d := &destination{bucketClient: s.bucketAt(endpoint, bucket), name: name}
	to, err := url.Parse(endpoint)
	s.Must(err)
	store := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = to.Scheme, to.Host },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			w.WriteHeader(http.StatusBadGateway)
		},
	}
	d.store = store
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		d.mu.Lock()
		f := d.fault
		d.mu.Unlock()
		if f == nil {
			store.ServeHTTP(w, r)
		} else {
			f(w, r, store)
		}
	}))
	s.T.Cleanup(proxy.Close)
	target := admin.TargetRequest{Name: name, Type: "s3", Bucket: &bucket, AccessKeyID: &rootKey.AccessKeyID, Secret: &rootKey.Secret}
	if len(users) > 0 {
		target.Users = &users
	}
	if secure {
		proxy.StartTLS()
		target.CA = new(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw})))
	} else {
		proxy.Start()
	}
	target.URL = &proxy.URL
	_, err = s.Admin(1).AddTarget(context.WithoutCancel(s.T.Context()), target)
	s.Must(err)
	return d
}

// addPartstore creates a bucket at another site, and adds a target of the same name for it.
func (s site) addPartstore(name string, other site, header ...string) *destination {
	other.ok("PUT", "/"+name, "", header...)
	return s.addDestination(name, other.s3URL(1), name, true)
}

// addIndependent starts another implementation of S3, and adds a target for its bucket. Unlike S3, it
// keeps the metadata of an overwritten object, unless the new one has the same names.
func (s site) addIndependent(name string) *destination {
	backend := s3mem.New()
	s.Must(backend.CreateBucket(name))
	server := httptest.NewServer(gofakes3.New(backend).Server())
	s.T.Cleanup(server.Close)
	return s.addDestination(name, server.URL, name, false)
}

// inject replaces the fault of some destinations. nil repairs them.
func inject(f fault, all ...*destination) {
	for _, d := range all {
		d.mu.Lock()
		d.fault = f
		d.mu.Unlock()
	}
}

// outage closes each connection without a response.
func outage(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) }

// refusing responds to some requests with an S3 error.
func refusing(status int, code string, matches func(*http.Request) bool) fault {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if !matches(r) {
			store.ServeHTTP(w, r)
			return
		}
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>refused by the test</Message></Error>", code)
	}
}
