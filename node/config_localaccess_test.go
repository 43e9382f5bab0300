package node

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

func TestLocalAdminAccessFollowsTheClusterUnlessItIsSet(t *testing.T) {
	earlier, recent := layout.NewClusterID(), layout.NewRestrictedClusterID()
	for _, tc := range []struct {
		name    string
		cfg     Config
		cluster layout.ClusterID
		verdict string
	}{
		{"no cluster yet", Config{}, layout.ClusterID{}, "PASS"},
		{"a new cluster", Config{}, recent, "PASS"},
		{"a new cluster, restored", Config{}, recent.NewSuccessor(), "PASS"},
		{"a new cluster, opened", Config{AdminLocalAccess: LocalAccessOpen}, recent, "WARN"},
		{"an earlier cluster", Config{}, earlier, "WARN"},
		{"an earlier cluster, restored", Config{}, earlier.NewSuccessor(), "WARN"},
		{"an earlier cluster, restricted", Config{AdminLocalAccess: LocalAccessRestricted}, earlier, "PASS"},
		{"an earlier cluster with a token", Config{AdminToken: "sesame"}, earlier, "PASS"},
	} {
		if check := tc.cfg.WithDefaults().examineAdminAccess(tc.cluster); check.Verdict() != tc.verdict {
			t.Errorf("%s: %+v, want %s", tc.name, check, tc.verdict)
		}
	}
}

func TestLocalAdminAccessThatCannotApplyIsRefused(t *testing.T) {
	for _, cfg := range []Config{{AdminLocalAccess: "root"}, {AdminLocalAccess: LocalAccessOpen, AdminToken: "sixteen bytes or more"}} {
		cfg.DataDir = t.TempDir()
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), "admin_local_access") {
			t.Errorf("%s: %v", cfg.AdminLocalAccess, err)
		}
	}
}
