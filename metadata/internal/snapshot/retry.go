package snapshot

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// retryInterval is the least time between a failed flush or compaction and the next attempt.
const retryInterval = 200 * time.Millisecond

// retryFS slows down the retries of flushes and compactions. Pebble repeats them at once, which would keep a core
// busy for as long as the disk is full or the process has no file descriptors. Pebble reports the failure with the
// database's mutex held, so the next attempt waits instead, when it creates or opens a table.
type retryFS struct {
	vfs.FS
	log     *slog.Logger
	retryAt atomic.Pointer[time.Time] // nil until the first failure
}

// failed records a failure of background work that Pebble will retry. It logs the first failure of a series.
func (f *retryFS) failed(err error) {
	at := time.Now().Add(retryInterval)
	if previous := f.retryAt.Swap(&at); previous == nil || time.Since(*previous) > time.Minute {
		// Pass only the text, because the logger would print the stack trace of a Pebble error.
		f.log.Warn("cannot write the registry's tables; retrying", "err", err.Error())
	}
}

func (f *retryFS) waitIfTable(name string) {
	if at := f.retryAt.Load(); at != nil && strings.HasSuffix(name, ".sst") {
		time.Sleep(time.Until(*at))
	}
}

// Unwrap implements vfs.FS.
func (f *retryFS) Unwrap() vfs.FS { return f.FS }

func (f *retryFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f.waitIfTable(name)
	return f.FS.Create(name, c)
}

// Open waits only if it fails, because reads open tables too.
func (f *retryFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.Open(name, opts...)
	if disk.IsOutOfFiles(err) {
		f.waitIfTable(name)
	}
	return file, err
}
