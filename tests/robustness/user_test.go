package robustness

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/load/content"
	"github.com/partstore/partstore/internal/load/ledger"
	"github.com/partstore/partstore/internal/qsclient"
)

// user is one client of a cluster whose nodes come and go, with what it was told of its keys.
type user struct {
	c     *cluster
	nodes *atomic.Int32 // the first so many take requests
	name  string
	rnd   *rand.Rand
	keys  map[string]*ledger.Register
	model ledger.Model
	done  *gauge
}

// keysOfClient bounds what a client stores; then it replaces and deletes.
const keysOfClient = 40

// work stores, deletes and reads objects through random nodes until ctx ends.
func (u *user) work(ctx context.Context) {
	for ctx.Err() == nil {
		key := fmt.Sprintf("%s-%d", u.name, u.rnd.IntN(keysOfClient))
		began := time.Now()
		var err error
		switch n := u.rnd.IntN(20); {
		case n < 8:
			err = u.put(ctx, key)
		case n < 9:
			err = u.write(key, nil, func() error { return u.client().DeleteObject(ctx, bucket, key) })
		default:
			err = u.read(ctx, key)
		}
		if ctx.Err() == nil {
			u.done.add(began, err)
		}
	}
}

// client is one of a random node.
func (u *user) client() *qsclient.Client { return u.c.client(1 + u.rnd.IntN(int(u.nodes.Load()))) }

func (u *user) put(ctx context.Context, key string) error {
	sizes := []int{1000, 64 << 10, 200_000, 1 << 20}
	body := content.Content{Seed: content.Seed(u.rnd.Uint64()), Size: int64(1 + u.rnd.IntN(sizes[u.rnd.IntN(len(sizes))]))}
	return u.write(key, content.Object{body}, func() error { return u.client().PutObject(ctx, bucket, key, body.Reader(), body.Size) })
}

// write notes what a write leaves behind, whether or not it took place.
func (u *user) write(key string, object content.Object, do func() error) error {
	w := u.model.Begin(u.register(key), object)
	err := do()
	u.model.End(u.register(key), w, ledger.EndOf(err))
	if status := qsclient.StatusOf(err); err != nil && status != 0 && status != http.StatusServiceUnavailable {
		u.c.t.Errorf("write %s of %d bytes: %v", key, object.Size(), err)
	}
	return err
}

func (u *user) register(key string) *ledger.Register {
	if u.keys[key] == nil {
		u.keys[key] = new(ledger.Register)
	}
	return u.keys[key]
}

// read reads a key and compares. What it cannot read now is an error; what is wrong fails
// the test.
func (u *user) read(ctx context.Context, key string) error {
	allowed := u.model.Allowed(u.register(key))
	body, err := u.client().GetObject(ctx, bucket, key, "")
	if err == nil {
		defer body.Close()
		_, _, err = content.Match(body, content.Range{}, allowed.Objects...)
	}
	switch missing := qsclient.StatusOf(err) == http.StatusNotFound; {
	case missing && !allowed.Absent, errors.Is(err, content.ErrDiffers):
		u.c.t.Errorf("%s: %v; it may be %+v", key, err, allowed)
	case !missing:
		return err
	}
	return nil
}

// check reads every key, as often as it takes.
func (u *user) check() {
	for key := range u.keys {
		deadline := time.Now().Add(patience)
		for err := u.read(u.c.t.Context(), key); err != nil; err = u.read(u.c.t.Context(), key) {
			if time.Now().After(deadline) {
				u.c.t.Errorf("%s cannot be read: %v", key, err)
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}

// users work side by side.
type users []*user

// work has all clients work until stop is called, which returns once they have ended.
func (all users) work(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, u := range all {
		wg.Go(func() { u.work(ctx) })
	}
	return func() { cancel(); wg.Wait() }
}

// check reads all that was acknowledged.
func (all users) check() {
	var wg sync.WaitGroup
	for _, u := range all {
		wg.Go(u.check)
	}
	wg.Wait()
}
