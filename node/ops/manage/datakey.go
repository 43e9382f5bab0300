package manage

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// resealRows is how many objects and uploads one step of ResealDataKeys looks at.
const resealRows = 10_000

// ResealDataKeys re-encrypts the data keys of the next objects and uploads after a position, which is nil at the start.
func (o *Operator) ResealDataKeys(ctx context.Context, after []byte) (done admin.ResealedData, err error) {
	if len(o.Ring) == 0 {
		return done, fmt.Errorf("%w: sealing_keys is not set on this node", admin.ErrRefused)
	}
	var others []admin.NodeRef
	if len(after) == 0 {
		others = o.OtherKeyUsers(ctx)
	}
	done, err = resealer{o.Registry, o.Ring, o.Logger}.step(ctx, after, resealRows)
	done.Others = others
	return done, err
}

// resealer re-encrypts data keys. It can be interrupted between any two calls: each key is then encrypted with
// either its old key-encryption key or the new one.
type resealer struct {
	registry interface {
		DataKeys(ctx context.Context, after []byte, limit int) (keys []metadata.HeldKey, seen int, next []byte, err error)
		ResealDataKeys(ctx context.Context, keys []metadata.ResealedKey) error
	}
	ring sealing.Ring
	log  *slog.Logger
}

// step looks at up to limit rows after a position.
func (r resealer) step(ctx context.Context, after []byte, limit int) (done admin.ResealedData, err error) {
	held, seen, next, err := r.registry.DataKeys(ctx, after, limit)
	if err != nil {
		return done, err
	}
	done.Seen, done.Next = seen, next
	var stale []metadata.ResealedKey
	for _, k := range held {
		if sse.Of(k.DataKey).IsKMS() { // its KMS key is re-encrypted instead
			continue
		}
		sealed, err := r.ring.ResealDataKey(k.ID, k.DataKey)
		switch {
		case err != nil:
			if done.Lost++; done.Lost == 1 { // the others of this step are mostly the same
				r.log.WarnContext(ctx, "cannot decrypt the data key of an object", "bucket", k.Bucket, "key", k.Key, "err", err)
			}
		case sealed != nil:
			stale = append(stale, metadata.ResealedKey{HeldKey: k, Sealed: sealed})
		}
	}
	for keys := range slices.Chunk(stale, metadata.MaxResealedKeys) {
		if err := r.registry.ResealDataKeys(ctx, keys); err != nil {
			return done, err
		}
		done.Sealed += len(keys)
	}
	return done, nil
}
