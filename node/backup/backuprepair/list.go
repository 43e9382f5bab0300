package backuprepair

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/object"
)

// pageTime ends a page that is not full, so that the client does not time out.
const pageTime = 20 * time.Second

// List returns a page of the live parts that need data.
//
// It reads the parts of the suspect uploads even if their chunks seem intact, because a node forgets at a restart which
// chunks are damaged.
func (s *Service) List(ctx context.Context, q admin.NeededPartQuery, suspects map[layout.UploadID]bool) (admin.NeededPartList, error) {
	last, err := parseCursor(q.After)
	if err == nil {
		err = s.catchUp(ctx)
	}
	if err != nil {
		return admin.NeededPartList{}, err
	}
	l := listing{
		search:   &chunkSearch{Service: s},
		discards: object.NewDiscardFilter(s.Registry),
		suspects: suspects,
		limit:    q.Limit,
		deadline: time.Now().Add(pageTime),
	}
	for l.page.Next == "" {
		parts, err := s.Registry.AllParts(last, plan.MaxLocated)
		if err != nil || len(parts) == 0 {
			return l.page, err
		}
		if err := l.add(shares.Patient(ctx), parts); err != nil {
			return l.page, err
		}
		last = &parts[len(parts)-1]
	}
	return l.page, nil
}

// listing builds one page.
type listing struct {
	search   *chunkSearch
	discards *object.DiscardFilter
	suspects map[layout.UploadID]bool
	limit    int
	deadline time.Time
	page     admin.NeededPartList
}

// add examines parts until the page ends.
func (l *listing) add(ctx context.Context, parts []metadata.OwnedPart) error {
	counts := l.search.count(ctx, parts)
	var needed []metadata.OwnedPart
	for _, p := range parts {
		chunks := counts[p.Layout.Attempt]
		chunks.doubtful = chunks.doubtful || l.suspects[p.Upload]
		if p.Layout.Size > 0 && l.search.needsData(ctx, p, chunks) {
			needed = append(needed, p)
		}
		if len(l.page.Parts)+len(needed) == l.limit || time.Now().After(l.deadline) {
			l.page.Next = cursorAfter(p)
			break
		}
	}
	live, err := l.discards.Live(needed)
	for _, p := range live {
		remnant := int64(counts[p.Layout.Attempt].found) * p.Layout.Scheme.ChunkSize(p.Layout.Size)
		l.page.Parts = append(l.page.Parts, admin.NeededPart{Ref: p.BackupRef(p.Upload), RemnantBytes: remnant})
	}
	return cmp.Or(ctx.Err(), err)
}

func cursorAfter(p metadata.OwnedPart) string { return fmt.Sprintf("%s.%d", p.Upload, p.Number) }

// parseCursor returns the last part of the previous page, or nil for the first page.
func parseCursor(after string) (*metadata.OwnedPart, error) {
	if after == "" {
		return nil, nil
	}
	var last metadata.OwnedPart
	upload, digits, _ := strings.Cut(after, ".")
	number, err := strconv.ParseUint(digits, 10, 16)
	if err != nil || last.Upload.UnmarshalText([]byte(upload)) != nil {
		return nil, fmt.Errorf("%w: after must be the value of next in the previous page", admin.ErrInvalid)
	}
	last.Number = layout.PartNumber(number)
	return &last, nil
}
