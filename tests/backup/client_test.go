package backup

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/test/testnodes"
)

var buckets = []string{"plain", "versioned", "locked"}

const kmsKey = "ledger"

// client makes random changes without retries, and records them.
type client struct {
	*site
	rnd *rand.Rand

	mu sync.Mutex // held during a change
	ledger
	node int // receives the requests
}

func newClient(s *site, seed uint64) *client {
	c := &client{site: s, rnd: rand.New(rand.NewPCG(seed, 1)), node: min(2, s.Nodes())}
	c.ledger = ledger{states: []state{{}}, uncertain: map[string]bool{}}
	s.partctl(0, nil, "bucket", "create", "plain")
	s.partctl(0, nil, "bucket", "create", "versioned")
	s.partctl(0, nil, "bucket", "set", "versioned", "--versioning", "enabled")
	s.partctl(0, nil, "kms", "create", kmsKey)
	_, err := c.send(http.MethodPut, "/locked", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	s.Must(err)
	return c
}

func (c *client) send(method, target, body string, header ...string) (testnodes.Response, error) {
	return c.S3(c.node).OK(c.T.Context(), method, target, body, header...)
}

// position waits for the running change, and returns the number of the current state.
func (c *client) position() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now()
}

// avoid sends the next requests to another node than the given one.
func (c *client) avoid(node int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.node = node%c.Nodes() + 1
}

// keepChanging makes changes until stop is called.
func (c *client) keepChanging() (stop func()) {
	var running sync.WaitGroup
	stopped := make(chan struct{})
	running.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case <-time.After(20 * time.Millisecond):
				c.change(1)
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
	})
	c.T.Cleanup(stop)
	return stop
}

func (c *client) change(times int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	changes := []func(state, string) error{c.put, c.put, c.put, c.copyTo, c.remove, c.removeVersion, c.upload, c.upload, c.upload}
	for range times {
		path := fmt.Sprintf("/%s/key%d", pick(c.rnd, buckets), c.rnd.IntN(12))
		for c.uncertain[path] {
			path += "x"
		}
		next := maps.Clone(c.current())
		if err := pick(c.rnd, changes)(next, path); err != nil {
			c.T.Logf("%s is no longer compared: %v", path, err)
			c.uncertain[path] = true
		}
		c.states = append(c.states, next)
	}
}

func pick[T any](rnd *rand.Rand, from []T) T { return from[rnd.IntN(len(from))] }

func (c *client) body() string {
	b := make([]byte, c.rnd.IntN(pick(c.rnd, []int{1, 5000, 300_000, 300_000, 1_500_000})))
	var seed [32]byte
	copy(seed[:], fmt.Sprint(c.rnd.Uint64()))
	rand.NewChaCha8(seed).Read(b)
	return string(b)
}

func contentMD5(body string) []string {
	sum := md5.Sum([]byte(body))
	return []string{"Content-MD5", base64.StdEncoding.EncodeToString(sum[:])}
}

// attributes returns random metadata, encryption and locks for a new object.
func (c *client) attributes(path string) []string {
	header := pick(c.rnd, [][]string{
		nil, nil,
		{"X-Amz-Server-Side-Encryption", "AES256"},
		{"X-Amz-Server-Side-Encryption", "aws:kms", "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", kmsKey},
	})
	if strings.HasPrefix(path, "/locked/") {
		until := time.Now().AddDate(0, 0, 1+c.rnd.IntN(100)).UTC().Format(time.RFC3339)
		header = append(header, "X-Amz-Object-Lock-Mode", "COMPLIANCE", "X-Amz-Object-Lock-Retain-Until-Date", until)
		header = append(header, "X-Amz-Object-Lock-Legal-Hold", pick(c.rnd, []string{"ON", "OFF"}))
	}
	return append(header, "X-Amz-Meta-Change", fmt.Sprint(c.now()))
}

func versionIn(r testnodes.Response) string { return cmp.Or(r.Header.Get("X-Amz-Version-Id"), "null") }

// record notes the object that a request has just written, with the attributes that the cluster gave it.
func (c *client) record(next state, path, body string) error {
	r, err := c.send(http.MethodHead, path, "")
	next[item{path: path, version: versionIn(r)}] = content{body, r.Header.Get("ETag"), describeHeaders(r.Header)}
	return err
}

func (c *client) put(next state, path string) error {
	body := c.body()
	if _, err := c.send(http.MethodPut, path, body, append(c.attributes(path), contentMD5(body)...)...); err != nil {
		return err
	}
	return c.record(next, path, body)
}

func (c *client) copyTo(next state, path string) error {
	sources := next.sorted(func(it item) bool {
		return it.upload == "" && it.path != path && next[it] != deleteMarker && !c.uncertain[it.path]
	})
	if len(sources) == 0 {
		return nil
	}
	from := pick(c.rnd, sources)
	if _, err := c.send(http.MethodPut, path, "", "X-Amz-Copy-Source", from.target()); err != nil {
		return err
	}
	return c.record(next, path, next[from].body)
}

func (c *client) remove(next state, path string) error {
	r, err := c.send(http.MethodDelete, path, "")
	if it := (item{path: path, version: versionIn(r)}); it.version == "null" {
		delete(next, it)
	} else {
		next[it] = deleteMarker
	}
	return err
}

func (c *client) removeVersion(next state, path string) error {
	versions := next.sorted(func(it item) bool { return it.path == path && it.upload == "" })
	if len(versions) == 0 || strings.HasPrefix(path, "/locked/") {
		return nil
	}
	it := pick(c.rnd, versions)
	delete(next, it)
	_, err := c.send(http.MethodDelete, it.target(), "")
	return err
}

// upload opens a multipart upload, uploads or replaces one of its parts, or completes it with only its last part.
func (c *client) upload(next state, path string) error {
	open := next.sorted(func(it item) bool { return it.path == path && it.upload != "" })
	if len(open) == 0 {
		var created struct {
			ID string `xml:"UploadId"`
		}
		r, err := c.send(http.MethodPost, path+"?uploads", "", c.attributes(path)...)
		err = cmp.Or(err, xml.Unmarshal([]byte(r.Body), &created))
		next[item{path: path, upload: created.ID}] = content{}
		return err
	}
	last := open[len(open)-1]
	if last.part == 0 || c.rnd.IntN(3) > 0 {
		last.part = 1 + c.rnd.IntN(2)
		body := c.body()
		r, err := c.send(http.MethodPut, fmt.Sprint(last.target(), "&partNumber=", last.part), body, contentMD5(body)...)
		next[last] = content{body: body, etag: r.Header.Get("ETag")}
		return err
	}
	part := next[last]
	if _, err := c.send(http.MethodPost, last.target(), completion(last, part)); err != nil {
		return err
	}
	for _, it := range open {
		delete(next, it)
	}
	return c.record(next, path, part.body)
}

func completion(it item, part content) string {
	const document = "<CompleteMultipartUpload><Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>"
	return fmt.Sprintf(document, it.part, part.etag)
}
