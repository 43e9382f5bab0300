package takeover

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

// run is the life of one volume.
type run struct {
	t      *testing.T
	seed   uint64
	steps  uint64
	rand   *rand.Rand
	ledger ledger
	drive  *drive
	volume *volumetest.Writer
	node   *node

	lastID        int
	startTime     time.Duration // of the node's last start
	backups       []backup      // the operator's own
	lastRestore   time.Time
	throttled     bool // the copy may have a bandwidth limit
	freeRequested bool // a free may be running
}

// newRun lets MinIO write a volume. The node is not started yet.
func newRun(t *testing.T, programs string, seed uint64) *run {
	r := &run{t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)), drive: newDrive(t), startTime: time.Second / 2}
	r.volume = volumetest.New(t, volumetest.Options{Dir: r.drive.dir})
	r.node = newNode(t, programs, r.drive.dir)
	r.runMinIO(func() {
		r.minioCreatesBucket(false, 30)
		r.minioCreatesBucket(true, 20)
		r.minioCreatesBucket(r.rand.IntN(2) == 0, 4)
	})
	r.ledger.began = time.Now()
	return r
}

// step is something that happens to the volume. It leaves the node running.
type step func(*run)

// do takes a step and audits the result. Each step has its own generator, so that timing changes few later choices.
func (r *run) do(s step) {
	r.steps++
	r.rand = rand.New(rand.NewPCG(r.seed, r.steps))
	name := path.Ext(runtime.FuncForPC(reflect.ValueOf(s).Pointer()).Name())[1:]
	r.t.Logf("step %d at %s: %s", r.steps, time.Now().Format("15:04:05.000"), name)
	s(r)
	r.audit()
}

func (b *bucket) newKey() *key {
	n := len(b.keys)
	k := &key{bucket: b, name: fmt.Sprintf("dir%d/key%03d", n%3, n)}
	b.keys = append(b.keys, k)
	return k
}

// chooseKey prefers the first few keys, so that both sides often change the same one.
func (r *run) chooseKey(b *bucket) *key {
	const popular = 4
	switch choice := r.rand.IntN(5); {
	case choice < 2 || len(b.keys) < popular:
		return b.newKey()
	case choice < 4:
		return pick(r.rand, b.keys[:popular])
	}
	return pick(r.rand, b.keys)
}

func (r *run) data(size int) string {
	data := make([]byte, 0, size+8)
	for len(data) < size {
		data = binary.LittleEndian.AppendUint64(data, r.rand.Uint64())
	}
	return string(data[:size])
}

func (r *run) smallData() string { return r.data(32 + r.rand.IntN(5*inlineLimit)) }

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

func where[T any](all []T, matches func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !matches(item) })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
