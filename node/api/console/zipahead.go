package console

import (
	"net/http"
	"sync"
)

const (
	zipWorkers    = 32      // each request waits for a few round trips between nodes
	zipAheadFiles = 64      // that may wait for their turn
	zipAheadBytes = 1 << 20 // of their data
)

// zipFile is a file or folder marker of a selection.
type zipFile struct {
	key    string
	folder bool
	size   int64 // as listed, or -1
}

// A zipTask is the work for one file. finish runs in the order of the files.
type zipTask struct {
	prepare func() // runs earlier, beside that of other files; may be nil
	bytes   int64  // that prepare keeps in memory
	finish  func() error

	prepared chan any // receives the value of a panic, or nil
}

// zipQueue overlaps the requests for consecutive files.
type zipQueue struct {
	work    chan *zipTask
	workers sync.WaitGroup
	waiting []*zipTask
	bytes   int64
}

func newZIPQueue() *zipQueue {
	q := &zipQueue{work: make(chan *zipTask, zipAheadFiles)}
	for range zipWorkers {
		q.workers.Go(func() {
			for t := range q.work {
				t.run()
			}
		})
	}
	return q
}

// run leaves a panic to the goroutine of the request. The S3 handler's way to abort a response only ends the preparation.
func (t *zipTask) run() {
	defer func() {
		if v := recover(); v != http.ErrAbortHandler { //nolint:errorlint // net/http compares it in the same way
			t.prepared <- v
		}
		close(t.prepared)
	}()
	t.prepare()
}

// add finishes as many earlier tasks as it must to make room.
func (q *zipQueue) add(t *zipTask) error {
	for len(q.waiting) == zipAheadFiles || len(q.waiting) > 0 && q.bytes+t.bytes > zipAheadBytes {
		if err := q.finishFirst(); err != nil {
			return err
		}
	}
	if q.waiting, q.bytes = append(q.waiting, t), q.bytes+t.bytes; t.prepare != nil {
		t.prepared = make(chan any, 1)
		q.work <- t
	}
	return nil
}

func (q *zipQueue) finishFirst() error {
	t := q.waiting[0]
	q.waiting[0], q.waiting, q.bytes = nil, q.waiting[1:], q.bytes-t.bytes
	if t.prepare != nil {
		if v := <-t.prepared; v != nil {
			panic(v)
		}
	}
	return t.finish()
}

func (q *zipQueue) finishAll() (err error) {
	for len(q.waiting) > 0 && err == nil {
		err = q.finishFirst()
	}
	return err
}

// close waits for the preparations that have been started.
func (q *zipQueue) close() {
	close(q.work)
	q.workers.Wait()
}
