package maintenance

import (
	"context"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Collectable returns those of the given attempts whose chunks may be deleted as orphans. An attempt is one try to
// upload a part. It is collectable if no record references it and it can never be committed (safety rule 4: an
// unreferenced chunk is deleted only when no record can come to reference it). There is no index by attempt, so
// Collectable reads every part record.
//
// Attempts in the garbage queue, which lists deleted and replaced data, are not collectable. The garbage collector
// frees their chunks after a grace period, because reads may still be in progress. Collectable finds such attempts
// in two places. The part records of a deleted upload stay in place until the chunks are freed. The record of a
// replaced part is moved into its queue entry.
func Collectable(rows pebble.Reader, attempts []layout.AttemptID) (map[layout.AttemptID]bool, error) {
	f, err := topology.ReadFence(rows)
	if err != nil {
		return nil, err
	}
	free := map[layout.AttemptID]bool{}
	for _, a := range attempts {
		if !f.MayEverCommit(a) {
			free[a] = true
		}
	}
	if len(free) == 0 {
		return free, nil
	}
	err = txn.Scan(rows, []byte{txn.RowGarbage}, func(k, v []byte) error {
		var g objects.Garbage
		err := objects.DecodeGarbage(k, v, &g)
		if g.Part != nil {
			delete(free, g.Part.Layout.Attempt)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return free, eachAttempt(rows, []byte{txn.RowPart}, func(a layout.AttemptID) { delete(free, a) })
}

// eachAttempt visits the attempt of every part record whose key starts with prefix.
func eachAttempt(rows pebble.Reader, prefix []byte, visit func(layout.AttemptID)) error {
	return txn.Scan(rows, prefix, func(_, v []byte) error {
		var p objects.Part
		c := &codec.Coder{Buf: v, Decoding: true}
		p.CodeHead(c)
		c.Fixed(p.Layout.Attempt[:])
		visit(p.Layout.Attempt)
		return c.Err
	})
}

// Collectable calls the package-level function Collectable with a linearizable read of the registry. An attempt
// that is collectable stays collectable. The method returns an error if this node may not delete chunks now, for
// example because the registry has failed its consistency check; see txn.Replica.Freeable.
func (r *Catalog) Collectable(ctx context.Context, attempts []layout.AttemptID) (free map[layout.AttemptID]bool, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		free, err = Collectable(rows, attempts)
		return err
	})
	if err == nil {
		err = r.db.Replica.Freeable(ctx)
	}
	return free, err
}
