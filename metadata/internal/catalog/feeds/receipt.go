package feeds

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// RestartConsumer makes a replication consumer drop its work in progress.
type RestartConsumer struct {
	Request layout.RequestID
	ID      objects.ConsumerID
	Receipt *objects.Receipt // if set, it is stored, and a catch-up scan of everything begins
}

func (*RestartConsumer) CommandKind() txn.Kind { return txn.KindRestartConsumer }
func (x *RestartConsumer) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.ID.Code(c)
	txn.CodePointer(c, &x.Receipt, (*objects.Receipt).Code)
}

func (x *RestartConsumer) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version8, x.Request, func() (txn.Result, error) {
		c := ConsumerRow{Consumer: objects.Consumer{ConsumerID: x.ID}}
		if found, err := m.Get(c.Key(txn.RowConsumer), c.Code); err != nil || !found || c.Kind != objects.ConsumerReplication {
			return txn.Refuse(txn.ErrConsumerChanged), err
		}
		feed, err := objects.ReadFeed(m.Batch, c.FeedRef())
		if err != nil {
			return txn.Result{}, err
		}
		if x.Receipt != nil {
			if c.Receipt = *x.Receipt; feed.Expires == 0 { // a deleted bucket is not scanned
				c.Scan.BeginCatchUp(0, m.Now)
			}
		}
		return txn.Result{}, resetConsumer(m, &c)
	})
}

// Rescan gives a replication consumer a new receipt, and starts a catch-up scan of all keys.
func (r *Catalog) Rescan(ctx context.Context, id objects.ConsumerID, receipt objects.Receipt) error {
	return r.db.Do(ctx, &RestartConsumer{layout.NewRequestID(), id, &receipt})
}

// RetryNow makes a replication consumer try its failed keys again without waiting. Below Version8
// it does nothing.
func (r *Catalog) RetryNow(ctx context.Context, id objects.ConsumerID) error {
	if !r.db.Replica.Knows(txn.Version8) {
		return nil
	}
	return r.db.Do(ctx, &RestartConsumer{Request: layout.NewRequestID(), ID: id})
}
