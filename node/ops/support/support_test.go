package support

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestALogKeepsItsEnd(t *testing.T) {
	var kept Log
	log := slog.New(kept.Handler())
	for i := range 3000 {
		log.Info("short", "i", i)
	}
	if r := kept.Records(); len(r) != logRecords || !strings.Contains(string(r[0]), `"i":1000}`) {
		t.Errorf("%d records from %s on", len(r), r[0])
	}
	for range 5 {
		log.Info(strings.Repeat("x", logBytes/3))
	}
	if r := kept.Records(); len(r) != 2 {
		t.Errorf("%d long records, want 2", len(r))
	}
}

func FuzzNamesAreDisguised(f *testing.F) {
	for _, name := range []string{"", `a "b" c`, `\`, `","node":"`, "line\nbreak", "\xff", "größe"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, middle string) {
		name := "PRIVATE" + middle + "PRIVATE"
		failure := fmt.Sprintf("object %q is short", name)
		record, _ := json.Marshal(map[string]any{"node": "node1", "term": 7, "key": name, "err": failure, "cut": []string{failure[:16]}})
		hidden := newDisguise().JSON(record)
		var got struct{ Node, Key, Err string }
		if err := json.Unmarshal(hidden, &got); err != nil || strings.Contains(string(hidden), "PRIVATE") || got.Node != "node1" {
			t.Fatalf("%s: %v", hidden, err)
		}
		if name == strings.ToValidUTF8(name, "") && got.Err != "object "+got.Key+" is short" {
			t.Errorf("one name has two hashes: %s", hidden)
		}
	})
}

func TestIdentitiesAreDisguised(t *testing.T) {
	record := `{"access_key_id":"PRIVATE-app","provider":"PRIVATE-idp","session":"PRIVATE-job","subject":"PRIVATE@example.com"}`
	if hidden := newDisguise().JSON([]byte(record)); strings.Contains(string(hidden), "PRIVATE") {
		t.Errorf("a name is left in %s", hidden)
	}
}

func TestUsageMetricsAreDisguised(t *testing.T) {
	const others = "} 5\npartstore_usage_bytes{of=\"current\"} 7\n"
	metrics, d := `partstore_quota_used_bytes{kind="bucket",name="PRIVATE\"x"`+others, newDisguise()
	if got, want := d.metrics(metrics), `partstore_quota_used_bytes{kind="bucket",name="`+d.hash(`PRIVATE"x`)+`"`+others; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := d.metrics(`partstore_bucket_usage_bytes{bucket="private",of="current"} 7`); strings.Contains(got, "private") {
		t.Errorf("the bucket is named: %q", got)
	}
	if got := d.metrics(`partstore_feed_lag_seconds{bucket="private",kind="replication",target="t"} 7`); strings.Contains(got, "private") {
		t.Errorf("the bucket of a feed is named: %q", got)
	}
	if got := (*disguise)(nil).metrics(metrics); got != metrics {
		t.Errorf("with names: %q", got)
	}
}

func TestMountsHaveNoPassword(t *testing.T) {
	got := mounts("36 35 0:52 / /mnt/b rw,noatime shared:1 - cifs //me:SECRET@host/b rw,password=SECRET\n")
	if want := "0:52 /mnt/b rw,noatime cifs\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestArgumentsOfCommandsAreDisguised(t *testing.T) {
	document, _ := json.MarshalIndent([]any{
		"run: partctl kms grant a/PRIVATE --public", []string{"partctl", "kms", "grant", "a/PRIVATE"},
		"run: partctl lifecycle set PRIVATE --noncurrent-days DAYS", []string{"partctl", "lifecycle", "set", "PRIVATE"},
		"partctl migrate status --bucket PRIVATE.b", []string{"partctl", "--bucket", "PRIVATE.b"},
	}, "", "  ")
	if hidden := newDisguise().JSON(document); strings.Contains(string(hidden), "PRIVATE") || !json.Valid(hidden) {
		t.Errorf("a name is left in %s", hidden)
	}
}
