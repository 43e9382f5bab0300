package catalog

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestVersion12RemovesWebhookPathsFromStoredEvents(t *testing.T) {
	w := newTwice(t)
	added := topology.Event{Kind: topology.EventSettings, Reason: `add target type="webhook" url="https://app/TOKEN" users="b"`}
	w.b.must(&topology.RecordEvents{Request: layout.NewRequestID(), Events: []topology.Event{added}})
	w.b.must(&RaiseVersion{To: txn.Version12})
	events, _, err := topology.LastEvents(w.b.DB, 1)
	w.ok(err)
	w.equal(events[0].Reason, `add target type="webhook" url="https://app" users="b"`)
}
