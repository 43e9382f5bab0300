package main

import (
	"strings"
	"testing"
)

func TestEveryQuantityHasARangeAroundItsDefault(t *testing.T) {
	for _, s := range settings {
		r := s.within
		if (s.Measure != nil) != (r.Min != "") {
			t.Errorf("%s is a quantity: %t, but has the range %+v", s.key, s.Measure != nil, r)
		}
		if err := s.judge(s.Get(&defaults)); err != nil {
			t.Errorf("the default of %s: %v", s.key, err)
		}
		var previous int64
		for limit := range strings.FieldsSeq(strings.Join([]string{r.Min, r.Low, r.High, r.Max}, " ")) {
			var c serveConfig
			if err := s.Set(&c, limit); err != nil || s.Measure(&c).Amount <= previous {
				t.Fatalf("%s: the limit %s of %+v is invalid or out of order: %v", s.key, limit, r, err)
			}
			previous = s.Measure(&c).Amount
		}
	}
}

func TestConfigSetChecksRanges(t *testing.T) {
	for command, says := range map[string]string{
		"feed_bucket_limit 512": "512 bytes is out of range; use at least 64KiB", "heal_bandwidth 1250": "1250 bytes per second",
		"out_grace 10ms --force": "use 1s to 3650d", "payload_memory 134217728": "134217728 MiB is out", "zone=a drain_timeout=1ms": "1ms",
	} {
		path := writeFile(t, "")
		status, out := change(t, path, "", strings.Fields("set "+command)...)
		if status != exitError || !strings.Contains(out, says) || content(t, path) != "" {
			t.Errorf("%s: status %d, want %q in: %s", command, status, says, out)
		}
	}
	for command, says := range map[string]string{
		"scrub_period 1m": "1 minute is extreme", "gc_interval 1s": "Saved", "feed_bucket_limit 64KiB": "Saved", "zone a": "Saved",
		"trusted_proxies 0.0.0.0/0": "0.0.0.0/0 is extreme", "trusted_proxies 10.0.0.1,::/0": "::/0 is extreme",
	} {
		path := writeFile(t, "out_grace: 10ms\n") // it blocks no other change
		if status, out := change(t, path, "", strings.Fields("set "+command)...); status != exitDone || !strings.Contains(out, says) {
			t.Errorf("%s: status %d, want %q in: %s", command, status, says, out)
		}
	}
}

func TestAValueOutOfRangeAppliesAndIsReported(t *testing.T) {
	file := writeFile(t, "feed_bucket_limit: 512\nscrub_period: 1m\n")
	c, err := configure(newServe(nil).Flags(), append(required(), "PARTSTORE_CONFIG="+file, "PARTSTORE_DRAIN_TIMEOUT=1ms"))
	if err != nil || c.node.FeedBucketLimit != 512 {
		t.Fatalf("feed_bucket_limit is %d, %v", c.node.FeedBucketLimit, err)
	}
	got := c.node.SettingsOutOfRange
	if len(got) != 2 || got["feed_bucket_limit"].Source != "file" || got["drain_timeout"].Source != "environment" {
		t.Errorf("health would report %+v", got)
	}
}

// Nodes of the last release read the same file.
func TestConfigSetWritesTheCanonicalSpelling(t *testing.T) {
	for assignment, want := range map[string]string{
		"gc_grace=30min": "30m", "scrub_period=7 days": "168h", "trust_clock=Enabled": "true", "peer_tls=disabled": "off",
		"rebalance=enabled": "on", "s3_acl_headers=enabled": "enable", "backup_dir=disabled": "off", "backup_keep=010": "10",
		"cors_origins=https://App.example/": "[https://app.example]", "heal_bandwidth=64 MiB/sec": "64MiB", "scheme=2 + 1": "2+1",
		"max_upload_age=never": "never", "zone=enabled": "enabled", "max_upload_idle=off": "never", "trust_clock=y": "true",
	} {
		path := writeFile(t, "")
		key, _, _ := strings.Cut(assignment, "=")
		if status, out := change(t, path, "", "set", assignment); status != exitDone || content(t, path) != key+": "+want+"\n" {
			t.Errorf("%s: status %d, %s\nfile: %q", assignment, status, out, content(t, path))
		}
	}
}
