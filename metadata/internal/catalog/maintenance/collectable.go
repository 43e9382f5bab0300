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

// Collectable returns those of the attempts whose chunks may be deleted: no part
// row names them, and none ever will. It looks at every part row there is, for
// nothing but the rows themselves says where an attempt could be named. Chunks
// of a row whose upload has been discarded are the garbage queue's, not ours; so
// are those of a part in the queue whose row names another attempt by now, which
// may have readers until its grace is over.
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

// eachAttempt visits the attempts that the part rows with a prefix name.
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

// Collectable reports which of the attempts' chunks may be deleted, because no
// record names them and none ever will: a fact that stays one. It reads all part
// rows.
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
