package catalog

import (
	"reflect"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestClusterSettingsChangeOneRevisionAtATime(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version11})
	want := topology.ClusterSettings{Revision: 1, Values: map[string]string{"gc_grace": "1h"}, Unset: []string{"s3_region"}}
	first := &topology.ReplaceClusterSettings{Request: testRequest(50), Settings: want, At: time.Unix(100, 0), Reasons: []string{"first"}}
	b.must(first)
	b.must(first)
	rival := &topology.ReplaceClusterSettings{Request: testRequest(51), At: time.Unix(100, 0), Reasons: []string{"rival"}}
	rival.Settings.Revision = 1
	b.want(rival, txn.ErrPrecondition)
	if events, _, err := b.reader().Events(10); err != nil || len(events) != 1 || events[0].Reason != "first" {
		t.Errorf("the events are %+v, %v", events, err)
	}
	b.mustVerify()
	b.leaveMachines()
	if got, err := b.reader().LocalClusterSettings(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("on other machines, the settings are %+v, %v", got, err)
	}
}
