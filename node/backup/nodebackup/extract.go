package nodebackup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/backup/filetree"
)

// ExtractOptions says what Extract writes, and where.
type ExtractOptions struct {
	Selection
	Dir      string    // each object becomes the file Dir/KEY
	Stream   io.Writer // instead of Dir, for a single Key
	Skipped  func(SkippedObject) error
	Progress Progress
}

// Extracted counts the objects of an extraction.
type Extracted struct {
	Written   int   `json:"written"`
	Bytes     int64 `json:"written_bytes"`
	Unchanged int   `json:"unchanged"` // their files were already there, with the same content
	Skipped   int   `json:"not_written"`

	// DamageRecorded says that the next backup knows of the damage that the extraction has found.
	DamageRecorded bool `json:"-"`
}

// SkippedObject is an object that was not written.
type SkippedObject struct {
	Key     string             `json:"key"`
	Version metadata.VersionID `json:"version_id"`
	Reason  SkipReason         `json:"reason"`
	Message string             `json:"message"`
}

// SkipReason says why an object was not written.
type SkipReason string

// The values of SkipReason.
const (
	SkipName      SkipReason = "invalid_name"
	SkipExists    SkipReason = "path_taken"
	SkipTooLarge  SkipReason = "too_large"
	SkipEncrypted SkipReason = "encrypted"
	SkipAtSource  SkipReason = "not_migrated"
	SkipDamaged   SkipReason = "damaged"
)

// skipReason returns "" unless err concerns only one object.
func skipReason(err error) SkipReason {
	switch {
	case errors.Is(err, filetree.ErrName):
		return SkipName
	case errors.Is(err, filetree.ErrExists):
		return SkipExists
	case errors.Is(err, syscall.EFBIG):
		return SkipTooLarge
	case errors.Is(err, errNoKey):
		return SkipEncrypted
	case errors.Is(err, errAtSource):
		return SkipAtSource
	case errors.Is(err, errBadData):
		return SkipDamaged
	}
	return ""
}

// extraction is one call of Extract.
type extraction struct {
	*Contents
	options ExtractOptions
	reader  *objectReader
	tree    *filetree.Tree // nil for a stream
	records partRecords
	status  Status
	result  Extracted
	damaged map[layout.UploadID]bool
}

// Extract verifies, decrypts and writes the selected objects. In a directory, it continues after an object that cannot
// be written.
func (c *Contents) Extract(ctx context.Context, o ExtractOptions) (_ Extracted, err error) {
	defer c.pinFor(o)()
	x := &extraction{Contents: c, options: o, status: Status{Stage: "Extracting"}, damaged: map[layout.UploadID]bool{}}
	if err := c.List(ctx, o.Selection, x.measure); err != nil {
		return x.result, err
	}
	if o.Stream == nil {
		if x.tree, err = filetree.Open(o.Dir, c.dir.path); err != nil {
			return x.result, err
		}
		defer func() { err = errors.Join(err, x.tree.Close()) }()
	}
	remove, err := x.loadRecords(ctx)
	defer remove()
	if err != nil {
		return x.result, cmp.Or(c.dir.checkNotPruned(c.Backup.Number), err)
	}
	if x.reader, err = c.newObjectReader(x.advance); err != nil {
		return x.result, err
	}
	defer func() { _ = x.reader.store.Close() }() // it was only read
	err = c.walk(ctx, o.Selection, func(o metadata.Object, _ bool) error { return x.add(ctx, o) })
	if err != nil {
		err = cmp.Or(c.dir.checkNotPruned(c.Backup.Number), err)
	}
	if len(x.damaged) > 0 && ctx.Err() == nil {
		x.result.DamageRecorded = c.recordDamage(ctx, x.damaged, o.Progress) == nil
	}
	return x.result, err
}

func (x *extraction) measure(o metadata.Object, _ bool) error {
	if o.DeleteMarker {
		return fmt.Errorf("version %q of %q is a delete marker, which has no data; choose an older version", o.Version(), o.Key)
	}
	x.status.Total += o.Size
	x.records.want(&o)
	return nil
}

func (x *extraction) advance(bytes int64) {
	if bytes > 0 {
		x.status.Done += bytes
		x.options.Progress(x.status)
	}
}

// loadRecords returns a function that removes the temporary file, if it needed one.
func (x *extraction) loadRecords(ctx context.Context) (remove func(), err error) {
	if x.tree == nil || x.records.count <= x.inMemory {
		var records bytes.Buffer
		err := x.records.load(ctx, x.Contents, &records)
		x.records.stored = bytes.NewReader(records.Bytes())
		return func() {}, err
	}
	file, remove, err := x.tree.Scratch()
	if err != nil {
		return func() {}, err
	}
	x.records.stored = file
	return remove, x.records.load(ctx, x.Contents, file)
}

func (x *extraction) add(ctx context.Context, object metadata.Object) (err error) {
	o, end := x.reader.want(&object), x.status.Done+object.Size
	if o.parts, err = x.records.of(object.ID); err == nil {
		err = x.write(ctx, o)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if errors.Is(err, errBadData) {
		x.damaged[o.upload] = true
	}
	if reason := skipReason(err); reason != "" && x.tree != nil {
		x.result.Skipped++
		err = x.options.Skipped(SkippedObject{o.key, o.version, reason, err.Error()})
	}
	if err != nil {
		return fmt.Errorf("cannot extract %q: %w", o.key, err)
	}
	x.advance(end - x.status.Done)
	return nil
}

func (x *extraction) write(ctx context.Context, o *wantedObject) error {
	if err := o.check(); err != nil {
		return err
	}
	created, err := x.deliver(ctx, o)
	switch {
	case err != nil:
	case created:
		x.result.Written++
		x.result.Bytes += o.size
	default:
		x.result.Unchanged++
	}
	return err
}

func (x *extraction) deliver(ctx context.Context, o *wantedObject) (created bool, _ error) {
	if x.tree == nil {
		return true, x.reader.copy(ctx, x.options.Stream, o)
	}
	if folder, isFolder := strings.CutSuffix(o.key, "/"); isFolder && o.size == 0 {
		return true, x.tree.Mkdir(folder)
	}
	return x.tree.Add(filetree.File{
		Key: o.key, Size: o.size, Modified: o.modified,
		Write:   func(w io.Writer) error { return x.reader.copy(ctx, w, o) },
		Matches: func(file io.Reader) bool { return x.reader.matches(ctx, file, o) },
	})
}
