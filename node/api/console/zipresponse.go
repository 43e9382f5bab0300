package console

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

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
	z, complete := &zipResponse{zipJob: j, archive: zipstream.NewWriter(j.w)}, false
	defer func() { // the S3 handler also panics if a read fails
		if z.started && !complete {
			z.archive.Abort()
		}
	}()
	err := j.walk(z.add)
	if err == nil {
		err = z.finish()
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

// add takes a file's size and time from GetObject, because it may have changed since the listing.
func (z *zipResponse) add(key string, folder bool) error {
	if folder {
		return z.create(key, true, 0, time.Now())
	}
	entry := &zipEntry{archive: z.archive}
	_, err := z.get("GetObject", pathStyle(z.selection.Bucket, key, nil), entry, func(status int, from http.Header) bool {
		if status != http.StatusOK {
			return false
		}
		size, errSize := strconv.ParseUint(from.Get("Content-Length"), 10, 64)
		modified, errTime := http.ParseTime(from.Get("Last-Modified"))
		if entry.err = cmp.Or(errSize, errTime); entry.err == nil {
			entry.err = z.create(key, false, size, modified)
		}
		return true
	})
	return cmp.Or(entry.err, err)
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

// zipEntry is a ResponseWriter that writes a body into the archive.
type zipEntry struct {
	archive *zipstream.Writer
	err     error // why the entry was not created
}

func (*zipEntry) Header() http.Header { return http.Header{} }
func (*zipEntry) WriteHeader(int)     {}

func (e *zipEntry) Write(p []byte) (int, error) {
	if e.err != nil {
		return 0, e.err
	}
	return e.archive.Write(p)
}
