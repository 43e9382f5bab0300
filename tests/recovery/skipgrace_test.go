package recovery

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// "Full drives": deleted data makes room at once, except during a hold, which clients and operators are told about.
func TestDeletedDataIsFreedForUploads(t *testing.T) {
	testtier.Slow(t)
	isolated(t, func() {
		c := startCluster(t, oneDrive, "PARTSTORE_GC_GRACE=1h")
		m, large := c.node(1), object{Size: 2 << 20}
		c.store(slices.Repeat([]object{large}, 46)...)
		refusal := func() string {
			for {
				if err := m.put(large); hasStatus(err, http.StatusInsufficientStorage) {
					return err.Error()
				} else if err != nil {
					t.Fatal(err)
				}
			}
		}
		refusal()
		m.must("partctl gc pause --for 1h")
		for i := range 30 {
			c.delete(i)
		}
		for _, text := range []string{refusal(), m.must("partctl gc status")} {
			if !strings.Contains(text, "is on hold") || strings.Contains(text, "Delete objects") {
				t.Errorf("after the deletes: %s", text)
			}
		}
		if out, status := m.run("partctl", "gc", "run", "--override", "skip-grace"); status != 1 || !strings.Contains(out, "gc resume") {
			t.Errorf("during a hold, the status is %d: %s", status, out)
		}
		m.must("partctl gc resume")
		c.store(slices.Repeat([]object{large}, 10)...)
		if out := m.must("partctl gc run"); !strings.Contains(out, "from 0 parts") {
			t.Errorf("the refused override has ended the grace period: %s", out)
		}
		if out := m.must("partctl gc status"); !strings.Contains(out, "MiB of deleted data will be freed within") {
			t.Errorf("more was freed than the uploads needed: %s", out)
		}
		if out := m.must("partctl gc run --override skip-grace"); strings.Contains(out, "from 0 parts") {
			t.Errorf("the override: %s", out)
		}
		_, err := m.read()
		c.must(err)
	})
}
