package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

const (
	quotaWriters = 64
	quotaUnit    = 1000 // bytes of most writes
	secondBucket = "second-bucket"
)

var (
	bucketLimit = admin.Quota{Bytes: 30 * quotaUnit}
	ownerLimit  = admin.Quota{Bytes: 50 * quotaUnit, Objects: 45}
)

// quotaRace is a cluster with a quota on one of two buckets, and another on their owner.
type quotaRace struct {
	*testcluster.Cluster
	late    atomic.Int64 // refusals of writes whose chunks were stored
	uploads sync.Map     // openUpload, also ended ones
}

type openUpload struct{ bucket, key, id string }

func TestWritersNeverExceedAQuota(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for nodes, scheme := range map[int]layout.Scheme{1: {}, 6: scheme} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			r := &quotaRace{Cluster: startNodes(t, nodes, scheme, eagerly)}
			r.setUp()
			r.fill()
			r.checkCounters()
			r.churn()
			r.checkCounters()
			r.deleteAll()
			r.checkCounters()

			waitUntilFreed(r.Cluster, 1)
			left, late := len(stored(r.Cluster)), int(r.late.Load())
			t.Logf("%d writes were refused after their transfer; %d chunks are left", late, left)
			if left >= late/2 { // a slow drive may leave an orphan, but refusals must not
				t.Errorf("%d chunks are left after %d refusals", left, late)
			}
		})
	}
}

func (r *quotaRace) setUp() {
	for _, name := range []string{bucket, secondBucket} {
		r.Await("a bucket", func() error {
			if err := r.Client(1).CreateBucket(r.T.Context(), name); qsclient.StatusOf(err) != http.StatusConflict {
				return err
			}
			return nil
		})
	}
	r.limit(admin.QuotaSubject{Bucket: bucket}, bucketLimit)
	r.limit(admin.QuotaSubject{User: metadata.RootUser}, ownerLimit)
}

func (r *quotaRace) limit(s admin.QuotaSubject, q admin.Quota) {
	r.Await("a quota", func() error {
		_, err := r.Admin(r.Nodes).SetQuota(r.T.Context(), admin.QuotaChange{QuotaSubject: s, Bytes: &q.Bytes, Objects: &q.Objects})
		return err
	})
}

// race runs the writers, spread over all nodes.
func (r *quotaRace) race(write func(writer int, c *qsclient.Client)) {
	var wg sync.WaitGroup
	for w := range quotaWriters {
		wg.Go(func() { write(w, r.Client(w%r.Nodes+1)) })
	}
	wg.Wait()
}

// try repeats a request while the cluster is busy. It returns false if a quota refused it.
func (r *quotaRace) try(request func() error) bool {
	for {
		var refusal *qsclient.Error
		err := request()
		switch errors.As(err, &refusal); {
		case err == nil:
			return true
		case refusal != nil && refusal.Status == http.StatusServiceUnavailable:
		case refusal != nil && refusal.Status == http.StatusForbidden && refusal.Code == "quota_exceeded":
			return false
		default:
			r.T.Errorf("want success or quota_exceeded: %v", err)
			return false
		}
	}
}

// send is try for a request on an object that may be gone, or unsuitable, because of an earlier refusal.
func (r *quotaRace) send(c *qsclient.Client, req qsclient.Request) {
	resp, err := c.Do(r.T.Context(), req)
	if err != nil {
		r.T.Error(err)
		return
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusInternalServerError || resp.StatusCode == http.StatusUnauthorized {
		r.T.Errorf("%s %v: status %d", req.Method, req.Query, resp.StatusCode)
	}
}

func (r *quotaRace) put(c *qsclient.Client, bucket, key string, size int) bool {
	return r.try(func() error {
		return c.PutObject(r.T.Context(), bucket, key, bytes.NewReader(make([]byte, size)), int64(size))
	})
}

// fill counts the writes that succeed, without trusting the registry's counters.
func (r *quotaRace) fill() {
	for _, want := range []struct {
		bucket  string
		objects int64
	}{{bucket, bucketLimit.Bytes / quotaUnit}, {secondBucket, ownerLimit.Objects - bucketLimit.Bytes/quotaUnit}} {
		var written atomic.Int64
		r.race(func(w int, c *qsclient.Client) {
			key := fmt.Sprint("key-", w)
			if !r.put(c, want.bucket, key, quotaUnit) {
				return
			}
			written.Add(1)
			if !r.put(c, want.bucket, key, quotaUnit) {
				r.T.Error("an overwrite of the same size was refused")
			}
		})
		if written.Load() != want.objects {
			r.T.Errorf("%s took %d objects, want exactly %d", want.bucket, written.Load(), want.objects)
		}
	}
	r.race(func(w int, c *qsclient.Client) { // a part of unknown length is refused only at commit
		u, ok := r.initiate(c, bucket, "key-"+fmt.Sprint(w))
		if !ok {
			return
		}
		if r.try(func() error {
			_, err := c.PutPart(r.T.Context(), u.bucket, u.key, u.id, 0, io.MultiReader(bytes.NewReader([]byte("x"))), -1)
			return err
		}) {
			r.T.Error("a full bucket took a part")
		}
		r.late.Add(1)
	})
}

func (r *quotaRace) initiate(c *qsclient.Client, bucket, key string) (u openUpload, ok bool) {
	u = openUpload{bucket: bucket, key: key}
	if ok = r.try(func() (err error) { u.id, err = c.Initiate(r.T.Context(), bucket, key); return err }); ok {
		r.uploads.Store(u, nil)
	}
	return u, ok
}

// churn mixes all kinds of writes with deletes, and reads the counters in between.
func (r *quotaRace) churn() {
	ctx, buckets := r.T.Context(), []string{bucket, secondBucket}
	r.race(func(w int, c *qsclient.Client) {
		rnd := rand.New(rand.NewPCG(uint64(w), 0))
		for range 8 {
			b, key, size := buckets[rnd.IntN(2)], fmt.Sprint("key-", rnd.IntN(quotaWriters)), rnd.IntN(3*quotaUnit)
			source := fmt.Sprintf("/%s/key-%d", buckets[rnd.IntN(2)], rnd.IntN(quotaWriters))
			switch rnd.IntN(8) {
			case 0, 1:
				r.put(c, b, key, size)
			case 2:
				r.multipart(c, b, key, size, rnd.IntN(3))
			case 3:
				r.send(c, qsclient.Request{Method: http.MethodPut, Bucket: b, Key: key, Header: http.Header{"X-Qs-Copy-Source": {source}}})
			case 4:
				r.send(c, qsclient.Request{Method: http.MethodPut, Bucket: b, Key: key, Header: http.Header{"X-Qs-Move-Source": {source}}})
			case 5:
				query := url.Values{"append": {""}, "position": {"0"}}
				r.send(c, qsclient.Request{Method: http.MethodPost, Bucket: b, Key: key, Query: query, Body: bytes.NewReader(make([]byte, size)), Size: int64(size)})
			default:
				if !r.try(func() error { return c.DeleteObject(ctx, b, key) }) {
					r.T.Error("a delete was refused")
				}
			}
			l, _ := r.Admin(w%r.Nodes + 1).Quotas(ctx) // checkCounters fails if this never works
			for _, q := range l.Quotas {
				if q.Fraction() > 1 {
					r.T.Errorf("exceeded: %+v", q)
				}
			}
		}
	})
}

// multipart uploads a part, replaces it and adds another. Then it completes the upload with only
// one of them, aborts it, or leaves it open.
func (r *quotaRace) multipart(c *qsclient.Client, bucket, key string, size, ending int) {
	ctx := r.T.Context()
	u, ok := r.initiate(c, bucket, key)
	for i, number := range []int{0, 0, 1} {
		n := size / (i + 1)
		ok = ok && r.try(func() error {
			_, err := c.PutPart(ctx, bucket, key, u.id, number, bytes.NewReader(make([]byte, n)), int64(n))
			return err
		})
	}
	switch {
	case ok && ending == 0:
		r.try(func() error { return c.Complete(ctx, bucket, key, u.id, []qsclient.Part{{Number: 1}}) })
	case u.id != "" && ending == 1 && !r.try(func() error { return c.Abort(ctx, bucket, key, u.id) }):
		r.T.Error("an abort was refused")
	}
}

// recount adds up a bucket from its listings.
func (r *quotaRace) recount(bucket string) (size, objects int64) {
	ctx := r.T.Context()
	page, err := r.Client(1).List(ctx, bucket, "", "", 1000)
	r.Must(err)
	for _, k := range page.Keys {
		size += k.Size
	}
	for u := range r.uploads.Range {
		if u := u.(openUpload); u.bucket == bucket {
			parts, err := r.Client(1).ListParts(ctx, bucket, u.key, u.id, -1, 10)
			if qsclient.StatusOf(err) != http.StatusNotFound {
				r.Must(err)
			}
			for _, p := range parts.Parts {
				size += p.Size
			}
		}
	}
	return size, int64(len(page.Keys))
}

func (r *quotaRace) checkCounters() {
	r.T.Helper()
	size, objects := r.recount(bucket)
	size2, objects2 := r.recount(secondBucket)
	for i := 1; i <= r.Nodes; i++ {
		l, err := r.Admin(i).Quotas(r.T.Context())
		r.Must(err)
		if q := l.Quotas; len(q) != 2 || q[0].UsedBytes != size || q[0].UsedObjects != objects || q[1].UsedBytes != size+size2 || q[1].UsedObjects != objects+objects2 {
			r.T.Errorf("node %d has %+v; the buckets hold %d bytes in %d objects, and %d in %d", i, q, size, objects, size2, objects2)
		}
	}
	var backup bytes.Buffer
	r.Must(r.Admin(1).RegistryBackup(r.T.Context(), &backup))
	if report, err := metadata.VerifyBackup(&backup, func(int) {}); err != nil || len(report.Problems)+len(report.DerivedProblems) > 0 {
		r.T.Errorf("the rows disagree: %v, %v", append(report.Problems, report.DerivedProblems...), err)
	}
}

// deleteAll empties the buckets while they are far above their quotas.
func (r *quotaRace) deleteAll() {
	ctx := r.T.Context()
	r.limit(admin.QuotaSubject{Bucket: bucket}, admin.Quota{Bytes: 1, Objects: 1})
	r.limit(admin.QuotaSubject{User: metadata.RootUser}, admin.Quota{Bytes: 1, Objects: 1})
	r.race(func(w int, c *qsclient.Client) {
		for _, b := range []string{bucket, secondBucket} {
			if !r.try(func() error { return c.DeleteObject(ctx, b, fmt.Sprint("key-", w)) }) {
				r.T.Error("a delete was refused")
			}
		}
	})
	for u := range r.uploads.Range {
		if u := u.(openUpload); !r.try(func() error { return r.Client(1).Abort(ctx, u.bucket, u.key, u.id) }) {
			r.T.Error("an abort was refused")
		}
	}
}
