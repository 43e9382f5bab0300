package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

// bucket is a new bucket in a running store. All of the run's requests to that store go to it.
type bucket struct {
	name   string
	system string // the store's name in messages
	pids   []int
	drive  modelDrive

	endpoints []store.Store
	next      atomic.Uint64
	hangUp    func()

	turns   int
	filled  map[int64]bool // by object size
	uploads []upload
}

type upload struct{ key, id string }

// request sends request n of a turn, verifies the response, and returns the size of the payload.
type request func(ctx context.Context, n int) (int64, error)

// setupClients is how many clients fill and empty a bucket.
const setupClients = 32

func createBucket(ctx context.Context, system string, to target, payload string) (*bucket, error) {
	b := &bucket{name: fmt.Sprintf("bench-%016x", rand.Uint64()), system: system, pids: to.pids, drive: to.drive, filled: map[int64]bool{}}
	b.endpoints, b.hangUp = store.Target{
		Endpoints: to.endpoints, AccessKeyID: to.accessKey, SecretAccessKey: to.secret, Dialect: "s3", Region: "us-east-1", Payload: payload,
		AdjustTransport: func(t *http.Transport) { t.TLSClientConfig = &tls.Config{RootCAs: to.roots} },
	}.Open(2 * setupClients)
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	if err := b.s3().CreateBucket(ctx, b.name); err != nil {
		b.hangUp()
		return nil, fmt.Errorf("%s: create bucket %s: %w", system, b.name, err)
	}
	return b, nil
}

// s3 returns the endpoints in rotation.
func (b *bucket) s3() store.S3 {
	return b.endpoints[b.next.Add(1)%uint64(len(b.endpoints))].(store.S3)
}

// prepare does the unmeasured work before a turn, and returns the turn's request.
func (b *bucket) prepare(ctx context.Context, w workload) (request, error) {
	if w.cold {
		return b.prepareCold(ctx, w)
	}
	if !w.writes() {
		return b.reader(w), b.fillOnce(ctx, w.size)
	}
	b.turns++
	prefix := fmt.Sprintf("write-%d/", b.turns)
	key := func(n int) string { return fmt.Sprintf("%s%06d", prefix, n) }
	body := content.Recurring(rand.Uint64(), w.size)
	if w.signed {
		body.SHA256(0, w.size) // cached, so the client does not hash during the turn
	}
	put := func(ctx context.Context, n int) (int64, error) {
		return w.size, b.s3().PutObject(ctx, b.name, key(n), body)
	}
	switch w.verb {
	case putPart:
		first := len(b.uploads)
		for n := range w.clients {
			id, err := b.s3().Initiate(ctx, b.name, key(n))
			if err != nil {
				return nil, err
			}
			b.uploads = append(b.uploads, upload{key(n), id})
		}
		return func(ctx context.Context, n int) (int64, error) {
			u := b.uploads[first+n%w.clients]
			_, err := b.s3().PutPart(ctx, b.name, u.key, u.id, n/w.clients, body)
			return w.size, err
		}, nil
	case deleteObject:
		return func(ctx context.Context, n int) (int64, error) {
			return 0, b.s3().DeleteObject(ctx, b.name, key(n))
		}, sendAll(ctx, w.limit, put)
	}
	return put, nil
}

func readPrefix(size int64) string { return fmt.Sprintf("read-%d/", size) }

// readObject returns the key and content of the object that read n of a size goes to.
func readObject(size int64, n int) (string, content.Content) {
	n %= objectsToRead(size)
	return fmt.Sprintf("%s%06d", readPrefix(size), n), content.Content{Seed: content.Seed(size + int64(n)), Size: size}
}

// fillOnce writes the objects of a size. It also reads them, because a store that writes with
// direct I/O would otherwise start with an empty page cache.
func (b *bucket) fillOnce(ctx context.Context, size int64) error {
	if b.filled[size] {
		return nil
	}
	err := sendAll(ctx, objectsToRead(size), func(ctx context.Context, n int) (int64, error) {
		key, body := readObject(size, n)
		if err := b.s3().PutObject(ctx, b.name, key, body); err != nil {
			return 0, err
		}
		return b.get(ctx, size, n, content.Range{})
	})
	b.filled[size] = err == nil
	return err
}

func (b *bucket) reader(w workload) request {
	switch w.verb {
	case getRange:
		return func(ctx context.Context, n int) (int64, error) {
			return b.get(ctx, w.size, n, content.Range{Offset: rand.Int64N(w.size - rangeSize), Length: rangeSize})
		}
	case headObject:
		return func(ctx context.Context, n int) (int64, error) {
			key, _ := readObject(w.size, n)
			size, err := b.s3().HeadObject(ctx, b.name, key)
			if err == nil && size != w.size {
				err = fmt.Errorf("HEAD %s: got %d bytes, want %d", key, size, w.size)
			}
			return 0, err
		}
	case listObjects:
		return b.lister(w.size)
	}
	return func(ctx context.Context, n int) (int64, error) { return b.get(ctx, w.size, n, content.Range{}) }
}

func (b *bucket) get(ctx context.Context, size int64, n int, r content.Range) (int64, error) {
	key, want := readObject(size, n)
	return b.getAndVerify(ctx, key, r, content.Object{want})
}

func (b *bucket) getAndVerify(ctx context.Context, key string, r content.Range, want content.Object) (int64, error) {
	body, err := b.s3().GetObject(ctx, b.name, key, r.Header())
	if err != nil {
		return 0, err
	}
	defer body.Close()
	_, got, err := content.Match(body, r, want)
	if err != nil {
		return 0, fmt.Errorf("GET %s: %w", key, err)
	}
	return got, nil
}

// lister checks that a listing has all the expected keys, in order.
func (b *bucket) lister(size int64) request {
	want := make([][]byte, objectsToRead(size))
	for n := range want {
		key, _ := readObject(size, n)
		want[n] = []byte(key + "</Key>")
	}
	buffers := sync.Pool{New: func() any { return new(bytes.Buffer) }}
	return func(ctx context.Context, _ int) (int64, error) {
		body, err := b.s3().ListXML(ctx, b.name, readPrefix(size))
		if err != nil {
			return 0, err
		}
		defer body.Close()
		text := buffers.Get().(*bytes.Buffer)
		defer buffers.Put(text)
		text.Reset()
		if _, err := text.ReadFrom(body); err != nil {
			return 0, err
		}
		rest := text.Bytes()
		for n := range want {
			at := bytes.Index(rest, want[n])
			if at < 0 {
				return 0, fmt.Errorf("LIST: key %d of %d is missing or out of order", n+1, len(want))
			}
			rest = rest[at+len(want[n]):]
		}
		return 0, nil
	}
}

// remove aborts the uploads and deletes the objects and the bucket, even after an interrupt.
func (b *bucket) remove(ctx context.Context) error {
	defer b.hangUp()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rowTimeout)
	defer cancel()
	aborted := sendAll(ctx, len(b.uploads), func(ctx context.Context, n int) (int64, error) {
		return 0, b.s3().Abort(ctx, b.name, b.uploads[n].key, b.uploads[n].id)
	})
	if err := errors.Join(aborted, b.deleteObjects(ctx), b.s3().DeleteBucket(ctx, b.name)); err != nil {
		return fmt.Errorf("%s: cleanup failed; delete bucket %s manually: %w", b.system, b.name, err)
	}
	return nil
}

func (b *bucket) deleteObjects(ctx context.Context) error {
	var keys []string
	for marker, more := "", true; more; more = marker != "" {
		page, err := b.s3().List(ctx, b.name, "", marker, listedKeys)
		if err != nil {
			return err
		}
		for _, k := range page.Keys {
			keys = append(keys, k.Key)
		}
		marker = page.Next
	}
	return sendAll(ctx, len(keys), func(ctx context.Context, n int) (int64, error) {
		return 0, b.s3().DeleteObject(ctx, b.name, keys[n])
	})
}

// sendAll sends count requests that are not measured.
func sendAll(ctx context.Context, count int, send request) error {
	return sendWhile(ctx, setupClients, func(n int) bool { return n < count }, send)
}

// sendWhile sends numbered requests from several clients until more returns false or a request
// fails. Requests in flight always finish, so none can create an object after the cleanup.
func sendWhile(ctx context.Context, clients int, more func(n int) bool, send request) error {
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var next atomic.Int64
	var wg sync.WaitGroup
	for range clients {
		wg.Go(func() {
			sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
			defer cancel()
			timeout := time.AfterFunc(requestTimeout, cancel)
			defer timeout.Stop()
			for running.Err() == nil {
				n := int(next.Add(1)) - 1
				if !more(n) {
					return
				}
				timeout.Reset(requestTimeout)
				if _, err := send(sending, n); sending.Err() != nil {
					stop(fmt.Errorf("no response within %s", requestTimeout))
				} else if err != nil {
					stop(err)
				}
			}
		})
	}
	wg.Wait()
	return context.Cause(running)
}

const requestTimeout = time.Minute
