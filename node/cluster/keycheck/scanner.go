// Package keycheck finds key-encryption keys that this node needs but does not have, so that the cluster status
// reports them before a client's read fails. These keys come from the node's configuration. They encrypt ("seal")
// the secrets in the registry: those of access keys and KMS keys, the credentials for notification and replication
// targets, and the data keys of SSE-S3. A data key is the key with which one object is encrypted.
//
// The same scan shows when a saved key is no longer needed, so the package also erases such keys.
package keycheck

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
)

// Config is what a Scanner needs.
type Config struct {
	Registry *metadata.Raft
	Ring     sealing.Ring // the keys that this node has
	Alone    func() bool  // reports whether this node is the only member
	Saved    SavedKeys
	Logger   *slog.Logger
}

// Scanner scans the registry for secrets that are encrypted with a key that this node lacks. It is safe for
// concurrent use.
type Scanner struct {
	cfg     Config
	missing atomic.Pointer[[]string]

	erasing  sync.Mutex
	old      []string // those of Config.Saved.Old that have not been erased; guarded by erasing
	leftOver atomic.Pointer[[]string]
}

// NewScanner returns a Scanner. Call Run to start scanning.
func NewScanner(cfg Config) *Scanner { return &Scanner{cfg: cfg, old: cfg.Saved.Old} }

// These constants limit the CPU time that scans use. A scan reads the registry in pages of keyScanRows rows. After
// each page it pauses for keyScanPauseFactor times as long as the page took.
//
// Between two scans, Run waits for keyScanShare times the time that the last scan spent reading, but at least for
// keyScanInterval. Repeated scans therefore use at most 1/keyScanShare of a CPU core.
const (
	keyScanInterval    = 2 * time.Second
	keyScanShare       = 1000
	keyScanPauseFactor = 4
	keyScanRows        = 10_000
)

// Run scans for missing keys until ctx ends. The node's own keys change only at a restart, so after the first
// successful scan, the result can change only if the registry changes. After a change of the registry, Run scans
// again in two cases:
//
//   - A key is missing. The secrets that need the key may have been deleted, so that it is no longer missing.
//   - The cluster has other nodes. One of them may have encrypted a new secret with a key that this node lacks.
func (sc *Scanner) Run(ctx context.Context) error {
	var scanned uint64 // the registry's change counter at the start of the last successful scan; 0 until a scan has succeeded
	for {
		pause, changes := keyScanInterval, sc.cfg.Registry.Changes()
		if scanned == 0 || changes != scanned && (!sc.cfg.Alone() || len(sc.Missing()) > 0) {
			missing, work, err := sc.findMissingKeys(ctx, sc.cfg.Ring, func(found []string) {
				if len(found) > len(sc.Missing()) { // publish new results early, because scanning a large registry takes minutes
					sc.missing.Store(&found)
				}
			})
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

// findMissingKeys scans the registry once. It returns the sorted IDs of the keys that ring lacks, and the time that it
// spent reading data keys. After each page, it passes the IDs that it has found so far to `progress`.
func (sc *Scanner) findMissingKeys(
	ctx context.Context, ring sealing.Ring, progress func([]string),
) (ids []string, work time.Duration, err error) {
	missing := map[string]bool{}
	check := func(sealed []byte) {
		if id := ring.Missing(sealed); id != "" {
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
	kmsKeys, err := sc.cfg.Registry.KMSKeys(ctx)
	if err != nil {
		return nil, 0, err
	}
	for _, k := range kmsKeys {
		for i := 0; i < len(k.Versions) && k.Transit == ""; i++ {
			check(k.Versions[i].Sealed)
		}
	}
	for after := []byte(nil); ; {
		began := time.Now()
		dataKeys, rows, next, err := sc.cfg.Registry.DataKeys(ctx, after, keyScanRows)
		if err != nil {
			return nil, 0, err
		}
		// Count at most 20 µs per row. The read may have waited for a leader election, and that wait must not
		// lengthen the pauses, which are multiples of this time.
		took := min(time.Since(began), time.Duration(rows)*20*time.Microsecond)
		work += took
		for _, k := range dataKeys {
			check(k.DataKey)
		}
		if after = next; next == nil {
			return slices.Sorted(maps.Keys(missing)), work, nil
		}
		progress(slices.Sorted(maps.Keys(missing)))
		if tick.Sleep(ctx, keyScanPauseFactor*took) != nil {
			return nil, 0, ctx.Err()
		}
	}
}

// Missing returns the IDs of the missing keys that the latest scan has found.
func (sc *Scanner) Missing() []string {
	if ids := sc.missing.Load(); ids != nil {
		return *ids
	}
	return nil
}
