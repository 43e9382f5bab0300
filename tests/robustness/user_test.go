package robustness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/qsclient"
)

// version is what a key may hold: bytes that a seed determines, or nothing.
type version struct {
	seed uint64
	size int // 0: no object
}

func (v version) body() []byte {
	b := make([]byte, v.size)
	_, _ = rand.NewChaCha8([32]byte{byte(v.seed), byte(v.seed >> 8), byte(v.seed >> 16), byte(v.seed >> 24)}).Read(b) // never fails
	return b
}

// ledger is what one client was told of its keys. A key has several versions while it is
// not known which of the last writes took place.
type ledger struct {
	c     *cluster
	nodes *atomic.Int32 // the first so many take requests
	name  string
	rnd   *rand.Rand
	keys  map[string][]version
	done  *gauge
}

// keysOfClient bounds what a client stores; then it replaces and deletes.
const keysOfClient = 40

// work stores, deletes and reads objects through random nodes until ctx ends.
func (l *ledger) work(ctx context.Context) {
	for ctx.Err() == nil {
		key := fmt.Sprintf("%s-%d", l.name, l.rnd.IntN(keysOfClient))
		began := time.Now()
		var err error
		switch n := l.rnd.IntN(20); {
		case n < 8:
			err = l.put(ctx, key)
		case n < 9:
			err = l.write(key, version{}, func() error { return l.client().DeleteObject(ctx, bucket, key) })
		default:
			err = l.read(ctx, key)
		}
		if ctx.Err() == nil {
			l.done.add(began, err)
		}
	}
}

// client is one of a random node.
func (l *ledger) client() *qsclient.Client { return l.c.client(1 + l.rnd.IntN(int(l.nodes.Load()))) }

func (l *ledger) put(ctx context.Context, key string) error {
	sizes := []int{1000, 64 << 10, 200_000, 1 << 20}
	v := version{l.rnd.Uint64(), 1 + l.rnd.IntN(sizes[l.rnd.IntN(len(sizes))])}
	body := v.body()
	return l.write(key, v, func() error { return l.client().PutObject(ctx, bucket, key, bytes.NewReader(body), int64(len(body))) })
}

// write notes what a write leaves behind, whether or not it took place.
func (l *ledger) write(key string, v version, do func() error) error {
	err := do()
	switch status := qsclient.StatusOf(err); {
	case err == nil:
		l.keys[key] = []version{v}
	case status == http.StatusNotFound && v.size == 0 && slices.Contains(l.known(key), version{}):
		return nil
	case status != 0 && status != http.StatusServiceUnavailable:
		l.c.t.Errorf("write %s of %d bytes: %v", key, v.size, err)
	default:
		l.keys[key] = append(l.known(key), v)
	}
	return err
}

func (l *ledger) known(key string) []version {
	if v := l.keys[key]; v != nil {
		return v
	}
	return []version{{}}
}

// read reads a key and compares. What it cannot read now is an error; what is wrong fails
// the test.
func (l *ledger) read(ctx context.Context, key string) error {
	var got []byte
	r, err := l.client().GetObject(ctx, bucket, key, "")
	if err == nil {
		got, err = io.ReadAll(r)
		err = errors.Join(err, r.Close())
	}
	missing := qsclient.StatusOf(err) == http.StatusNotFound
	if err != nil && !missing {
		return err
	}
	if !slices.ContainsFunc(l.known(key), func(v version) bool {
		return missing == (v.size == 0) && len(got) == v.size && bytes.Equal(got, v.body())
	}) {
		l.c.t.Errorf("%s reads as %d bytes, %v; it may be %+v", key, len(got), err, l.known(key))
	}
	return nil
}

// check reads every key, as often as it takes.
func (l *ledger) check() {
	for key := range l.keys {
		deadline := time.Now().Add(patience)
		for err := l.read(l.c.t.Context(), key); err != nil; err = l.read(l.c.t.Context(), key) {
			if time.Now().After(deadline) {
				l.c.t.Errorf("%s cannot be read: %v", key, err)
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}

// ledgers are those of clients that work side by side.
type ledgers []*ledger

// work has all clients work until stop is called, which returns once they have ended.
func (all ledgers) work(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, l := range all {
		wg.Go(func() { l.work(ctx) })
	}
	return func() { cancel(); wg.Wait() }
}

// check reads all that was acknowledged.
func (all ledgers) check() {
	var wg sync.WaitGroup
	for _, l := range all {
		wg.Go(l.check)
	}
	wg.Wait()
}
