package apitest

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/object"
)

func TestEditLifecycleKeepsQingStorRulesAndTheirStart(t *testing.T) {
	then, now := time.Unix(1700000000, 0), time.Unix(1800000000, 0)
	want := []object.LifecycleRule{
		{ID: "expire", Prefix: "a/", ExpireDays: 3, Given: then}, {ID: "off", Off: true, AbortDays: 1, Given: then}, {ID: "move", MoveDays: 30, MoveTo: "STANDARD_IA", Given: then},
	}
	added := object.LifecycleRule{ID: "new", Prefix: "b/", Smaller: 5, ExpireDays: 7, Given: now}
	document, err := s3.EditLifecycle([]byte(`{"rule": []}`), want, nil, []object.LifecycleRule{added}, now)
	if err == nil { // setting an equal rule again must not restart its day of waiting
		document, err = s3.EditLifecycle(document, nil, []string{"new"}, []object.LifecycleRule{added}, now.Add(time.Hour))
	}
	if err != nil {
		t.Fatal(err)
	}
	want = append(want, added)
	for i := range want {
		want[i].Midnights = true
	}
	if got, err := (s3.Settings{}).Lifecycle(document); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, want)
	}
}
