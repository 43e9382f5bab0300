package provision

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/ops/kmsgrants"
)

// Registry is the part of the registry that provisioning uses.
type Registry interface {
	kmsgrants.Registry
	Require(v metadata.Version) error
	Providers(ctx context.Context) ([]metadata.Provider, error)
	Provisioned(ctx context.Context, ids ...metadata.ProvisionID) (map[metadata.ProvisionID]metadata.Provisioned, error)
	Provision(ctx context.Context, was metadata.Provisioned, revision uint64, item metadata.ProvisionItem) error

	// CheckBucketName returns admin.ErrRefused if a new bucket cannot have its name.
	CheckBucketName(context.Context, metadata.Bucket) error
}

// Service applies plans. Without a Record, it is safe for concurrent use. Several nodes can apply plans at once.
type Service struct {
	Registry Registry
	Now      func() time.Time
	KMS      KMS     // needed only to create KMS keys
	Record   *Record // optional; of the plan that Converge gets
}

// Preview returns what Apply would do.
func (s Service) Preview(ctx context.Context, p *Plan) (admin.Provisioned, error) {
	r, err := s.run(ctx, p, preview)
	return r.result, err
}

// Apply writes every item that differs, whatever its revision. It writes nothing if Preview finds
// a conflict. After an error, some items may be written; it is safe to apply the plan again.
func (s Service) Apply(ctx context.Context, p *Plan) (admin.Provisioned, error) {
	if result, err := s.Preview(ctx, p); err != nil || len(result.Names(admin.ProvisionConflict)) > 0 {
		return result, err
	}
	r, err := s.run(ctx, p, always)
	return r.result, err
}

// Converge writes each item that was never provisioned, that has a lower revision than the plan, or that has the same
// revision and is edited according to s.Record. It returns the items that it created or changed, and a line for each
// item that still differs from the plan.
// Names are in double quotes, so that a support bundle hides them.
func (s Service) Converge(ctx context.Context, p *Plan) (written []admin.ProvisionedItem, problems []string, err error) {
	r, err := s.run(ctx, p, byRevision)
	for _, it := range r.result.Items {
		switch it.Result {
		case admin.ProvisionCreated, admin.ProvisionChanged:
			written = append(written, it)
		case admin.ProvisionConflict, skipped:
			problems = append(problems, fmt.Sprintf("%s %q: %s", it.Kind, it.Name, it.Note))
		}
	}
	if err == nil && r.keyFailed {
		err = ErrKeyService
	}
	return written, append(problems, r.hazards...), err
}

// mode says which items a run writes.
type mode int

const (
	preview mode = iota
	always
	byRevision
)

// skipped is the result of an item that differs, but whose revision was applied before.
const skipped = "skipped"

// run is one pass over a plan.
type run struct {
	Service
	turn      sync.Mutex // held by the item that runs, except during its commit
	review    review
	mode      mode
	state     map[metadata.ProvisionID]metadata.Provisioned // includes what a preview would write
	conflicts map[metadata.ProvisionID]bool
	result    admin.Provisioned

	// These are used only by Converge.
	hazards     []string  // see edit.hazard
	keyFailed   bool      // see ErrKeyService
	keyDeadline time.Time // see keyServiceTime
}

func (s Service) run(ctx context.Context, p *Plan, m mode) (*run, error) {
	r := &run{Service: s, mode: m, conflicts: map[metadata.ProvisionID]bool{}}
	r.review = review{registry: s.Registry, warnings: &r.result.Warnings}
	r.result = admin.Provisioned{Revision: p.Revision, Applied: m != preview, Items: []admin.ProvisionedItem{}}
	if err := r.load(ctx, p); err != nil {
		return r, err
	}
	for rest := p.items; len(rest) > 0; {
		n := countIndependent(rest)
		if err := r.together(ctx, rest[:n]); err != nil {
			return r, err
		}
		rest = rest[n:]
	}
	if m == byRevision { // Converge returns no warnings
		return r, nil
	}
	return r, r.review.missingGrants(p.items, r.state, r.KMS, r.Now())
}

// writesAtOnce is how many items may share a commit.
const writesAtOnce = 64

// countIndependent returns how many of the first items can be written together.
func countIndependent(items []item) (n int) {
	if items[0].id.Kind == metadata.ProvisionProvider { // each is compared with all others
		return 1
	}
	earlier := map[metadata.ProvisionID]bool{}
	for _, it := range items[:min(len(items), writesAtOnce)] {
		if it.id.Kind != items[0].id.Kind || slices.ContainsFunc(it.ids(), func(id metadata.ProvisionID) bool { return earlier[id] }) {
			break
		}
		earlier[it.id] = true
	}
	return len(earlier)
}

// together decides independent items in order, and overlaps their commits. After an error it starts no more.
func (r *run) together(ctx context.Context, items []item) (failure error) {
	outcomes := make([]*admin.ProvisionedItem, len(items))
	var running sync.WaitGroup
	for i, it := range items {
		if r.turn.Lock(); failure != nil {
			r.turn.Unlock()
			break
		}
		running.Go(func() {
			defer r.turn.Unlock()
			if outcome, err := r.item(ctx, it); err == nil {
				outcomes[i] = &outcome
			} else if failure == nil {
				failure = fmt.Errorf("%s %q: %w", it.kind, it.Name, err)
			}
		})
	}
	running.Wait()
	for i, it := range items {
		if outcomes[i] == nil {
			continue
		}
		r.conflicts[it.id] = outcomes[i].Result == admin.ProvisionConflict
		r.result.Items = append(r.result.Items, *outcomes[i])
		if r.mode == byRevision && !r.conflicts[it.id] {
			r.Record.settle(it)
		}
	}
	return failure
}

// load reads the items of the plan, those they refer to, and the providers whose issuers are taken.
func (r *run) load(ctx context.Context, p *Plan) error {
	providers, err := r.Registry.Providers(ctx)
	if err != nil {
		return err
	}
	// Only after a read is this node sure to know the current version.
	if err := r.Registry.Require(metadata.Version7); err != nil {
		return err
	}
	ids := p.ids()
	for _, provider := range providers {
		ids = append(ids, metadata.ProvisionID{Kind: metadata.ProvisionProvider, Name: provider.Name})
	}
	r.state, err = r.Registry.Provisioned(ctx, ids...)
	return err
}

// item brings one item up to date. It decides again if another node or an operator was faster.
func (r *run) item(ctx context.Context, it item) (admin.ProvisionedItem, error) {
	for {
		was := r.state[it.id]
		row, outcome := r.decide(it)
		if b, ok := row.(*metadata.BucketSettings); ok && was.Item == nil {
			if err := r.Registry.CheckBucketName(ctx, b.Bucket); errors.Is(err, admin.ErrRefused) {
				return conflict(it, err), nil
			} else if err != nil {
				return outcome, err
			}
		}
		switch {
		case row == nil:
			return outcome, nil
		case r.mode == preview:
			r.state[it.id] = metadata.Provisioned{Item: row}
			return outcome, nil
		}
		if key, ok := row.(*metadata.KMSKey); ok && was.Item == nil {
			if err := r.addVersion(ctx, key); err != nil && r.mode == byRevision {
				r.keyFailed = true
				return conflict(it, err), nil
			} else if err != nil {
				return outcome, err
			}
		}
		r.turn.Unlock()
		err := r.Registry.Provision(ctx, was, r.result.Revision, row)
		r.turn.Lock()
		switch {
		case err == nil:
			r.state[it.id] = metadata.Provisioned{Item: row}
			return outcome, nil
		case slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) }):
			return conflict(it, err), nil
		case !errors.Is(err, metadata.ErrAccessChanged):
			return outcome, err
		}
		fresh, err := r.Registry.Provisioned(ctx, it.id)
		if err != nil {
			return outcome, err
		}
		r.state[it.id] = fresh[it.id]
	}
}

// refusals are the conflicts that arise when another item changes after it was read.
var refusals = []error{
	metadata.ErrUserNotFound, metadata.ErrPolicyNotFound, metadata.ErrUserGroupNotFound, metadata.ErrProviderNotFound,
	metadata.ErrIssuerTaken, metadata.ErrRoleWithKeys, metadata.ErrBucketNotFound, metadata.ErrTooManyItems,
}

// decide returns the row to write, or nil, and the outcome that writing it has.
func (r *run) decide(it item) (metadata.ProvisionItem, admin.ProvisionedItem) {
	was, e := r.state[it.id], edit{state: r.state, id: it.id, line: it.Line, now: r.Now(), kms: r.KMS, review: r.review}
	due := was.Revision < r.result.Revision || was.Revision == r.result.Revision && r.Record.edited(it)
	outcome := admin.ProvisionedItem{Kind: it.kind, Name: it.Name}
	if was.Item == nil && !due && r.mode == byRevision {
		outcome.Result, outcome.Note = skipped, "was deleted"
		return nil, outcome
	}
	if v := it.id.Kind.Since(); r.Registry.Require(v) != nil {
		return nil, conflict(it, errors.New("it needs a finished upgrade; see partctl upgrade status"))
	}
	if it.encryptionNeeds != 0 && was.Item == nil && r.Registry.Require(it.encryptionNeeds) != nil {
		return nil, conflict(it, errors.New("its encryption needs a finished upgrade; see partctl upgrade status"))
	}
	row, err := it.merge(&e)
	if err == nil {
		err = r.checkReferences(it)
	}
	if err == nil && r.mode != byRevision {
		err = e.hazard
	} else if err == nil && e.hazard != nil {
		r.hazards = slices.Compact(append(r.hazards, fmt.Sprintf("%s %q: %v", it.kind, it.Name, e.hazard)))
	}
	switch outcome.Note = e.note; {
	case err != nil:
		return nil, conflict(it, err)
	case was.Item == nil, e.creates && (due || r.mode != byRevision):
		outcome.Result = admin.ProvisionCreated
	case len(e.fields) == 0:
		if outcome.Result = admin.ProvisionUnchanged; !due {
			return nil, outcome
		}
	case due || r.mode != byRevision:
		outcome.Result, outcome.Fields = admin.ProvisionChanged, e.fields
	default:
		outcome.Result, outcome.Note = skipped, "differs in "+strings.Join(e.fields, " and ")
		if was.Revision > r.result.Revision {
			outcome.Note += fmt.Sprintf(", and is at revision %d", was.Revision)
		}
		return nil, outcome
	}
	return row, outcome
}

var nouns = map[metadata.ProvisionKind]string{
	metadata.ProvisionBucket: "bucket", metadata.ProvisionUser: "user", metadata.ProvisionTarget: "target",
	metadata.ProvisionPolicy: "policy", metadata.ProvisionGroup: "group", metadata.ProvisionProvider: "provider",
}

// checkReferences refuses an item that refers to one with a conflict. Otherwise a key that is
// meant for a restricted user could be created for an unrestricted user of the same name.
func (r *run) checkReferences(it item) error {
	for _, id := range slices.Concat(it.needs, it.reads) {
		if r.conflicts[id] {
			return fmt.Errorf("it depends on %s %q, which has a conflict", nouns[id.Kind], id.Name)
		}
	}
	for _, id := range it.needs {
		switch {
		case r.state[id].Item != nil, id == userID(iam.RootID):
		case id.Kind == metadata.ProvisionUser:
			return fmt.Errorf("user %.100q does not exist; add it under users, or use an ID that partctl user list shows", id.Name)
		default:
			return fmt.Errorf("%s %q does not exist", nouns[id.Kind], id.Name)
		}
	}
	return nil
}

func conflict(it item, reason error) admin.ProvisionedItem {
	return admin.ProvisionedItem{Kind: it.kind, Name: it.Name, Result: admin.ProvisionConflict, Note: reason.Error()}
}
