package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestQuotas(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := withRootKey(t)
	m.follow("guides/quotas.md#limit-a-bucket")
	m.wantStatus(404, "GET /scratch/big.bin", signedAsRoot)
	m.follow("guides/quotas.md#limit-a-user")
	out := m.follow("guides/quotas.md#watch-usage")
	for _, want := range []string{"alice(", "500.0 GiB", "1.0 MiB, 1000 objects (0% used)"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing:\n%s", want, out)
		}
	}
	m.follow("guides/quotas.md#change-or-remove-a-quota")
	m.wantStatus(200, "PUT /scratch/big.bin", signedAsRoot+" --data-binary @big.bin")
	if out := m.run("partctl quota list"); strings.Contains(out, "alice") || !strings.Contains(out, "2.0 MiB") {
		t.Errorf("want only the bucket's quota, with the upload:\n%s", out)
	}
}
