package backuprepair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

const (
	// maxBytes keeps the calculation of space from overflowing.
	maxBytes = 1 << 57
	// rescueTime is how long the leader gets to move slots from lost drives, so that a group accepts writes again.
	rescueTime = 15 * time.Second

	addSpace = `add drives with "partctl drive add", then run this command again`
	// regainDrives has no destructive command, because the drives may have been offline for only a moment.
	regainDrives = `Bring offline nodes and drives back as "partctl health" advises, or ` + addSpace +
		`. Only if they are lost permanently, follow "Repair lost objects" in docs/guides/back-up-and-restore.md`
)

// Begin checks that the announced parts can be stored. It creates the placement groups of a restored cluster.
func (s *Service) Begin(ctx context.Context, q admin.BackupRepairRequest) (p admin.BackupRepairPlan, _ error) {
	if min(q.Bytes, q.RemnantBytes) < 0 || max(q.Bytes, q.RemnantBytes) > maxBytes {
		return p, fmt.Errorf("%w: bytes and remnant_bytes must be between 0 and %d", admin.ErrInvalid, int64(maxBytes))
	}
	if err := s.catchUp(ctx); err != nil {
		return p, err
	}
	r, err := s.PrepareRestore(ctx, q.Scheme, q.DryRun)
	if err != nil {
		return p, err
	}
	p = admin.BackupRepairPlan{
		Restore:     r.Creates || r.Parts > 0,
		Nodes:       r.Nodes,
		Drives:      r.Drives,
		Scheme:      r.Scheme,
		NeededBytes: r.NeededBytes,
		FreeBytes:   r.UsableBytes,
		Problem:     r.Problem,
	}
	if !r.Creates && q.Bytes > 0 {
		s.checkDrives(ctx, q, &p)
	}
	if p.Problem != "" && !q.DryRun {
		return p, fmt.Errorf("%w: %s", admin.ErrRefused, p.Problem)
	}
	return p, ctx.Err()
}

// checkDrives adapts a plan to the drives that accept writes now. After a loss, the forecast of the space is
// unreliable. It then finds a problem only if the parts certainly do not fit, because every stored part is a gain.
func (s *Service) checkDrives(ctx context.Context, q admin.BackupRepairRequest, p *admin.BackupRepairPlan) {
	online := countOnline(s.Nodes(ctx))
	place, err := s.awaitPlacement(ctx, online.drives >= p.Scheme.FewestStores())
	if err != nil || online.drives != p.Drives {
		p.Nodes, p.Drives = online.nodes, online.drives
		p.FreeBytes = online.freeBytes
	} else if p.Restore {
		return
	}
	p.NeededBytes = withParity(q.Bytes, place)
	switch {
	case errors.Is(err, layout.ErrDrivesFull):
		p.Problem = `the drives are full; free deleted data with "partctl gc run --override skip-grace", or ` + addSpace
	case err != nil:
		p.Problem = fmt.Sprintf("%v. %s", err, regainDrives)
	case p.NeededBytes > online.freeBytes+q.RemnantBytes:
		p.Problem = "there is not enough free space to store the data; " + addSpace
	default:
		p.Problem = ""
	}
}

func withParity(bytes int64, place layout.Placement) (total int64) {
	for i := range place.Slots {
		if !place.Store(i).IsZero() {
			total += bytes / int64(place.Scheme.Data)
		}
	}
	return total
}

// awaitPlacement returns the placement that a large part would get.
func (s *Service) awaitPlacement(ctx context.Context, enoughDrives bool) (layout.Placement, error) {
	ctx, cancel := context.WithTimeout(ctx, rescueTime)
	defer cancel()
	for {
		place, err := layout.Place(s.View.Current(), layout.AttemptID{}, -1)
		if err == nil || !enoughDrives || errors.Is(err, layout.ErrDrivesFull) || tick.Sleep(ctx, 100*time.Millisecond) != nil {
			return place, err
		}
	}
}

// onlineDrives counts the drives that are online and in.
type onlineDrives struct {
	nodes, drives int
	freeBytes     int64
}

func countOnline(nodes []admin.Node) (online onlineDrives) {
	for _, node := range nodes {
		free := map[string]int64{} // drives on one file system share their space
		for _, d := range node.Stores {
			if d.State == admin.StoreUp && d.Duty == "in" {
				online.drives++
				free[cmp.Or(d.Volume.Space, d.ID.String())] = max(d.FreeBytes, 0)
			}
		}
		for _, bytes := range free {
			online.freeBytes += bytes
		}
		if len(free) > 0 {
			online.nodes++
		}
	}
	return online
}
