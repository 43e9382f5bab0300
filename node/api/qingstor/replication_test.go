package qingstor

import (
	"context"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

// everyS3Target grants an s3 target of any name.
type everyS3Target struct{}

func (everyS3Target) Granted(_ context.Context, name, _ string) (metadata.Target, error) {
	return metadata.Target{Name: name, Type: metadata.TargetS3, Bucket: "copies"}, nil
}

func TestOldReplicationIsInactiveUntilPutAgain(t *testing.T) {
	const old = `{"rules":[{"id":"1","status":"ENABLED","filters":{"prefix":""},"destination":{"bucket":"copy-bucket"}}]}`
	s := newServer(t)
	s.check(s.ChangeSetting(t.Context(), testBucket, metadata.SettingReplication, []byte(old)))
	for want := range 2 {
		shown := strings.TrimSpace(s.must(t, request{method: "GET", target: "/mybucket?replication"}, 200).body)
		consumers, err := s.BucketConsumers(testBucket)
		if shown != old || len(consumers) != want || err != nil {
			t.Errorf("after %d puts, the setting is %s and has %d consumers: %v", want, shown, len(consumers), err)
		}
		s.must(t, request{method: "PUT", target: "/mybucket?replication", body: shown}, 200)
	}
}

func TestBadReplicationRules(t *testing.T) {
	s := newServer(t)
	const to = `"destination":{"bucket":"copy-bucket"}`
	for _, rules := range []string{`{"id":"1"}`, `{"status":"on",` + to + `}`, `{"sync_marker":"yes",` + to + `}`, `{"filters":{"prefix":"a"},` + to + `},{` + to + `}`} {
		s.refuses(t, request{method: "PUT", target: "/mybucket?replication", body: `{"rules":[` + rules + `]}`}, 400, "invalid_request")
	}
}
