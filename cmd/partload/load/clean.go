package load

import (
	"context"

	"github.com/partstore/partstore/cmd/partload/load/ledger"
)

// Clean aborts the uploads and deletes the objects in a ledger, and returns their number. It records these changes, so
// the ledger remains valid.
func Clean(ctx context.Context, cfg Config, book *ledger.File, progress Progress) (removed int, err error) {
	err = eachState(cfg, book, func(c *client, s *ledger.State) error {
		var left []ledger.UploadName // an entry without an ID is an object
		for name, u := range s.Uploads {
			if len(s.Model.Allowed(&u.Open).Objects) > 0 {
				left = append(left, name)
			}
		}
		for key, r := range s.Objects {
			if len(s.Model.Allowed(r).Objects) > 0 {
				left = append(left, ledger.UploadName{Key: key})
			}
		}
		if err := book.Start(s.Head); err != nil {
			return err
		}
		removed += len(left)
		return c.inParallel(ctx, len(left), func(ctx context.Context, c *client, i int) error {
			progress(i, len(left))
			if left[i].ID == "" {
				return c.deleteObject(ctx, left[i].Key, nil)
			}
			return c.abort(ctx, &upload{key: left[i].Key, id: left[i].ID, doubtful: true})
		})
	})
	return removed, err
}
