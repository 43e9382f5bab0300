package console

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/console/internal/zipstream"
)

// zipResponse sends the ZIP of a job.
type zipResponse struct {
	*zipJob
	archive *zipstream.Writer
	started bool
}

// stream sends the ZIP. If it fails after the first byte, it resets the connection.
func (j *zipJob) stream() error {
	out := bufio.NewWriterSize(j.w, zipStep)
	z, complete := &zipResponse{zipJob: j, archive: zipstream.NewWriter(out)}, false
	defer func() { // the S3 handler also panics if a read fails
		if z.started && !complete {
			z.archive.Abort()
			_ = out.Flush() // the connection may be what failed
		}
	}()
	err := j.walk(z.taskFor)
	if err == nil {
		err = cmp.Or(z.finish(), out.Flush())
	}
	if complete = err == nil; complete || !z.started {
		return err
	}
	if j.r.Context().Err() == nil {
		j.h.Logger.Warn("ZIP download failed", "bucket", j.selection.Bucket, "entries", j.entries, "err", err)
	}
	panic(http.ErrAbortHandler)
}

func (z *zipResponse) start() {
	if !z.started {
		z.started = true
		z.w.Header().Set("Content-Type", "application/zip")
		z.w.Header().Set("Content-Disposition", attachment(z.selection.fileName()))
		z.w.Header().Set("X-Accel-Buffering", "no") // keeps nginx from writing it to disk
	}
}

func (z *zipResponse) create(key string, folder bool, size uint64, modified time.Time) error {
	name, err := z.entryName(key, folder)
	if err != nil {
		return err
	}
	z.start()
	return z.archive.Create(name, size, modified)
}

// Files up to these sizes are read ahead. A file that was selected by name has no listed size.
const (
	zipSmallFile    = zipAheadBytes / 2
	zipSmallUnknown = zipAheadBytes / 16
)

func (z *zipResponse) taskFor(f zipFile) zipTask {
	switch {
	case f.folder:
		return zipTask{finish: func() error { return z.create(f.key, true, 0, time.Now()) }}
	case f.size > zipSmallFile: // nothing after it is read ahead, because that would be outdated by its turn
		return zipTask{bytes: zipAheadBytes + 1, finish: func() error { return z.add(f.key) }}
	}
	small := &smallFile{zipResponse: z, zipFile: f, limit: f.size}
	if f.size < 0 {
		small.limit = zipSmallUnknown
	}
	return zipTask{prepare: small.read, bytes: small.limit, finish: small.add}
}

// download writes a file to the writer that open returns. It takes the size and time from GetObject, because the file
// may have changed since the listing.
func (z *zipResponse) download(key string, open func(size uint64, modified time.Time) (io.Writer, error)) error {
	entry := &zipEntry{}
	_, err := z.get("GetObject", pathStyle(z.selection.Bucket, key, nil), entry, func(status int, from http.Header) bool {
		if status != http.StatusOK {
			return false
		}
		size, errSize := strconv.ParseUint(from.Get("Content-Length"), 10, 64)
		modified, errTime := http.ParseTime(from.Get("Last-Modified"))
		if entry.err = cmp.Or(errSize, errTime); entry.err == nil {
			entry.out, entry.err = open(size, modified)
		}
		return true
	})
	return cmp.Or(entry.err, err)
}

func (z *zipResponse) add(key string) error {
	return z.download(key, func(size uint64, modified time.Time) (io.Writer, error) {
		return z.archive, z.create(key, false, size, modified)
	})
}

// smallFile is a file that is read into memory before its turn.
type smallFile struct {
	*zipResponse
	zipFile
	limit int64

	ended    time.Time // when it got the data or a refusal; zero if neither
	err      error
	data     bytes.Buffer
	length   uint64
	modified time.Time
}

var errFileHasGrown = errors.New("the file has grown")

func (f *smallFile) read() {
	if f.size < 0 {
		request := readRequest(f.r, f.session.Load(), objectName{Bucket: f.selection.Bucket, Key: f.key})
		head := f.h.probe(nil, request, http.MethodHead, nil)
		if size, err := strconv.ParseInt(head.header.Get("Content-Length"), 10, 64); err != nil || size > f.limit {
			return
		}
	}
	f.err = f.download(f.key, func(size uint64, modified time.Time) (io.Writer, error) {
		if f.length, f.modified = size, modified; size > uint64(f.limit) {
			return nil, errFileHasGrown
		}
		f.data.Grow(int(size))
		return &f.data, nil
	})
	if !errors.Is(f.err, errFileHasGrown) {
		f.ended = time.Now()
	}
}

func (f *smallFile) add() error {
	if time.Since(f.ended) > metadata.PermissionsAge { // the user may have lost access meanwhile
		return f.zipResponse.add(f.key)
	}
	if f.err != nil {
		return f.err
	}
	if err := f.create(f.key, false, f.length, f.modified); err != nil {
		return err
	}
	_, err := f.archive.Write(f.data.Bytes())
	return err
}

func (z *zipResponse) finish() error {
	z.start()
	omitted := make([]string, len(z.omitted))
	for i, o := range z.omitted {
		omitted[i] = fmt.Sprintf("%q was left out: %s\n", o.Key, o.Reason)
	}
	// Close fails if a report did.
	return cmp.Or(z.report("_OMITTED-FILES.txt", omitted), z.report("_RENAMED-FILES.txt", z.renamed), z.archive.Close())
}

// report adds a text file, unless it would be empty.
func (z *zipResponse) report(name string, lines []string) error {
	if len(lines) == 0 {
		return nil
	}
	var size uint64
	for _, line := range lines {
		size += uint64(len(line))
	}
	err := z.archive.Create(z.names.File(name), size, time.Now())
	for i := 0; err == nil && i < len(lines); i++ {
		_, err = io.WriteString(z.archive, lines[i])
	}
	return err
}

// zipEntry is a ResponseWriter that passes on only the body.
type zipEntry struct {
	out io.Writer
	err error // why the entry was not created
}

func (*zipEntry) Header() http.Header { return http.Header{} }
func (*zipEntry) WriteHeader(int)     {}

func (e *zipEntry) Write(p []byte) (int, error) {
	if e.err != nil {
		return 0, e.err
	}
	return e.out.Write(p)
}
