package clusterconfig

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestValuesInUseThatAreOutOfRange(t *testing.T) {
	members := membersWith("feed_bucket_limit", "- 1GiB/file -")
	members[0].OutOfRange = map[string]admin.OutOfRange{"drain_timeout": {Value: "1ms", Source: "file", Problem: "too short"}}
	members[1].OutOfRange = map[string]admin.OutOfRange{"drain_timeout": {Value: "1ms", Source: "flag", Problem: "too short"}}
	all := outOfRange(members, map[string]string{"feed_bucket_limit": "512", "scrub_period": "1m", "gc_interval": "1s"})
	if len(all) != 2 {
		t.Fatalf("got %+v", all)
	}
	for i, wants := range [][]string{
		{"512 bytes is out of range", "n1", "n3", "partctl config unset feed_bucket_limit"},
		{"too short", "partd config unset drain_timeout", "on n2, remove the flag --drain-timeout"},
	} {
		for _, want := range wants {
			if got := fmt.Sprint(all[i]); len(all[i].Nodes) != 2 || !strings.Contains(got, want) {
				t.Errorf("want two nodes and %q in %s", want, got)
			}
		}
	}
}
