package node

import (
	"maps"
	"strings"
	"testing"
)

func TestOnlyFieldsThatAreSetOverrideTheCluster(t *testing.T) {
	cfg := Config{
		S3Region: "us-east-1", CORSOrigins: []string{"*"},
		SettingSources: map[string]string{"cors_origins": "default", "default_encryption": "flag"},
	}
	got := cfg.WithDefaults().WithDefaults().newLiveSettings().Explicit()
	if want := map[string]string{"s3_region": "us-east-1", "default_encryption": "false"}; !maps.Equal(got, want) {
		t.Errorf("the node overrides %v, want %v", got, want)
	}
}

func TestClusterValuesMustSuitTheMachine(t *testing.T) {
	cfg := Config{S3URL: "https://s3.a.test", WebsiteURL: "https://sites.test", Buckets: []string{"one", "two"}}
	live := cfg.WithDefaults().newLiveSettings()
	current := map[string]string{"website_domains": "sites.test"}
	live.SetCluster(current)
	for _, tc := range []struct{ key, refused, accepted string }{
		{"default_encryption", "true", "false"},
		{"base_domains", "a.test", "a.test,s3.a.test"},
		{"website_domains", "b.test", "b.test,sites.test"},
		{"max_buckets", "1", "2"},
	} {
		next := maps.Clone(current)
		next[tc.key] = tc.refused
		if err := live.Check(next); err == nil || !strings.Contains(err.Error(), tc.key) {
			t.Errorf("%v: %v", next, err)
		}
		next[tc.key] = tc.accepted
		if err := live.Check(next); err != nil {
			t.Errorf("%v: %v", next, err)
		}
	}
}

func TestAJoiningNodeMayExpectItsWebsiteDomainFromTheCluster(t *testing.T) {
	cfg := Config{DataDir: t.TempDir(), WebsiteURL: "https://sites.test"}.WithDefaults()
	if cfg.checkOwnValues() == nil {
		t.Error("a new cluster accepts website_url without website_domains")
	}
	cfg.Seeds = []string{"node1:7072"}
	if err := cfg.checkOwnValues(); err != nil {
		t.Error(err)
	}
}
