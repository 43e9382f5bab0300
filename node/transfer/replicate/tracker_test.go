package replicate

import (
	"context"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/replica"
)

// rescanHook is a registry that only accepts rescans.
type rescanHook struct {
	consumerRegistry
	committed func(metadata.Receipt)
}

func (rescanHook) Knows(metadata.Version) bool { return true }

func (h rescanHook) Rescan(_ context.Context, _ metadata.ConsumerID, r metadata.Receipt) error {
	h.committed(r)
	return nil
}

// Another call can see the consumer of a new scan before Rescan returns. If the tracker took that
// consumer for an outdated one, the scan would never seem to end, and later damage would be ignored.
func TestTheConsumerOfANewScanIsNotOutdated(t *testing.T) {
	dest, err := remote.New(remote.Config{Endpoint: "http://replica.invalid", Bucket: "photos", AccessKeyID: "key", Secret: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	tr := &tracker{Syncer: &Syncer{Event: func(_, _ string) {}}, epoch: 1}
	tr.Consumers = rescanHook{committed: func(r metadata.Receipt) {
		var c metadata.Consumer
		c.Epoch, c.Receipt = 2, r
		tr.adopt(c)
	}}
	l := link{Syncer: tr.Syncer, dest: dest}
	if err := tr.reconcile(t.Context(), l, l.receiptFor(replica.Status{Replica: true}), replica.Status{Replica: true, Damaged: 1}); err != nil {
		t.Fatal(err)
	}
	if tr.epoch != 2 || tr.rescanned != 1 {
		t.Errorf("at epoch %d, consumers up to epoch %d count as outdated; want 2 and 1", tr.epoch, tr.rescanned)
	}
}
