// Package bucketlog writes the requests to a bucket as log objects into a bucket of the same owner.
//
// Delivery is best effort. Each node collects its own requests in a bounded buffer, and drops and
// counts what does not fit or cannot be written. Writing a log is not a request, so a bucket can
// log to itself without a loop.
package bucketlog

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
)

const (
	fileBytes    = 4 << 20  // a file of this size is written at once
	bucketBytes  = 16 << 20 // waiting for one source bucket
	totalBytes   = 64 << 20 // waiting for all
	fileOverhead = 2 << 10  // counted for each file
	maxAttempts  = 5        // to write a file, one interval apart
	writers      = 4
	writeTimeout = 30 * time.Second
)

// Registry is what a Log needs of the registry.
type Registry interface {
	LocalBucketPermissions(name string) (*metadata.BucketPermissions, error)
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
}

// Objects stores the files of a Log.
type Objects interface {
	Put(ctx context.Context, d object.Draft, p object.Payload) (metadata.Object, error)
}

// Log is the bucket logs of one node.
type Log struct {
	interval time.Duration
	logger   *slog.Logger
	registry Registry
	objects  Objects
	dropped  atomic.Int64
	started  chan struct{} // has a token after a file was started
	filled   chan struct{} // has a token after a file reached fileBytes
	writing  chan struct{} // has a token during a round of writes

	mu     sync.Mutex
	open   map[series]*file
	full   []*file
	failed []*file
	held   map[string]int // bytes by source bucket, including files that are being written
	total  int
}

// series is what the lines of one file have in common.
type series struct {
	bucket, owner string
	setting       string // the stored document
	hour          int64  // its start in Unix time
}

type file struct {
	series
	unique   string
	text     []byte
	attempts int
}

// New returns a Log that writes each line within about one interval.
func New(interval time.Duration, logger *slog.Logger) *Log {
	return &Log{
		interval: interval, logger: logger, open: map[series]*file{}, held: map[string]int{},
		started: make(chan struct{}, 1), filled: make(chan struct{}, 1), writing: make(chan struct{}, 1),
	}
}

// Attach must be called before Add gets a request with a bucket.
func (l *Log) Attach(registry Registry, objects Objects) { l.registry, l.objects = registry, objects }

// Dropped returns how many requests are missing from the logs.
func (l *Log) Dropped() int64 { return l.dropped.Load() }

// Add logs a finished request if its bucket has logging enabled. It never waits for other nodes.
func (l *Log) Add(r *traffic.Request) {
	if r.Bucket == "" {
		return
	}
	b, err := l.registry.LocalBucketPermissions(r.Bucket)
	if err != nil || !Active(b.Logging) {
		return
	}
	if !l.append(series{b.Name, b.Owner, string(b.Logging), r.Time.Truncate(time.Hour).Unix()}, line(r)) {
		l.dropped.Add(1)
	}
}

// append reports whether the line fits into the buffer.
func (l *Log) append(s series, line []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, size := l.open[s], len(line)
	if f == nil {
		size += fileOverhead
	}
	if l.held[s.bucket]+size > bucketBytes || l.total+size > totalBytes {
		return false
	}
	l.held[s.bucket] += size
	l.total += size
	if f == nil {
		f = &file{series: s, unique: rand.Text()[:16]}
		l.open[s] = f
		tick.Wake(l.started)
	}
	if f.text = append(f.text, line...); len(f.text) >= fileBytes {
		delete(l.open, s)
		l.full = append(l.full, f)
		tick.Wake(l.filled)
	}
	return true
}

// Run writes the files until ctx ends. It sets no timer while there is nothing to write.
func (l *Log) Run(ctx context.Context) error {
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.started:
			if due == nil {
				due = time.After(l.interval)
			}
		case <-l.filled:
			l.round(ctx, false)
		case <-due:
			due = nil
			l.round(ctx, true)
		}
	}
}

// Flush tries once to write everything that is waiting.
func (l *Log) Flush(ctx context.Context) { l.round(ctx, true) }

// round writes the full files, or all of them.
func (l *Log) round(ctx context.Context, all bool) {
	select {
	case l.writing <- struct{}{}:
		defer func() { <-l.writing }()
	case <-ctx.Done():
		return
	}
	files := l.take(all)
	var next atomic.Int64
	fanout.Each(make([]struct{}, min(writers, len(files))), func(int, struct{}) {
		for i := int(next.Add(1)); i <= len(files); i = int(next.Add(1)) {
			f := files[i-1]
			files[i-1] = nil // its memory is about to be counted as free
			l.finish(f, l.write(ctx, f))
		}
	})
}

func (l *Log) take(all bool) (files []*file) {
	l.mu.Lock()
	defer l.mu.Unlock()
	files, l.full = l.full, nil
	if all {
		files, l.failed = append(files, l.failed...), nil
		files = slices.AppendSeq(files, maps.Values(l.open))
		clear(l.open)
	}
	return files
}

// write stores a file. It checks the target's owner again, because anybody can create a bucket
// with the name of a deleted one.
func (l *Log) write(ctx context.Context, f *file) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	t, err := Decode([]byte(f.setting))
	if err != nil {
		return err
	}
	target, err := l.registry.Bucket(ctx, t.Bucket)
	if err := checkTarget(f.owner, t.Bucket, target, err); err != nil {
		return err
	}
	draft := object.Draft{
		Bucket: t.Bucket, Key: fmt.Sprintf("%s%s-%s-%s.log", t.Prefix, f.bucket, time.Unix(f.hour, 0).UTC().Format("2006-01-02-15"), f.unique),
		Attributes: object.Attributes{"content-type": "text/plain"}, If: metadata.Condition{Kind: metadata.IfAbsent},
	}
	ctx = kms.WithUser(ctx, f.owner)
	_, err = l.objects.Put(metadata.WithOrigin(ctx, metadata.Origin{User: f.owner}), draft, object.Payload{Body: bytes.NewReader(f.text), Size: int64(len(f.text))})
	if errors.Is(err, object.ErrPrecondition) {
		return nil // an earlier attempt succeeded, although it returned an error
	}
	return err
}

// finish releases a file, or keeps it for another attempt. Errors that only the owner can fix are
// not retried, so that one user cannot fill the buffer with files that will never be written.
func (l *Log) finish(f *file, err error) {
	f.attempts++
	retry := err != nil && f.attempts < maxAttempts && !errors.Is(err, ErrInvalidTarget) && !errors.Is(err, metadata.ErrQuotaExceeded) &&
		!errors.Is(err, metadata.ErrKMSKeyNotFound) && !errors.Is(err, metadata.ErrKMSKeyDisabled)
	if err != nil {
		l.logger.Warn("cannot write a bucket log", "bucket", f.bucket, "retry", retry, "err", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if retry {
		l.failed = append(l.failed, f)
		tick.Wake(l.started)
		return
	}
	if err != nil {
		l.dropped.Add(int64(bytes.Count(f.text, []byte{'\n'})))
	}
	l.total -= len(f.text) + fileOverhead
	if l.held[f.bucket] -= len(f.text) + fileOverhead; l.held[f.bucket] == 0 {
		delete(l.held, f.bucket)
	}
}
