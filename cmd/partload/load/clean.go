package load

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// Clean aborts the uploads and deletes the objects in a ledger, and returns their number. It records these changes, so
// the ledger remains valid. It then removes their old versions, and says what it could not remove.
func Clean(ctx context.Context, cfg Config, book *ledger.File, progress Progress) (removed int, left *Leftovers, _ error) {
	left = new(Leftovers)
	var count atomic.Int64
	skipped, err := eachState(ctx, cfg, book, func(c *client, s *ledger.State) error {
		var names []ledger.UploadName // an entry without an ID is an object
		for name, u := range s.Uploads {
			if len(s.Model.Allowed(&u.Open).Objects) > 0 {
				names = append(names, name)
			}
		}
		for key, r := range s.Objects {
			if len(s.Model.Allowed(r).Objects) > 0 {
				names = append(names, ledger.UploadName{Key: key})
			}
		}
		if err := book.Start(s.Head); err != nil {
			return err
		}
		err := c.inParallel(ctx, len(names), func(ctx context.Context, c *client, i int) (err error) {
			if progress(i, len(names)); names[i].ID == "" {
				err = c.deleteObject(ctx, names[i].Key, nil)
			} else {
				err = c.abort(ctx, &upload{key: names[i].Key, id: names[i].ID, doubtful: true})
			}
			count.Add(oneIf(err == nil))
			return err
		})
		if err == nil {
			c.sweep(ctx, left, func(key string) bool { return s.Objects[key] != nil || s.Initiated[key] })
		}
		return err
	})
	return int(count.Load()), left, errors.Join(err, report.ElsewhereError(skipped))
}
