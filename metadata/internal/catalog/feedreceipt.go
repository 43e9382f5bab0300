package catalog

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Receipt says which destination a replication consumer's progress is true for, and what that
// destination has confirmed. It needs Version8.
type Receipt struct {
	Address uint64 // a digest of the URL and the bucket; 0 before the first contact
	Replica bool

	// Of a replica, as in its ReplicaState.
	Copy            layout.RequestID
	Writes, Damaged uint64
	Diverged        bool // it refuses the source's history

	// Of an ordinary bucket: the last change that was made there.
	Key     string
	Change  uint64
	Deleted bool

	// If that was a delete: the last copy that was made and not deleted, if one is known.
	CopyKey    string
	CopyChange uint64
}

// Ordinary reports whether the destination is known not to be a replica.
func (r Receipt) Ordinary() bool { return r.Address != 0 && !r.Replica }

func (r *Receipt) code(c *codec.Coder) {
	needs(c, Version8)
	c.Uint(&r.Address)
	c.Bool(&r.Replica)
	c.Fixed(r.Copy[:])
	c.Uint(&r.Writes)
	c.Uint(&r.Damaged)
	c.Bool(&r.Diverged)
	c.String(&r.Key, maxKeySize)
	c.Uint(&r.Change)
	c.Bool(&r.Deleted)
	c.String(&r.CopyKey, maxKeySize)
	c.Uint(&r.CopyChange)
}

// restartConsumer makes a replication consumer drop its work in progress.
type restartConsumer struct {
	Request layout.RequestID
	ID      ConsumerID
	Receipt *Receipt // if set, it is stored, and a catch-up scan of everything begins
}

func (*restartConsumer) kind() commandKind { return kindRestartConsumer }
func (x *restartConsumer) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.ID.code(c)
	codePointer(c, &x.Receipt, (*Receipt).code)
}

func (x *restartConsumer) apply(m *Machine) (Result, error) {
	return m.onceSince(Version8, x.Request, func() (Result, error) {
		c := consumerRow{Consumer: Consumer{ConsumerID: x.ID}}
		if found, err := m.get(c.key(rowConsumer), c.code); err != nil || !found || c.Kind != ConsumerReplication {
			return refuse(ErrConsumerChanged), err
		}
		feed, err := readFeed(m.batch, c.feedRef())
		if err != nil {
			return Result{}, err
		}
		if x.Receipt != nil {
			if c.Receipt = *x.Receipt; feed.Expires == 0 { // a deleted bucket is not scanned
				c.Scan.catchUp(0, m.now)
			}
		}
		return Result{}, m.resetConsumer(&c)
	})
}

// Rescan gives a replication consumer a new receipt, and starts a catch-up scan of all keys.
func (r *Catalog) Rescan(ctx context.Context, id ConsumerID, receipt Receipt) error {
	return r.do(ctx, &restartConsumer{layout.NewRequestID(), id, &receipt})
}

// RetryNow makes a replication consumer try its failed keys again without waiting. Below Version8
// it does nothing.
func (r *Catalog) RetryNow(ctx context.Context, id ConsumerID) error {
	if !r.replica.Knows(Version8) {
		return nil
	}
	return r.do(ctx, &restartConsumer{Request: layout.NewRequestID(), ID: id})
}
