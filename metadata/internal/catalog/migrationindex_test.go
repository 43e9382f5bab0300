package catalog

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// A counter that overflows cannot be encoded, which would stop every node.
func TestIndexRefusesSizesThatCouldOverflow(t *testing.T) {
	t.Parallel()
	w := newMigrating(t, MigrationRequest{})
	var page []SourceVersion
	for i := range maxIndexedBytes/MaxObjectSize + 1 {
		page = append(page, listedAtSource(fmt.Sprintf("%05d", i), "", MaxObjectSize, 1))
	}
	if _, err := w.IndexStubs(t.Context(), w.job, page, ListPosition{}, true); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "100 PiB") {
		t.Fatalf("IndexStubs = %v, want ErrInvalid with the limit", err)
	}
	last := len(page) - 1
	w.index(false, page[:last]...)
	if err := w.do(t.Context(), &indexStubs{Job: w.job.ref(), Step: w.job.step, Versions: page[last:]}); !errors.Is(err, ErrInvalid) {
		t.Errorf("the step above the limit = %v, want ErrInvalid", err)
	}
}
