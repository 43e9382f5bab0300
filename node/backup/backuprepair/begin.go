package backuprepair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
)

const (
	// maxBytes keeps the calculation of space from overflowing.
	maxBytes = 1 << 57
	// rescueTime is how long the leader gets to move slots from lost drives, so that a group accepts writes again.
	rescueTime = 15 * time.Second
	// announceTime is how long gossip gets to tell of a drive that was just added.
	announceTime = 3 * time.Second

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
	nodes := s.awaitNewDrives(ctx)
	online := countOnline(nodes)
	p.Freeing = s.Freeing(nodes)
	freeable := q.RemnantBytes + p.Freeing.Bytes
	if hold := s.KnownHold(nodes); hold != nil && freeable > 0 {
		p.Hold = hold.Error()
	}
	if q.RemnantBytes > 0 {
		p.WindowBytes = online.window()
	}
	place, err := s.awaitPlacement(s.withReserves(ctx), online, p.Scheme)
	if p.Restore && err == nil && online.drives == p.Drives && !online.anyFull && freeable == 0 {
		return
	}
	p.Nodes, p.Drives = online.nodes, online.drives
	p.FreeBytes = online.freeBytes()
	p.NeededBytes = withParity(q.Bytes, place)
	switch {
	case errors.Is(err, layout.ErrDrivesFull):
		p.Problem = fmt.Sprintf("%v. Otherwise, %s", s.explainFull(err), addSpace)
	case err != nil:
		p.Problem = fmt.Sprintf("%v. %s", err, regainDrives)
	case p.NeededBytes > p.FreeBytes+freeable:
		p.Problem = "there is not enough free space to store the data; " + addSpace
	case p.Hold != "" && !online.fitWithoutFreeing(p.NeededBytes, q.Bytes/int64(place.Scheme.Data)):
		p.Problem = fmt.Sprintf("the repair needs space that is on hold: %s. End the hold, wait for its end, or %s", p.Hold, addSpace)
	default:
		p.Problem = ""
	}
}

// awaitNewDrives returns the nodes. It waits briefly if an online node has a drive that is in, but seems to be down.
func (s *Service) awaitNewDrives(ctx context.Context) []admin.Node {
	unannounced := func(n admin.Node) bool {
		return n.Alive && slices.ContainsFunc(n.Stores, func(d admin.Store) bool { return d.Duty == "in" && d.State == admin.StoreDown })
	}
	for began := time.Now(); ; {
		nodes := s.Nodes(ctx)
		if !slices.ContainsFunc(nodes, unannounced) || time.Since(began) > announceTime || tick.Sleep(ctx, 100*time.Millisecond) != nil {
			return nodes
		}
	}
}

func withParity(bytes int64, place layout.Placement) (total int64) {
	for i := range place.Slots {
		if !place.Drive(i).IsZero() {
			total += bytes / int64(place.Scheme.Data)
		}
	}
	return total
}

// awaitPlacement returns the placement that a large part would get.
func (s *Service) awaitPlacement(ctx context.Context, online onlineDrives, scheme layout.Scheme) (layout.Placement, error) {
	ctx, cancel := context.WithTimeout(ctx, rescueTime)
	defer cancel()
	for {
		place, err := object.Place(ctx, s.View.Current(), layout.AttemptID{}, maxBytes)
		improves := online.drives >= scheme.FewestDrives() && !errors.Is(err, layout.ErrDrivesFull)
		if err == nil {
			improves = s.aboutToWiden(place, online)
		}
		if !improves || tick.Sleep(ctx, 100*time.Millisecond) != nil {
			return place, err
		}
	}
}

// aboutToWiden reports whether a placement is narrow only because new drives have yet to take over from lost ones.
func (s *Service) aboutToWiden(place layout.Placement, online onlineDrives) bool {
	t, _ := s.Registry.LocalTopology()
	staysOffline := func(id layout.DriveID) bool {
		return !slices.Contains(online.ids, id) && t.DriveState(id).State < metadata.DriveOut
	}
	group := place.Group
	return place.Scheme != group.Scheme && online.drives >= group.Scheme.Total() && !slices.ContainsFunc(group.Slots, staysOffline)
}
