package backuprepair

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

const (
	// maxRemnants limits the memory of a Remnants. Those that it forgets are freed after gc_grace.
	maxRemnants = 1 << 16
	// retryFactor limits the time spent on remnants that could not be freed: the pause is this many times the last try.
	retryFactor = 10
	// freeTimeout limits how long a hung drive delays a request.
	freeTimeout = 30 * time.Second
)

// remnant stands for the old chunks of a part that this node has stored again.
type remnant struct {
	old   metadata.OwnedPart
	since layout.RegistryTime // not later than its entry in the garbage queue
}

// Remnants remembers the remnants that have yet to be freed. The zero value is ready for concurrent use.
type Remnants struct {
	freeing sync.Mutex // held while remnants are freed; guards the next two fields
	waiting []remnant
	retryAt time.Time

	mu    sync.Mutex
	fresh []remnant // not tried yet
}

func (r *Remnants) add(n remnant) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fresh = newest(append(r.fresh, n))
}

func (r *Remnants) takeFresh() (fresh []remnant) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fresh, r.fresh = r.fresh, nil
	return fresh
}

func newest(all []remnant) []remnant { return all[max(0, len(all)-maxRemnants):] }

// freeRemnants frees the remnants of the parts that have full redundancy again. During a hold, it frees nothing and
// returns the reason.
func (s *Service) freeRemnants(ctx context.Context) (hold string) {
	r := s.Remnants
	r.freeing.Lock()
	defer r.freeing.Unlock()
	fresh := r.takeFresh()
	if len(fresh)+len(r.waiting) == 0 {
		return ""
	}
	if err := s.KnownHold(s.Nodes(ctx)); err != nil {
		r.waiting = newest(append(r.waiting, fresh...))
		return err.Error()
	}
	if began := time.Now(); began.After(r.retryAt) {
		r.waiting = s.tryToFree(ctx, r.waiting)
		r.retryAt = time.Now().Add(retryFactor * time.Since(began))
	}
	r.waiting = newest(append(r.waiting, s.tryToFree(ctx, fresh)...))
	return ""
}

// tryToFree returns the remnants that are worth another try.
func (s *Service) tryToFree(ctx context.Context, remnants []remnant) []remnant {
	if len(remnants) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, freeTimeout)
	defer cancel()
	ready, healing, err := s.sortByRedundancy(ctx, remnants)
	if err == nil && len(ready) > 0 {
		ready, err = s.free(ctx, ready)
	}
	if err != nil {
		s.Logger.Info("cannot free the old chunks of repaired parts yet", "err", err)
		return remnants
	}
	return append(healing, ready...)
}

// free returns the remnants that stay in the garbage queue.
func (s *Service) free(ctx context.Context, remnants []remnant) ([]remnant, error) {
	attempts := map[layout.AttemptID]bool{}
	since := remnants[0].since
	for _, r := range remnants {
		attempts[r.old.Layout.Attempt] = true
		since = min(since, r.since)
	}
	left, err := s.FreeAttempts(ctx, attempts, since)
	return slices.DeleteFunc(remnants, func(r remnant) bool { return !left[r.old.Layout.Attempt] }), err
}

// sortByRedundancy returns the remnants whose part has every chunk, according to both its record and the drives, and
// those whose part lacks one. It leaves out those whose part is narrow, replaced or gone.
func (s *Service) sortByRedundancy(ctx context.Context, remnants []remnant) (ready, healing []remnant, _ error) {
	if err := s.catchUp(ctx); err != nil {
		return nil, nil, err
	}
	var candidates []remnant
	var parts []metadata.OwnedPart
	for _, r := range remnants {
		rows, err := s.Registry.PartRows(r.old.Upload, int(r.old.Number)-1, 1)
		if err != nil {
			return nil, nil, err
		}
		if len(rows) > 0 && replacesAtFullWidth(s.View.Current(), rows[0], r.old) {
			candidates = append(candidates, r)
			parts = append(parts, metadata.OwnedPart{Upload: r.old.Upload, Part: rows[0]})
		}
	}
	counts := (&chunkSearch{Service: s}).count(ctx, parts)
	for i, p := range parts {
		if counts[p.Layout.Attempt].isComplete(p.Layout) {
			ready = append(ready, candidates[i])
		} else {
			healing = append(healing, candidates[i])
		}
	}
	return ready, healing, nil
}

// replacesAtFullWidth reports whether p has the content of old, in another attempt that has the usual scheme.
func replacesAtFullWidth(v *layout.View, p metadata.Part, old metadata.OwnedPart) bool {
	group, known := v.GroupOf(p.Layout)
	sameContent := p.BackupRef(old.Upload) == old.BackupRef(old.Upload)
	return known && sameContent && p.Layout.Attempt != old.Layout.Attempt && !p.Layout.NarrowIn(group.Purpose)
}

func (c chunkCount) isComplete(l layout.Layout) bool {
	return l.DurableCount() == l.Scheme.Total() && c.found == l.Scheme.Total()
}
