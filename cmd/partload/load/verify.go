package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

const (
	// maxRegisters limits the number of a ledger's registers that are in memory at a time.
	maxRegisters = 200_000
	// maxFailures is the number of consecutive reads that may fail on a node, after retries, before the node is skipped.
	// Retrying every key on a failed node would take days.
	maxFailures = 32
)

// Progress receives the number of finished keys and uploads in the current batch, and their total.
type Progress func(done, of int)

// Verify reads everything in a ledger through every endpoint of cfg. It changes nothing. An error means that the
// verification could not run; findings are in the result.
func Verify(ctx context.Context, cfg Config, book *ledger.File, progress Progress) (*report.Verification, error) {
	v := newVerifier(cfg, progress)
	return v.run(ctx, cfg, book, v.verify)
}

type verifier struct {
	progress Progress
	meter    *report.Meter
	failures sync.Map // by endpoint, an *atomic.Int64 of its consecutive failures

	mu     sync.Mutex
	result report.Verification
}

func newVerifier(cfg Config, progress Progress) *verifier {
	return &verifier{
		progress: progress, meter: report.NewMeter(),
		result: report.Verification{Nodes: len(cfg.Endpoints), Found: report.NothingFound()},
	}
}

// run makes one pass over the ledger, and returns the result of all passes so far.
func (v *verifier) run(ctx context.Context, cfg Config, book *ledger.File, pass func(context.Context, *client, *ledger.State) error) (*report.Verification, error) {
	var err error
	v.result.Elsewhere, err = eachState(ctx, cfg, book, func(c *client, s *ledger.State) error {
		c.meter, v.result.Nodes = v.meter, max(v.result.Nodes, len(c.stores))
		return pass(ctx, c, s)
	})
	if err != nil {
		return nil, fmt.Errorf("the verification did not finish: %w", cmp.Or(context.Cause(ctx), err))
	}
	v.result.Requests = v.meter.Report().Total()
	v.result.Bytes = v.result.Requests.Bytes
	v.result.Harm = v.result.Found.Harm()
	return &v.result, nil
}

// claim is an expectation from the ledger that every node must confirm.
type claim struct {
	writes          int64  // the number of acknowledged writes that it covers
	listed          int64  // added to the count of listed but unread parts when the claim is confirmed
	objects, absent int64  // likewise, to those of read objects and of deletes
	lost            string // the finding if no node has it
	ask             func(context.Context, *client) error
}

func (v *verifier) verify(ctx context.Context, c *client, s *ledger.State) error {
	v.result.Acknowledged += s.Acknowledged
	v.result.Superseded += s.Acknowledged // each claim subtracts the writes that it covers
	v.result.Ambiguous += s.Ambiguous
	keys, uploads := slices.Sorted(maps.Keys(s.Objects)), slices.Collect(maps.Keys(s.Uploads))
	allowed := func(key string) ledger.Allowed { return s.Model.Allowed(s.Objects[key]) }
	n := len(keys) + len(uploads)
	err := c.inParallel(ctx, n, func(ctx context.Context, c *client, i int) error {
		v.progress(i, n)
		if i < len(keys) {
			return v.confirm(ctx, c, objectClaim(keys[i], allowed(keys[i])))
		}
		return v.confirm(ctx, c, uploadClaim(s, uploads[i-len(keys)]))
	})
	if err != nil || s.Acknowledged == 0 || v.result.Err() != nil {
		return err // a listing would only repeat the same findings
	}
	return v.confirm(ctx, c, claim{lost: report.False404, ask: func(ctx context.Context, c *client) error {
		return c.listKeys(ctx, listing{prefix: s.Head.Prefix, page: pageLimit, keys: keys, allowed: allowed, covers: s.Covers})
	}})
}

func objectClaim(key string, a ledger.Allowed) claim {
	return claim{
		writes: oneIf(a.Acknowledged), objects: oneIf(!a.Absent), absent: oneIf(a.Acknowledged && len(a.Objects) == 0), lost: report.LostObject,
		ask: func(ctx context.Context, c *client) error {
			return c.read(ctx, key, content.Range{}, func() ledger.Allowed { return a })
		},
	}
}

// uploadClaim returns the claim that a finished upload is gone, or that an open upload has its parts. Those parts
// cannot be read, so their sizes and ETags are compared with the data that was sent.
func uploadClaim(s *ledger.State, name ledger.UploadName) claim {
	u := s.Uploads[name]
	open := s.Model.Allowed(&u.Open)
	var parts int64
	for _, part := range u.Parts {
		parts += oneIf(s.Model.Allowed(part).Acknowledged)
	}
	right := func(part *ledger.Register, got *qsclient.Part) bool {
		a := s.Model.Allowed(part)
		if got == nil {
			return a.Absent
		}
		return slices.ContainsFunc(a.Objects, func(o content.Object) bool {
			return o[0].Size == got.Size && (u.Encrypted || o[0].MD5() == got.ETag)
		})
	}
	return claim{writes: oneIf(open.Acknowledged) + parts, listed: parts, lost: report.LostPart, ask: func(ctx context.Context, c *client) error {
		return c.do(ctx, &operation{name: "list_parts", key: name.Key, upload: name.ID, known: true, send: func(ctx context.Context, to store.Store) (int64, error) {
			switch got, err := c.listParts(ctx, to, name.Key, name.ID); {
			case open.Absent && isStatus(err, http.StatusNotFound):
				return 0, nil
			case err != nil:
				return 0, err
			case len(open.Objects) == 0:
				return 0, broken(report.FalseHit, "an upload that had ended is open again")
			default:
				return 0, checkParts(got, u.Parts, right)
			}
		}})
	}}
}

func oneIf(so bool) int64 {
	if so {
		return 1
	}
	return 0
}

// confirm checks a claim on every node, and counts it once. A 404 is reported as false if another node has the item, or
// if the same node has it on a second request. Otherwise the item is reported as lost.
func (v *verifier) confirm(ctx context.Context, c *client, cl claim) error {
	var found *breach
	var unanswered error
	confirmed := false
	for c.only = 1; c.only <= len(c.stores); c.only++ {
		err := v.ask(ctx, c, cl)
		switch b, breached := errors.AsType[*breach](err); {
		case err == nil:
			confirmed = true
		case breached && b.Kind == report.False404:
			found, confirmed = cmp.Or(found, b), confirmed || v.ask(ctx, c, cl) == nil
		case breached:
			found = b
		case errors.Is(err, errGaveUp):
			unanswered = fmt.Errorf("%s: %w", c.cfg.Endpoints[c.only-1], err)
		default:
			return err
		}
	}
	if found != nil && found.Kind == report.False404 && !confirmed {
		found.Kind = cl.lost
	}
	v.count(cl, found, unanswered)
	return nil
}

func (v *verifier) ask(ctx context.Context, c *client, cl claim) error {
	counter, _ := v.failures.LoadOrStore(c.cfg.Endpoints[c.only-1], new(atomic.Int64))
	failures := counter.(*atomic.Int64)
	if failures.Load() >= maxFailures {
		return errGaveUp
	}
	err := cl.ask(ctx, c)
	if errors.Is(err, errGaveUp) {
		failures.Add(1)
	} else {
		failures.Store(0)
	}
	return err
}

func (v *verifier) count(cl claim, found *breach, unanswered error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.result.Superseded -= cl.writes
	switch {
	case found != nil:
		v.result.Note(found.Finding)
	case unanswered != nil:
		v.result.Unreadable++
		v.result.Why = cmp.Or(v.result.Why, unanswered.Error())
	default:
		v.result.Verified += cl.writes
		v.result.Listed += cl.listed
		v.result.Objects += cl.objects
		v.result.Absent += cl.absent
	}
}
