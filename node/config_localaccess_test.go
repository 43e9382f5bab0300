package node

import (
	"strings"
	"testing"
)

func TestLocalAdminAccessIsRestrictedUnlessItIsOpened(t *testing.T) {
	for _, tc := range []struct {
		cfg     Config
		verdict string
	}{
		{Config{}, "PASS"},
		{Config{AdminLocalAccess: LocalAccessRestricted}, "PASS"},
		{Config{AdminLocalAccess: LocalAccessOpen}, "WARN"},
		{Config{AdminToken: "sesame"}, "PASS"},
	} {
		if check := tc.cfg.WithDefaults().examineAdminAccess(); check.Verdict() != tc.verdict {
			t.Errorf("%q: %+v, want %s", tc.cfg.AdminLocalAccess, check, tc.verdict)
		}
	}
}

func TestLocalAdminAccessThatCannotApplyIsRefused(t *testing.T) {
	for _, cfg := range []Config{
		{AdminLocalAccess: "root"}, {AdminLocalAccess: "auto"}, {AdminLocalAccess: LocalAccessOpen, AdminToken: "sixteen bytes or more"},
	} {
		cfg.DataDir = t.TempDir()
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), "admin_local_access") {
			t.Errorf("%s: %v", cfg.AdminLocalAccess, err)
		}
	}
}
