package deletepreview

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/metadata"
)

const (
	uploadPage = 1000
	// maxScanTime keeps the command responsive in a cluster with millions of parts.
	maxScanTime = 5 * time.Second
)

var errScanTooLong = errors.New("there are too many uploads to check them all")

// uploadClock says from when a limit counts.
type uploadClock int

const (
	sinceCreation uploadClock = iota
	sinceLastPart
)

// uploads describes every stricter limit, even if no upload exceeds it yet, because one may a moment later. Zero is no limit.
func (p Previewer) uploads(ctx context.Context, from, to time.Duration, clock uploadClock) (string, error) {
	if to == 0 || from != 0 && to >= from {
		return "", nil
	}
	s := uploadScan{registry: p.Registry, clock: clock, cutoff: p.Now().Add(-to), deadline: time.Now().Add(maxScanTime)}
	switch err := s.run(ctx); {
	case errors.Is(err, errScanTooLong):
		return s.describe() + ". There are too many uploads to check them all, so more may be aborted", nil
	case err != nil:
		return "", err
	}
	return s.describe(), nil
}

// uploadScan finds the uploads that exceed a limit.
type uploadScan struct {
	registry         Registry
	clock            uploadClock
	cutoff, deadline time.Time

	open  int
	over  examples
	bytes int64
}

func (s *uploadScan) describe() string {
	const rule = "incomplete uploads that exceed the limit would be aborted, and their parts deleted. "
	switch s.over.count {
	case 0:
		return rule + fmt.Sprintf("None exceeds it now (%d open)", s.open)
	case 1:
		return rule + s.over.after("Now that is 1 upload with "+units.FormatBytes(s.bytes))
	}
	return rule + s.over.after(fmt.Sprintf("Now that is %d uploads with %s", s.over.count, units.FormatBytes(s.bytes)))
}

func (s *uploadScan) run(ctx context.Context) error {
	buckets, _, err := s.registry.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
	if err != nil {
		return err
	}
	for _, b := range buckets {
		if err := s.scanBucket(ctx, b.Name); err != nil && !errors.Is(err, metadata.ErrBucketNotFound) {
			return err
		}
	}
	return nil
}

func (s *uploadScan) scanBucket(ctx context.Context, bucket string) error {
	q, afterID := metadata.ListQuery{Limit: uploadPage}, ""
	for time.Now().Before(s.deadline) {
		page, err := s.registry.Uploads(ctx, bucket, q, afterID)
		if err != nil {
			return err
		}
		for i := range page.Uploads {
			if err := s.check(&page.Uploads[i]); err != nil {
				return err
			}
		}
		if q.Marker, afterID = page.NextKey, page.NextID; q.Marker == "" {
			return nil
		}
	}
	return errScanTooLong
}

func (s *uploadScan) check(u *metadata.Upload) error {
	if time.Now().After(s.deadline) {
		return errScanTooLong
	}
	if s.open++; u.Created.After(s.cutoff) {
		return nil
	}
	parts, err := s.registry.PartRows(u.ID, -1, int(layout.MaxPartNumber)+1)
	recent := func(part metadata.Part) bool { return part.Modified.After(s.cutoff) }
	if err != nil || s.clock == sinceLastPart && slices.ContainsFunc(parts, recent) {
		return err
	}
	for i := range parts {
		s.bytes += parts[i].Layout.Size
	}
	s.over.add("%.200q", u.Bucket+"/"+u.Key)
	return nil
}
