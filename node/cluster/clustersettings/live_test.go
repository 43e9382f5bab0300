package clustersettings

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestOwnValuesBeatTheClusterWhichBeatsDefaults(t *testing.T) {
	own := Own{Values: Defaults(), Sources: map[string]string{"s3_region": SourceFlag}}
	own.Values.CORSOrigins = []string{"*"}
	l := New(own)
	err := l.SetCluster(map[string]string{"s3_region": "eu", "cors_origins": "none", "trust_clock": "true", "rebalance": "later"})
	if !errors.Is(err, ErrMachine) || !strings.Contains(err.Error(), "rebalance") {
		t.Errorf("skipped values: %v", err)
	}
	for _, want := range []Entry{{"s3_region", "us-east-1", "flag"}, {"cors_origins", "none", "cluster"}, {"rebalance", "on", "default"}} {
		if !slices.Contains(l.List(), want) {
			t.Errorf("%v is not in %v", want, l.List())
		}
	}
	if got := l.Explicit(); !maps.Equal(got, map[string]string{"s3_region": "us-east-1"}) {
		t.Errorf("explicit values: %v", got)
	}
	if err := l.SetCluster(nil); err != nil || !reflect.DeepEqual(*l.Get(), own.Values) {
		t.Errorf("after an unset: %+v, %v", l.Get(), err)
	}
}

func TestOnlyAChangeIsAnnounced(t *testing.T) {
	l := New(Own{Values: Defaults()})
	var seen, woken []int
	l.Follow(func(v *Values) { seen = append(seen, v.BackupKeep) })
	for _, text := range []string{"14", "3", "3", "4"} {
		changed := l.Changed()
		l.SetCluster(map[string]string{"backup_keep": text})
		select {
		case <-changed:
			woken = append(woken, l.Get().BackupKeep)
		default:
		}
	}
	if !slices.Equal(seen, []int{14, 3, 4}) || !slices.Equal(woken, []int{3, 4}) {
		t.Errorf("a follower saw %v, and a waiter %v", seen, woken)
	}
}

func TestCheckReportsOnlyNewProblems(t *testing.T) {
	l := New(Own{Values: Defaults()})
	values := map[string]string{"base_domains": "*.Example.com", "custom_domains": "cdn.example.com"}
	if err := l.Check(values); err == nil || !strings.Contains(err.Error(), "overlaps") {
		t.Errorf("overlapping domains: %v", err)
	}
	l.SetCluster(values)
	values["gc_grace"] = "1h"
	if err := l.Check(values); err != nil {
		t.Errorf("an unrelated change: %v", err)
	}
}

func TestNormalize(t *testing.T) {
	for given, want := range map[string]string{
		"gc_grace=90m": "1h30m", "max_upload_age=Never": "never", "heal_bandwidth=64MiB/s": "64MiB", "rebalance=No": "off",
		"base_domains= a.test, b_c:9000": "a.test,b_c:9000", "base_domains=": "none", "default_encryption=on": "true",
		"gc_grace=never": "", "gc_grace=0s": "", "gc_interval=1ns": "", "out_grace=9000d": "", "heal_bandwidth=200": "",
		"base_domains=https://a.test": "", "base_domains=a b": "", "qingstor_zone=a.b": "", "s3_region=": "", "max_buckets=0": "",
		"feed_bucket_limit=512": "", "heal_bandwidth=1250": "", "out_grace=10ms": "", "out_grace=1s": "1s", "feed_total_limit=64KiB": "64KiB",
		"gc_grace=30min": "30m", "default_encryption=enabled": "true", "s3_acl_headers=Enable": "enable", "backup_keep=010": "10",
		"cors_origins=https://A.test:443/,*": "https://a.test,*", "cors_origins=https://a.test/app": "",
		"cors_origins=htps://a.test": "", "cors_origins=*,htttp://a.test": "", "cors_origins=ttps://a.test": "", "cors_origins=httpd://a": "",
		"cors_origins=https://a.test:99999": "", "cors_origins=http://a:0": "", "cors_origins=http://a:65535": "http://a:65535",
		"cors_origins=capacitor://a,chrome-extension://b,tauri://c,http://d:*": "capacitor://a,chrome-extension://b,tauri://c,http://d:*",

		"max_upload_age=off": "never", "max_upload_idle=Disabled": "never", "max_upload_age=0": "", "max_upload_age=on": "",
		"gc_grace=off": "", "scrub_period=off": "", "default_encryption=y": "true", "rebalance=n": "off",
		"s3_max_put_size=1GiB": "", "queue_timeout=1h": "", "base_domains=" + strings.Repeat("a,", MaxValueLength): "",
	} {
		key, text, _ := strings.Cut(given, "=")
		s, _ := Lookup(key)
		if got, err := s.Normalize(text); got != want || want == "" && (err == nil || !strings.Contains(err.Error(), key)) {
			t.Errorf("%.50s = %q, %v; want %q", given, got, err, want)
		}
	}
}

func FuzzNormalize(f *testing.F) {
	for _, s := range All() {
		f.Add(s.Show(new(Defaults())))
	}
	f.Add("None,")
	f.Fuzz(func(t *testing.T, text string) {
		for _, s := range All() {
			if normal, err := s.Normalize(text); err == nil {
				if again, err := s.Normalize(normal); normal == "" || !strings.EqualFold(again, normal) {
					t.Errorf("%s: %q becomes %q, and then %q, %v", s.Key, text, normal, again, err)
				}
			}
		}
	})
}

func TestAStoredValueOutOfRangeStillApplies(t *testing.T) {
	l := New(Own{Values: Defaults()})
	if err := l.SetCluster(map[string]string{"feed_bucket_limit": "512"}); err != nil || l.Get().FeedBucketLimit != 512 {
		t.Errorf("the limit is %d, %v", l.Get().FeedBucketLimit, err)
	}
	if err := l.Check(map[string]string{"feed_bucket_limit": "512", "gc_grace": "1h"}); err != nil {
		t.Errorf("an unrelated change: %v", err)
	}
}

func TestAStoredOriginWithAMistakeStillApplies(t *testing.T) {
	l := New(Own{Values: Defaults()})
	if err := l.SetCluster(map[string]string{"cors_origins": "htps://a.test,https://b.test"}); err != nil || len(l.Get().CORSOrigins) != 2 {
		t.Errorf("the origins are %q, %v", l.Get().CORSOrigins, err)
	}
	if err := l.Check(map[string]string{"cors_origins": "htps://a.test,https://b.test", "gc_grace": "1h"}); err != nil {
		t.Errorf("an unrelated change: %v", err)
	}
}
