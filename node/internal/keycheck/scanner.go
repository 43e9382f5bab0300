// Package keycheck finds key-encryption keys that records in the registry need but this node lacks,
// so that status reports them before a client's read fails.
package keycheck

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/sealing"
)

// Config is what a Scanner needs.
type Config struct {
	Registry *metadata.Raft
	Ring     sealing.Ring // the keys that this node has
	Alone    func() bool  // reports whether this node is the only member
	Logger   *slog.Logger
}

// Scanner searches for missing keys. It is safe for concurrent use.
type Scanner struct {
	cfg     Config
	missing atomic.Pointer[[]string]
}

// NewScanner returns a Scanner. Run does the searches.
func NewScanner(cfg Config) *Scanner { return &Scanner{cfg: cfg} }

// A node repeats the search for missing keys at most every keyScanInterval, and spends at most
// one keyScanShare-th of a core on the repeats. Within a search it pauses keyScanRest times as
// long as a page took.
const (
	keyScanInterval = 2 * time.Second
	keyScanShare    = 1000
	keyScanRest     = 4
	keyScanRows     = 10_000
)

// Run finds key-encryption keys that records need and this node lacks. The node's keys
// change only at a restart. So it searches again only if the records changed, and either a key
// is missing or another node may have used one.
func (sc *Scanner) Run(ctx context.Context) error {
	var scanned uint64 // the registry's changes at the last search; 0: none succeeded yet
	for {
		pause, changes := keyScanInterval, sc.cfg.Registry.Changes()
		if scanned == 0 || changes != scanned && (!sc.cfg.Alone() || len(sc.Missing()) > 0) {
			missing, work, err := sc.findMissingKeys(ctx)
			if err != nil {
				pause = calls.StartRetry
			} else {
				if len(missing) > 0 && !slices.Equal(missing, sc.Missing()) {
					sc.cfg.Logger.Error("key-encryption keys are missing; add them to sealing_keys and restart the node", "key_ids", missing)
				}
				sc.missing.Store(&missing)
				scanned, pause = changes, max(pause, keyScanShare*work)
			}
		}
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}

// findMissingKeys returns their IDs, and how long it spent reading rows.
func (sc *Scanner) findMissingKeys(ctx context.Context) (ids []string, work time.Duration, err error) {
	missing := map[string]bool{}
	check := func(sealed []byte) {
		if id := sc.cfg.Ring.Missing(sealed); id != "" {
			missing[id] = true
		}
	}
	accessKeys, err := sc.cfg.Registry.Keys(ctx)
	if err != nil {
		return nil, 0, err
	}
	for _, k := range accessKeys {
		check(k.Sealed)
	}
	targets, err := sc.cfg.Registry.Targets(ctx)
	if err != nil {
		return nil, 0, err
	}
	for _, t := range targets {
		check(t.Sealed)
	}
	for after := []byte(nil); ; {
		began := time.Now()
		held, rows, next, err := sc.cfg.Registry.DataKeys(ctx, after, keyScanRows)
		if err != nil {
			return nil, 0, err
		}
		// Waiting for an election is not work.
		took := min(time.Since(began), time.Duration(rows)*20*time.Microsecond)
		work += took
		for _, k := range held {
			check(k.DataKey)
		}
		if after = next; next == nil {
			return slices.Sorted(maps.Keys(missing)), work, nil
		}
		if len(missing) > len(sc.Missing()) { // a large registry takes minutes
			sc.missing.Store(new(slices.Sorted(maps.Keys(missing))))
		}
		if tick.Sleep(ctx, keyScanRest*took) != nil {
			return nil, 0, ctx.Err()
		}
	}
}

// Missing returns the IDs that the last search found.
func (sc *Scanner) Missing() []string {
	if ids := sc.missing.Load(); ids != nil {
		return *ids
	}
	return nil
}
