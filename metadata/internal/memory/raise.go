package memory

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Raise raises the cluster version, as the end of an upgrade does.
func (r *Registry) Raise(ctx context.Context, v txn.Version) error {
	_, err := replica{r}.Propose(ctx, &catalog.RaiseVersion{To: v})
	return err
}
