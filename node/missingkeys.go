package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// A node repeats the search for missing keys at most every keyScanInterval, and spends at most
// one keyScanShare-th of a core on the repeats. Within a search it pauses keyScanRest times as
// long as a page took.
const (
	keyScanInterval = 2 * time.Second
	keyScanShare    = 1000
	keyScanRest     = 4
	keyScanRows     = 10_000
)

// watchKeys finds key-encryption keys that records need and this node lacks. The node's keys
// change only at a restart. So it searches again only if the records changed, and either a key
// is missing or another node may have used one.
func (n *Node) watchKeys(ctx context.Context) error {
	var scanned uint64 // the registry's changes at the last search; 0: none succeeded yet
	for {
		pause, changes := keyScanInterval, n.registry.Changes()
		if scanned == 0 || changes != scanned && (!n.isAlone() || len(n.missingKeys()) > 0) {
			missing, work, err := n.findMissingKeys(ctx)
			if err != nil {
				pause = startRetry
			} else {
				if len(missing) > 0 && !slices.Equal(missing, n.missingKeys()) {
					n.log.Error("key-encryption keys are missing; add them to sealing_keys and restart the node", "key_ids", missing)
				}
				n.keysMissing.Store(&missing)
				scanned, pause = changes, max(pause, keyScanShare*work)
			}
		}
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}

// findMissingKeys returns their IDs, and how long it spent reading rows.
func (n *Node) findMissingKeys(ctx context.Context) (ids []string, work time.Duration, err error) {
	missing := map[string]bool{}
	check := func(sealed []byte) {
		if id := n.ring.Missing(sealed); id != "" {
			missing[id] = true
		}
	}
	accessKeys, err := n.registry.Keys(ctx)
	if err != nil {
		return nil, 0, err
	}
	for _, k := range accessKeys {
		check(k.Sealed)
	}
	targets, err := n.registry.Targets(ctx)
	if err != nil {
		return nil, 0, err
	}
	for _, t := range targets {
		check(t.Sealed)
	}
	for after := []byte(nil); ; {
		began := time.Now()
		held, rows, next, err := n.registry.DataKeys(ctx, after, keyScanRows)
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
		if len(missing) > len(n.missingKeys()) { // a large registry takes minutes
			n.keysMissing.Store(new(slices.Sorted(maps.Keys(missing))))
		}
		if tick.Sleep(ctx, keyScanRest*took) != nil {
			return nil, 0, ctx.Err()
		}
	}
}

// missingKeys returns the IDs that the last search found.
func (n *Node) missingKeys() []string {
	if ids := n.keysMissing.Load(); ids != nil {
		return *ids
	}
	return nil
}

// sealOtherwise lists the members that do not say that they seal with the key that this
// node seals with.
func (n *Node) sealOtherwise(ctx context.Context) (others []admin.NodeRef) {
	servers := n.registry.Status().Servers
	same := fanout.Map(servers, func(server metadata.Server) bool {
		s := n.tryStatus(ctx, server.Node)
		return s != nil && s.Seals == n.ring.First()
	})
	for i, server := range servers {
		if !same[i] {
			others = append(others, n.ref(server.Node))
		}
	}
	return others
}
