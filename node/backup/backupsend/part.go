package backupsend

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// part is a part of a request.
type part struct {
	ref    backuppart.Ref
	saved  metadata.OwnedPart // its record in the snapshot
	memory *shares.Lease

	opening sync.WaitGroup // guards the fields below
	label   []byte
	reader  *erasure.Reader
	offset  int64 // of the next byte to send
	failure *backuppart.Failure
}

func (p *part) closeReader() {
	if p.reader != nil {
		_ = p.reader.Close() // the data was verified as it was read
		p.reader = nil
	}
}

// fitsGroup reports whether a layout from a request names only slots that its group has.
func fitsGroup(view *layout.View, l layout.Layout) bool {
	group, known := view.GroupOf(l)
	return !known || int(slices.Max(l.Slots)) < len(group.Slots)
}

// recordsOf returns the records whose chunks have the content of p. The current one is first, because only its chunks
// are healed and moved.
func (s *Sender) recordsOf(p *part) []metadata.OwnedPart {
	rows, err := s.Registry.PartRows(p.ref.Upload, int(p.ref.Number)-1, 1)
	if err != nil || len(rows) == 0 || rows[0].BackupRef(p.ref.Upload) != p.ref {
		return []metadata.OwnedPart{p.saved}
	}
	current := metadata.OwnedPart{Upload: p.ref.Upload, Part: rows[0]}
	if current.Layout.Attempt == p.saved.Layout.Attempt {
		return []metadata.OwnedPart{current}
	}
	return []metadata.OwnedPart{current, p.saved}
}

func widestScheme(records []metadata.OwnedPart) layout.Scheme {
	byWidth := func(a, b metadata.OwnedPart) int { return a.Layout.Scheme.Total() - b.Layout.Scheme.Total() }
	return slices.MaxFunc(records, byWidth).Layout.Scheme
}

// open opens p at its offset, from the drives that the records name or else from any others.
func (s *Sender) open(ctx context.Context, p *part, records []metadata.OwnedPart) *backuppart.Failure {
	for _, record := range records {
		err := s.openFrom(ctx, p, record, s.Holders, func() (*erasure.Reader, error) { return s.Objects.OpenStored(ctx, record, p.offset) })
		if err == nil {
			return nil
		}
		if errors.Is(err, object.ErrAwaitsData) && len(records) == 1 {
			return newFailure(true, err)
		}
	}
	return s.openAnywhere(ctx, p)
}

// openFrom opens the data of a record, and meanwhile reads its label unless p has one.
func (s *Sender) openFrom(
	ctx context.Context, p *part, record metadata.OwnedPart, drives holders.Drives, openData func() (*erasure.Reader, error),
) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var reading sync.WaitGroup
	var labelErr error
	if p.label == nil {
		reading.Go(func() { p.label, labelErr = s.Objects.StoredLabel(ctx, record, drives) })
	}
	if p.reader, err = openData(); err != nil {
		cancel()
	}
	reading.Wait()
	if err == nil && labelErr != nil {
		p.closeReader()
		return labelErr
	}
	return err
}

func newFailure(lost bool, err error) *backuppart.Failure {
	return &backuppart.Failure{Lost: lost, Reason: strings.ReplaceAll(err.Error(), "\n", "; ")}
}
