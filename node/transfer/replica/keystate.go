package replica

import (
	"context"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
)

// keyState says whether the replica can decrypt a version.
type keyState int

const (
	keyFine     keyState = iota
	keyLost              // its KMS key was deleted
	keyUnusable          // its KMS key is disabled, or the key service does not decrypt it
)

// listed is listedEntry with the state of the version's KMS key. A version whose key is lost counts as damaged.
func (x *exchange) listed(ctx context.Context, o *metadata.Object) (entry, error) {
	e := listedEntry(o)
	h, _, isKMS := sse.SplitDataKey(o.DataKey)
	if !isKMS {
		return e, nil
	}
	state, known := x.keys[h.Version]
	if !known {
		var err error
		if state, err = x.keyStateOf(ctx, o); err != nil {
			return e, err
		}
		x.keys[h.Version] = state
	}
	if state == keyLost {
		e.Content = damagedContent
	}
	e.KeyUnusable = state == keyUnusable
	return e, nil
}

// keyStateOf calls the key service only if the request asks for it, so that an outage does not delay replication.
func (x *exchange) keyStateOf(ctx context.Context, o *metadata.Object) (keyState, error) {
	lost, err := x.Objects.KMSKeyLost(ctx, o)
	if lost {
		return keyLost, nil
	}
	if err != nil || x.Header.Get(tryKeysHeader) == "" {
		return keyFine, err
	}
	err = x.Objects.CheckKMSKey(kms.WithUser(ctx, metadata.RootUser), o)
	if kms.Unusable(err) {
		return keyUnusable, nil
	}
	return keyFine, err
}

// markDamaged lets the registry replace the data of a version whose key is lost. It updates o to match.
func (x *exchange) markDamaged(ctx context.Context, o *metadata.Object) error {
	if !x.guarded {
		return errUnknownRequest
	}
	o.Damaged = true
	return x.Registry.MarkVersionDamaged(ctx, o)
}
