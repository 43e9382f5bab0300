package repair

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// Reinforce re-encodes one part at once, for a client that waits: the part gets the scheme
// of new parts, with every chunk durable. It ignores the repair bandwidth and a pause, as
// client writes do. Of cfg it needs Records, Engine, View, Stores, Attempt, Relabel and Logger.
func Reinforce(ctx context.Context, cfg HealerConfig, p metadata.OwnedPart) error {
	cfg.Pacer = nil // do not queue behind background work
	w := rewriter{Healer: NewHealer(cfg), swap: cfg.Records.Reencode}
	_, err := w.store(ctx, p, w.recorded(p.Layout))
	return err
}
