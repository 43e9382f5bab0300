package catalog

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// A counter that overflows cannot be encoded, which would stop every node.
func TestIndexRefusesSizesThatCouldOverflow(t *testing.T) {
	t.Parallel()
	w := newMigrating(t, objects.MigrationRequest{})
	var page []objects.SourceVersion
	for i := range transfer.MaxIndexedBytes/txn.MaxObjectSize + 1 {
		page = append(page, listedAtSource(fmt.Sprintf("%05d", i), "", txn.MaxObjectSize, 1))
	}
	if _, err := w.IndexStubs(t.Context(), w.job, page, objects.ListPosition{}, true); !errors.Is(err, txn.ErrInvalid) || !strings.Contains(err.Error(), "100 PiB") {
		t.Fatalf("IndexStubs = %v, want ErrInvalid with the limit", err)
	}
	last := len(page) - 1
	w.index(false, page[:last]...)
	if err := w.db.Do(t.Context(), &transfer.IndexStubs{Job: transfer.RefOfMigration(&w.job), Step: w.job.Step, Versions: page[last:]}); !errors.Is(err, txn.ErrInvalid) {
		t.Errorf("the step above the limit = %v, want ErrInvalid", err)
	}
}
