package object

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

func TestLifecycleOfAReplicaDeletesOnlyWhatItsSourceLacks(t *testing.T) {
	for _, tc := range []struct {
		rule LifecycleRule
		// steps is for agingStore.play; retained has a character per version, oldest first: r if the source has
		// deleted it
		steps, retained string
		want            string
	}{
		{LifecycleRule{NoncurrentDays: 2}, "1 2 3", "r--", "23"},
		{LifecycleRule{NoncurrentDays: 2}, "1 2 3", "---", "123"},
		{LifecycleRule{NoncurrentDays: 9}, "1 2 3", "rrr", "123"},
		{LifecycleRule{NoncurrentDays: 2}, "1 2 3", "rrr", ""},
		{LifecycleRule{NoncurrentDays: 2, ExpireMarkers: true}, "1 x", "rr", ""},
		{LifecycleRule{NoncurrentDays: 2, ExpireMarkers: true}, "1 x", "r-", "x"},
		{LifecycleRule{ExpireDays: 2}, "1", "-", "1"},
		{LifecycleRule{ExpireDays: 2}, "1", "r", ""},
		{LifecycleRule{ExpireDays: 2, AllVersions: true}, "1 2", "-r", "1"},
	} {
		s, ctx := newAgingStore(t, metadata.Version8), t.Context()
		s.create(metadata.Bucket{Name: "b", Versioning: metadata.VersioningEnabled}, tc.rule)
		s.play(tc.steps)
		s.must(s.ReuseAsReplica(ctx, "b"))
		_, state, err := s.ReplicaState(ctx, "b")
		s.must(err)
		to := metadata.Checkpoint{Link: layout.NewRequestID(), Number: 1}
		s.must(s.ReportToReplica(ctx, metadata.ReplicaReport{Bucket: "b", Source: 7, Known: state.Checkpoint, To: to}))
		versions := s.versions("b")
		for i, v := range versions {
			if tc.retained[len(versions)-1-i] == 'r' {
				s.must(s.WriteReplica(ctx, metadata.ReplicaWrite{Op: metadata.ReplicaRetain, Source: 7, Link: to.Link, Version: v.Object, Seen: &v.Object}))
			}
		}
		if s.play("+++ scan"); s.left() != tc.want {
			t.Errorf("%+v leaves %q of %q with %s, want %q", tc.rule, s.left(), tc.steps, tc.retained, tc.want)
		}
	}
}
