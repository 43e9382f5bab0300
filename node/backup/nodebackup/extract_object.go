package nodebackup

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
)

// This file decrypts and verifies the data of one object.

var (
	errNoKey    = errors.New("the backup has no key to decrypt it")
	errAtSource = errors.New("its data was still at the source of a migration")
	errBadData  = errors.New("its data in the backup is missing or damaged")
)

// wantedObject is what an extraction needs of a version.
type wantedObject struct {
	key      string
	version  metadata.VersionID
	size     int64
	modified time.Time
	upload   layout.UploadID
	dataKey  sealing.DataKey
	parts    []metadata.Part // without the empty ones
	obstacle error
}

// check returns an error if the metadata shows that the object cannot be read.
func (o *wantedObject) check() error {
	var size int64
	for _, p := range o.parts {
		size += p.Size
	}
	if o.obstacle == nil && size != o.size {
		return fmt.Errorf("%w: its parts have %d of %d bytes", errBadData, size, o.size)
	}
	return o.obstacle
}

type objectReader struct {
	*Contents
	ring     sealing.Ring
	store    *movingStore
	engine   *erasure.Engine
	buffer   []byte
	progress func(bytes int64)
}

// newObjectReader takes no lock. See "Extracting" in DESIGN.md.
func (c *Contents) newObjectReader(progress func(bytes int64)) (*objectReader, error) {
	name := chunksName
	if c.Backup.OfCluster() {
		name = partsName
	}
	store, err := openMoving(c.dir.file(name))
	return &objectReader{c, c.Backup.sealingKeys(), store, erasure.New(erasure.Config{}), make([]byte, layout.BlockSize), progress}, err
}

// sealingKeys returns the key-encryption keys of all nodes. An unreadable key is reported by the objects that need it.
func (m *Manifest) sealingKeys() (ring sealing.Ring) {
	for _, member := range m.members() {
		var secrets datadir.Secrets
		_ = json.Unmarshal(member.Node.AllSecrets, &secrets)
		keys, _ := sealing.ParseRing(secrets.SealingKeys)
		ring = append(ring, keys...)
	}
	return ring
}

func (r *objectReader) want(o *metadata.Object) *wantedObject {
	w := &wantedObject{key: o.Key, version: o.Version(), size: o.Size, modified: o.Modified, upload: o.ID}
	switch {
	case o.Stub != metadata.NoStub:
		w.obstacle = errAtSource
	case o.Size == 0:
	case object.Attributes(o.Headers).Encrypted():
		w.obstacle = fmt.Errorf("%w: it uses SSE-C", errNoKey)
	case len(o.DataKey) > 0:
		var err error
		if w.dataKey, err = object.OpenDataKey(o, r.ring, r.kmsKeys); err != nil {
			w.obstacle = fmt.Errorf("%w: %w", errNoKey, err)
		}
	}
	return w
}

// copy writes an object to w. Each block is verified before it is written, and each part afterwards.
func (r *objectReader) copy(ctx context.Context, w io.Writer, o *wantedObject) error {
	for _, p := range o.parts {
		out := r.newPartOutput(ctx, w)
		if err := r.copyPart(ctx, out, o, p); err != nil {
			return err
		}
		if !out.matches(p) {
			return fmt.Errorf("%w: part %d does not have the MD5 that it was uploaded with", errBadData, p.Number)
		}
	}
	return nil
}

func (r *objectReader) copyPart(ctx context.Context, out *partOutput, o *wantedObject, p metadata.Part) error {
	err := r.readPart(ctx, out, o, p)
	if err == nil || out.failure != nil || ctx.Err() != nil {
		return err
	}
	return cmp.Or(r.dir.checkNotPruned(r.Backup.Number), fmt.Errorf("%w: part %d: %w", errBadData, p.Number, err))
}

// openPart returns the stored bytes of a part.
func (r *objectReader) openPart(ctx context.Context, upload layout.UploadID, p metadata.Part) (io.ReadCloser, error) {
	if r.Backup.OfCluster() {
		return openPart(ctx, r.store, p.BackupRef(upload))
	}
	return partCopy{p.Layout.Attempt, p.Layout.Scheme}.decode(ctx, r.engine, r.store, p.Layout.Size)
}

func (r *objectReader) readPart(ctx context.Context, w io.Writer, o *wantedObject, p metadata.Part) error {
	stored, err := r.openPart(ctx, o.upload, p)
	if err != nil {
		return err
	}
	defer stored.Close()
	if p.Sealed() {
		return object.DecryptPart(w, stored, p, o.dataKey)
	}
	_, err = io.CopyBuffer(w, stored, r.buffer)
	return err
}

// matches reports whether a file begins with the content of an object.
func (r *objectReader) matches(ctx context.Context, file io.Reader, o *wantedObject) bool {
	for _, p := range o.parts {
		out := r.newPartOutput(ctx, io.Discard)
		if _, err := io.CopyBuffer(out, io.LimitReader(file, p.Size), r.buffer); err != nil || !out.matches(p) {
			return false
		}
	}
	return true
}

// partOutput hashes the plaintext of a part as it is written.
type partOutput struct {
	ctx      context.Context
	to       io.Writer
	progress func(bytes int64)
	md5      hash.Hash
	written  int64
	failure  error // of the destination
}

func (r *objectReader) newPartOutput(ctx context.Context, w io.Writer) *partOutput {
	return &partOutput{ctx: ctx, to: w, progress: r.progress, md5: md5.New()}
}

func (o *partOutput) Write(p []byte) (int, error) {
	if err := o.ctx.Err(); err != nil {
		return 0, err
	}
	if _, o.failure = o.to.Write(p); o.failure != nil {
		return 0, o.failure
	}
	o.md5.Write(p)
	o.written += int64(len(p))
	o.progress(int64(len(p)))
	return len(p), nil
}

func (o *partOutput) matches(p metadata.Part) bool {
	return o.written == p.Size && metadata.ETag(o.md5.Sum(nil)) == p.ETag
}
