package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object/erasure"
)

// repairSource finds the data of parts in a locked directory. A part can be there several times: whole, from a backup
// of a cluster, and as the chunks of each attempt that a backup of a single node has seen. It is safe for concurrent use.
type repairSource struct {
	dir     *Dir
	backups []*Manifest // newest first
	engine  *erasure.Engine

	mu       sync.Mutex
	chunked  map[backuppart.ID][]partCopy // nil until a part is not found whole
	rejected map[backuppart.ID]int        // how many copies of a part were damaged
	warnings []string
}

// partCopy says which chunks have a part. The zero value stands for the whole part.
type partCopy struct {
	attempt layout.AttemptID
	scheme  layout.Scheme
}

func newRepairSource(d *Dir) (*repairSource, error) {
	numbers, err := d.Numbers()
	if err != nil {
		return nil, err
	}
	s := &repairSource{dir: d, engine: erasure.New(erasure.Config{}), rejected: map[backuppart.ID]int{}}
	for _, n := range slices.Backward(numbers) {
		m, err := d.Manifest(n)
		if err == nil {
			s.backups = append(s.backups, m)
		} else if err := s.skipDamaged(n, err); err != nil {
			return nil, err
		}
	}
	if len(s.backups) == 0 {
		return nil, fmt.Errorf(`%s has no usable backup; see "partctl backup list"`, d.path)
	}
	return s, nil
}

// skipDamaged turns the damage of one backup into a warning, because the others may have the same parts.
func (s *repairSource) skipDamaged(number int, err error) error {
	if !isUnusable(err) {
		return err
	}
	s.warnings = append(s.warnings, fmt.Sprintf("backup %d cannot be read: %v", number, err))
	return nil
}

// checkLineage refuses a cluster that shares no history with the backups.
func (s *repairSource) checkLineage(lineage []layout.ClusterID) error {
	related := func(id layout.ClusterID) bool { return slices.Contains(lineage, id) }
	for _, m := range s.backups {
		if slices.ContainsFunc(m.lineage(), related) {
			return nil
		}
	}
	const advice = `check the directory and --admin. To restore onto new machines, begin with "partctl backup restore"`
	return fmt.Errorf("%w: %s has the backups of another cluster (%s); %s",
		admin.ErrRefused, s.dir.path, s.backups[0].identity.Cluster, advice)
}

// find returns the first copy of a part that has not been rejected, or the reason why there is none.
func (s *repairSource) find(ctx context.Context, ref backuppart.Ref) (partCopy, MissingReason, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var copies []partCopy
	if s.dir.HasPart(ref) {
		copies = append(copies, partCopy{})
	}
	rejected := s.rejected[ref.ID]
	if rejected >= len(copies) {
		if err := s.indexChunks(ctx); err != nil {
			return partCopy{}, "", err
		}
		copies = append(copies, s.chunked[ref.ID]...)
	}
	switch {
	case rejected < len(copies):
		return copies[rejected], "", nil
	case rejected > 0, s.dir.unreadSegment() != nil:
		return partCopy{}, DamagedInBackup, nil
	}
	return partCopy{}, NotInBackup, nil
}

// reject marks the copy that find returns as damaged, and reports whether there is another.
func (s *repairSource) reject(ctx context.Context, ref backuppart.Ref) (another bool, _ error) {
	s.mu.Lock()
	s.rejected[ref.ID]++
	s.mu.Unlock()
	_, reason, err := s.find(ctx, ref)
	return reason == "", err
}

// sort puts parts into the order in which they lie on the drive.
func (s *repairSource) sort(refs []backuppart.Ref) {
	s.dir.SortParts(refs)
	if firstWhole := slices.IndexFunc(refs, s.dir.HasPart); firstWhole >= 0 {
		refs = refs[:firstWhole]
	}
	s.sortChunked(refs)
}

// partData is the stored bytes of a part.
type partData interface {
	io.ReadCloser
	// Sum returns the SHA-256 that the bytes must have. Call it after reading them.
	Sum() (backuppart.Sum, error)
}

// open opens the copy that find returns.
func (s *repairSource) open(ctx context.Context, ref backuppart.Ref) (label []byte, _ partData, _ error) {
	c, _, err := s.find(ctx, ref)
	if err != nil {
		return nil, nil, err
	}
	if c != (partCopy{}) {
		return s.openChunks(ctx, c, ref.Size)
	}
	whole, err := s.dir.OpenPart(ctx, ref)
	if err != nil {
		return nil, nil, err
	}
	return whole.Label, whole, nil
}

// send writes a part to a stream. A damaged part fails in the stream, which continues.
func (s *repairSource) send(ctx context.Context, stream *backuppart.Writer, ref backuppart.Ref, buffer []byte) error {
	label, data, err := s.open(ctx, ref)
	if err == nil {
		defer data.Close()
	}
	if err := stream.Begin(backuppart.Header{Ref: ref, Label: label}); err != nil {
		return err
	}
	if err == nil {
		_, err = io.CopyBuffer(stream, data, buffer)
	}
	var sum backuppart.Sum
	if err == nil {
		sum, err = data.Sum()
	}
	switch {
	case err == nil:
		return stream.End(sum)
	case s.dir.unlessUnusable(err) == nil:
		return stream.Fail(&backuppart.Failure{Lost: true, Reason: err.Error()})
	case errors.Is(err, io.ErrClosedPipe):
		return err
	}
	return fmt.Errorf("read a part from %s: %w", s.dir.path, err)
}
