package nodebackup

import (
	"context"
	"crypto/sha256"
	"errors"
	"hash"
	"io"
	"slices"

	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// This file decodes parts from the backups of a single node, which have chunks.

func (c partCopy) chunk(i int) layout.ChunkID {
	return layout.ChunkID{Attempt: c.attempt, Index: uint8(i)}
}

// decode returns the stored bytes of the part.
func (c partCopy) decode(ctx context.Context, engine *erasure.Engine, chunks chunkSource, size int64) (*erasure.Reader, error) {
	source := erasure.Source{Scheme: c.scheme, Size: size}
	source.Open = func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
		return chunks.Open(ctx, c.chunk(i), first, count)
	}
	return engine.Open(ctx, source, 0, size)
}

// storedChunks returns those chunks of a copy that the directory has.
func (s *repairSource) storedChunks(c partCopy) (ids []layout.ChunkID) {
	for i := range c.scheme.Total() {
		if _, found := s.dir.chunkSource().Size(c.chunk(i)); found {
			ids = append(ids, c.chunk(i))
		}
	}
	return ids
}

// indexChunks fills s.chunked from the registries of the backups, once. The caller holds s.mu.
func (s *repairSource) indexChunks(ctx context.Context) error {
	if s.chunked != nil {
		return nil
	}
	index := map[backuppart.ID][]partCopy{}
	add := func(upload layout.UploadID, p metadata.Part) error {
		id := p.BackupRef(upload).ID
		c := partCopy{p.Layout.Attempt, p.Layout.Scheme}
		if !slices.Contains(index[id], c) && len(s.storedChunks(c)) >= int(c.scheme.Data) {
			index[id] = append(index[id], c)
		}
		return nil
	}
	for _, m := range s.backups {
		if m.OfCluster() {
			continue
		}
		if err := s.skipDamaged(m.Number, s.dir.scan(ctx, m, metadata.BackupVisitor{Record: add})); err != nil {
			return err
		}
	}
	s.chunked = index
	return nil
}

// sortChunked sorts parts that are in s.chunked by the position of their first chunk.
func (s *repairSource) sortChunked(refs []backuppart.Ref) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids := make([]layout.ChunkID, len(refs))
	byChunk := make(map[layout.ChunkID]backuppart.Ref, len(refs))
	for i, ref := range refs {
		ids[i] = s.chunked[ref.ID][0].chunk(0)
		byChunk[ids[i]] = ref
	}
	s.dir.chunkSource().SortByPosition(ids)
	for i, id := range ids {
		refs[i] = byChunk[id]
	}
}

func (s *repairSource) openChunks(ctx context.Context, c partCopy, size int64) (label []byte, _ partData, err error) {
	if label, err = s.chunkLabel(ctx, c); err != nil {
		return nil, nil, err
	}
	r, err := c.decode(ctx, s.engine, s.dir.chunkSource(), size)
	if err != nil {
		return nil, nil, err
	}
	sum := sha256.New()
	return label, decodedPart{io.TeeReader(r, sum), r, sum}, nil
}

// chunkLabel returns the label, which all chunks of a copy share.
func (s *repairSource) chunkLabel(ctx context.Context, c partCopy) (_ []byte, failures error) {
	for i := range c.scheme.Total() {
		info, err := s.dir.chunkSource().Stat(ctx, c.chunk(i))
		if err == nil {
			return info.Label, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}

// decodedPart is a part that is decoded from chunks. Those have a checksum for each block, but no SHA-256, so its Sum
// protects only the transfer.
type decodedPart struct {
	io.Reader
	io.Closer
	hash hash.Hash
}

func (p decodedPart) Sum() (backuppart.Sum, error) { return backuppart.Sum(p.hash.Sum(nil)), nil }
