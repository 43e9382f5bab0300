package load

import (
	"context"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

// eachState replays a ledger in batches, and calls do with a client for the store that has the batch. It returns the
// endpoints of the runs that it skipped, which happens only if cfg.Redirected is set.
func eachState(ctx context.Context, cfg Config, book *ledger.File, do func(*client, *ledger.State) error) (skipped []string, _ error) {
	heads, err := book.Heads()
	cfg.MaxRequests, cfg.Workload, cfg.Mixes = math.MaxInt64, Defaults().Workload, nil // the ledger's size limits the requests
	for i := 0; i < len(heads) && err == nil; i++ {
		h := heads[i]
		cfg.Bucket, cfg.Prefix, cfg.Encryption = h.Bucket, h.Prefix, store.Encryption(h.Encryption)
		own := cfg
		own.Endpoints, own.Dialect, own.Region, own.VirtualHost, own.Payload = h.Endpoints, h.Dialect, h.Region, h.VirtualHost, Defaults().Payload
		err = book.Replay(h, maxRegisters, func(s *ledger.State) error {
			here, err := cfg.stores(ctx, s)
			switch name := strings.Join(h.Endpoints, ","); {
			case err != nil:
				return err
			case here:
				return cfg.withClient(book, s, do)
			case !cfg.Redirected:
				return own.withClient(book, s, do)
			case !slices.Contains(skipped, name):
				skipped = append(skipped, name)
			}
			return nil
		})
	}
	return skipped, err
}

func (c Config) withClient(book ledger.Recorder, s *ledger.State, do func(*client, *ledger.State) error) error {
	l, err := New(c, book)
	if err != nil {
		return err
	}
	defer l.hangUp()
	l.model = &s.Model
	return do(l.newClient(-1, report.NewMeter()), s)
}

// stores reports whether the endpoints of c belong to the store that a run wrote to. If it used none of them, the store
// must have some of its data, which proves it, because the prefix is random.
func (c Config) stores(ctx context.Context, s *ledger.State) (found bool, err error) {
	if c.Dialect != s.Head.Dialect {
		return false, nil
	}
	if slices.ContainsFunc(c.Endpoints, func(e string) bool { return slices.Contains(s.Head.Endpoints, e) }) {
		return true, nil
	}
	var open *ledger.UploadName
	for name, u := range s.Uploads {
		if !s.Model.Allowed(&u.Open).Absent {
			open = &name
		}
	}
	expected := open != nil
	for _, r := range s.Objects {
		expected = expected || !s.Model.Allowed(r).Absent
	}
	if !expected {
		return true, nil
	}
	send := func(ctx context.Context, to store.Store) (int64, error) {
		page, err := to.List(ctx, c.Bucket, c.Prefix, "", 1)
		if found = len(page.Keys) > 0; err == nil && !found && open != nil {
			_, err = to.ListParts(ctx, c.Bucket, open.Key, open.ID, -1, 1)
			found = err == nil
		}
		if isStatus(err, http.StatusNotFound) || denied(err) {
			return 0, nil
		}
		return 0, err
	}
	err = c.withClient(nil, s, func(c *client, _ *ledger.State) error { return c.do(ctx, &operation{name: "list", send: send}) })
	return found, err
}
