package clients

import (
	"os"
	"testing"
)

// soakTier leaves a test to the soak, as testtier.Soak does in the main module, which this one cannot import.
func soakTier(t *testing.T) {
	t.Helper()
	if os.Getenv("TEST_TIER") == "slow" {
		t.Skip("tier: this is a soak test")
	}
}
