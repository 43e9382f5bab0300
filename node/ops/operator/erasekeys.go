package operator

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// eraseKeysTimeout allows for a scan and a backup of a large registry.
const eraseKeysTimeout = time.Hour

// EraseOldKeysEndpoint serves admin.EraseOldKeys.
func (o *Operator) EraseOldKeysEndpoint() admin.Binding {
	return admin.EraseOldKeys.Handle(o.eraseOldKeys)
}

func (o *Operator) eraseOldKeys(ctx context.Context, _ admin.None) (admin.ErasedKeys, error) {
	erase := calls.Question[struct{}, []string]{Service: calls.EraseKeys, Local: o.open.Keys.HandleErase, Timeout: eraseKeysTimeout}
	erased, failed := erase.AskAll(ctx, o.cfg.Calls, o.open.View.Nodes(), struct{}{})
	ids := append([]string{}, slices.Concat(erased...)...)
	slices.Sort(ids)
	return admin.ErasedKeys{IDs: slices.Compact(ids), Failed: failed}, nil
}
