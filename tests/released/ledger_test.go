package released

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
)

// ledger is what clients were told about objects.
type ledger struct {
	mu      sync.Mutex
	Objects map[string]object `json:"objects"` // by key
	Open    []openUpload      `json:"open"`
}

type object struct {
	Size int         `json:"size"`
	Sum  string      `json:"sha256"`
	ETag string      `json:"etag,omitempty"`
	Read http.Header `json:"read,omitempty"` // headers of a request for it
	Gone bool        `json:"gone,omitempty"` // deleted
}

// openUpload has its parts and is not complete.
type openUpload struct {
	Key   string          `json:"key"`
	ID    string          `json:"id"`
	Parts []qsclient.Part `json:"parts"`
	Whole object          `json:"whole"`
}

func objectOf(body []byte) object {
	sum := sha256.Sum256(body)
	return object{Size: len(body), Sum: hex.EncodeToString(sum[:])}
}

func (l *ledger) note(key string, o object) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Objects[key] = o
}

// all returns what the ledger has now.
func (l *ledger) all() map[string]object {
	l.mu.Lock()
	defer l.mu.Unlock()
	objects := make(map[string]object, len(l.Objects))
	for key, o := range l.Objects {
		objects[key] = o
	}
	return objects
}

// errOther reports an answer that contradicts the ledger. No second node makes up
// for it.
var errOther = errors.New("contradicts what was acknowledged")

// check reads an object and compares.
func (o object) check(ctx context.Context, c *qsclient.Client, key string) error {
	resp, err := c.Do(ctx, qsclient.Request{Method: http.MethodGet, Bucket: bucket, Key: key, Header: o.Read.Clone()})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var problem strings.Builder
	sum := sha256.New()
	to := io.Writer(sum)
	if resp.StatusCode != http.StatusOK {
		to = &problem
	}
	size, err := io.Copy(to, resp.Body)
	etag := resp.Header.Get("ETag")
	switch {
	case o.Gone && resp.StatusCode == http.StatusNotFound:
		return nil
	case resp.StatusCode == http.StatusNotFound, o.Gone && resp.StatusCode == http.StatusOK:
		return fmt.Errorf("%w: %s is answered %d", errOther, key, resp.StatusCode)
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %w", key, &qsclient.Error{Status: resp.StatusCode, Message: problem.String()})
	case err != nil:
		return fmt.Errorf("%s: %w", key, err)
	case hex.EncodeToString(sum.Sum(nil)) != o.Sum || o.ETag != "" && etag != o.ETag:
		return fmt.Errorf("%w: %s has %d bytes and ETag %s; want %+v", errOther, key, size, etag, o)
	}
	return nil
}

// text returns n bytes that compress well, as their parity does, and are at no two
// places of 64 KiB the same.
func text(name string, n int) []byte {
	line := []byte(name + ", the same again and again\n")
	const repeated = 1 << 10
	block := bytes.Repeat(line, repeated/len(line)+1)[:repeated]
	var b bytes.Buffer
	for i := 0; b.Len() < n; i++ {
		if i%64 == 0 {
			block = fmt.Appendf(block[:0], "%8d%s", i, block[8:])
		}
		b.Write(block)
	}
	return b.Bytes()[:n]
}

// shelf stores something in every way there is.
type shelf struct {
	*cluster
	*ledger
}

// do sends a request, and comes back on 503.
func (s *shelf) do(r qsclient.Request, body []byte, want int) (h http.Header) {
	s.T.Helper()
	s.Await(r.Method+" "+r.Key, func() error {
		r.Body, r.Size = bytes.NewReader(body), int64(len(body))
		resp, err := s.Client(1+len(s.all())%s.Count()).Do(s.T.Context(), r)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if resp.StatusCode == http.StatusServiceUnavailable {
			return fmt.Errorf("503: %s", answer)
		}
		if resp.StatusCode != want {
			s.T.Fatalf("%s %s?%s = %d %s, want %d", r.Method, r.Key, r.Query.Encode(), resp.StatusCode, answer, want)
		}
		h = resp.Header
		return err
	})
	return h
}

// put stores an object under the headers of a PUT, some of which a GET needs too.
func (s *shelf) put(key string, body []byte, h http.Header) {
	s.T.Helper()
	o := objectOf(body)
	o.ETag = s.do(qsclient.Request{Method: http.MethodPut, Bucket: bucket, Key: key, Header: h}, body, http.StatusCreated).Get("ETag")
	if h.Get("X-Qs-Encryption-Customer-Algorithm") != "" {
		o.Read = h
	}
	s.note(key, o)
}

func (s *shelf) setting(name, document string) {
	s.T.Helper()
	s.do(qsclient.Request{Method: http.MethodPut, Bucket: bucket, Query: url.Values{name: {""}}}, []byte(document), http.StatusOK)
}

func (s *shelf) remove(key string) {
	s.T.Helper()
	s.do(qsclient.Request{Method: http.MethodDelete, Bucket: bucket, Key: key}, nil, http.StatusNoContent)
	s.note(key, object{Gone: true})
}

// upload sends parts and returns what completes them. The first may not be smaller.
func (s *shelf) upload(key string, sizes ...int) openUpload {
	s.T.Helper()
	u := openUpload{Key: key}
	s.Await("initiate "+key, func() (err error) {
		u.ID, err = s.Client(1).Initiate(s.T.Context(), bucket, key)
		return err
	})
	var whole []byte
	for n, size := range sizes {
		body := text(key+strconv.Itoa(n), size)
		q := url.Values{"upload_id": {u.ID}, "part_number": {strconv.Itoa(n)}}
		etag := s.do(qsclient.Request{Method: http.MethodPut, Bucket: bucket, Key: key, Query: q}, body, http.StatusCreated).Get("ETag")
		u.Parts = append(u.Parts, qsclient.Part{Number: n, Size: int64(size), ETag: strings.Trim(etag, `"`)})
		whole = append(whole, body...)
	}
	u.Whole = objectOf(whole)
	return u
}

func (s *shelf) complete(u openUpload) {
	s.T.Helper()
	s.Await("complete "+u.Key, func() error {
		return s.Client(1).Complete(s.T.Context(), bucket, u.Key, u.ID, u.Parts)
	})
	s.note(u.Key, u.Whole)
}

// fill uses all that leaves something in records or on drives.
func (s *shelf) fill() {
	s.T.Helper()
	s.put("small", text("small", 1000), nil)
	s.put("empty", nil, nil)
	s.put("dir/large", text("large", 1<<20+7), http.Header{"X-Qs-Meta-Colour": {"green"}, "Content-Type": {"text/plain"}})
	customer := bytes.Repeat([]byte("customer"), 4)
	sum := md5.Sum(customer)
	s.put("sealed", text("sealed", 100_001), http.Header{
		"X-Qs-Encryption-Customer-Algorithm": {"AES256"},
		"X-Qs-Encryption-Customer-Key":       {base64.StdEncoding.EncodeToString(customer)},
		"X-Qs-Encryption-Customer-Key-Md5":   {base64.StdEncoding.EncodeToString(sum[:])},
	})
	s.do(qsclient.Request{Method: http.MethodPut, Bucket: bucket, Key: "dir/copy", Header: http.Header{"X-Qs-Copy-Source": {"/" + bucket + "/dir/large"}}}, nil, http.StatusCreated)
	s.note("dir/copy", s.all()["dir/large"])
	s.put("moved from", text("moved", 70_000), nil)
	s.do(qsclient.Request{Method: http.MethodPut, Bucket: bucket, Key: "moved to", Header: http.Header{"X-Qs-Move-Source": {"/" + bucket + "/moved%20from"}}}, nil, http.StatusCreated)
	s.note("moved to", s.all()["moved from"])
	s.note("moved from", object{Gone: true})
	var appended []byte
	for i := range 3 {
		more := text("appended"+strconv.Itoa(i), 80_000)
		q := url.Values{"append": {""}, "position": {strconv.Itoa(len(appended))}}
		s.do(qsclient.Request{Method: http.MethodPost, Bucket: bucket, Key: "appended", Query: q}, more, http.StatusOK)
		appended = append(appended, more...)
	}
	s.note("appended", objectOf(appended))
	s.put("replaced", text("before", 90_000), nil)
	s.put("replaced", text("after", 90_000), nil)
	s.put("deleted", text("deleted", 90_000), nil)
	s.remove("deleted")
	s.complete(s.upload("parts", 4<<20, 100_000))
	s.Open = append(s.Open, s.upload("open", 4<<20, 1))
	s.setting("cors", `{"cors_rules":[{"allowed_origin":"https://example.com","allowed_methods":["GET"]}]}`)
	s.setting("lifecycle", `{"rule":[{"id":"old","status":"enabled","filter":{"prefix":"never/"},"expiration":{"days":3650}}]}`)
}
