package catalog

import (
	"cmp"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/testrand"
)

// Callers with stale reads and mixed revisions write a bucket, a key and a policy, which are also
// deleted at random. Earlier commands arrive again, and must get their first result.
func TestProvisioningFollowsTheModel(t *testing.T) {
	if testing.Short() {
		t.Skip("shares no memory")
	}
	random, ctx := testrand.New(t), t.Context()
	c, r := newCatalog(t, Version7)
	created := time.Unix(1700000000, 0).UTC()
	ids := []ProvisionID{{ProvisionBucket, "photos"}, {ProvisionKey, "K1"}, {ProvisionPolicy, "p"}}
	model := map[ProvisionID]Provisioned{ids[0]: {}, ids[1]: {}, ids[2]: {}}
	earlier := map[ProvisionID][]Provisioned{}
	var results []error
	for step := range 600 {
		id, document := ids[random.IntN(len(ids))], []byte{byte(1 + random.IntN(2))}
		now, owner := model[id], []string{RootUser, RootUser, RootUser, "usr-absent"}[random.IntN(4)]
		earlier[id] = append(earlier[id], now)
		was := earlier[id][max(0, len(earlier[id])-1-random.IntN(3)/2)]

		var it ProvisionItem
		var remove func() error
		refusal := cmp.Or(when(owner != RootUser && now.Item != nil, ErrInvalid), when(owner != RootUser, ErrUserNotFound))
		absent := ErrPolicyNotFound
		switch id.Kind {
		case ProvisionBucket:
			it = &BucketSettings{Bucket: Bucket{Name: id.Name, Owner: owner, Created: created}, Policy: document, CORS: [][]byte{nil, document}[random.IntN(2)]}
			remove, absent = func() error { return c.DeleteBucket(ctx, id.Name) }, ErrBucketNotFound
		case ProvisionKey:
			it = &AccessKey{ID: id.Name, User: owner, Created: created, Sealed: document}
			remove, absent = func() error { return c.DeleteKey(ctx, id.Name) }, ErrKeyNotFound
		default:
			it, refusal = &NamedPolicy{Name: id.Name, Document: document, Created: created}, nil
			remove = func() error { return c.DeletePolicy(ctx, id.Name) }
		}

		var got, want error
		if revision := uint64(1 + random.IntN(1+step/50)); random.IntN(5) == 0 {
			got, want = remove(), when(now.Item == nil, absent)
			model[id] = Provisioned{Revision: now.Revision}
		} else {
			got, want = c.Provision(ctx, was, revision, it), cmp.Or(when(!reflect.DeepEqual(was, now), ErrAccessChanged), refusal)
			if want == nil {
				model[id] = Provisioned{max(now.Revision, revision), it}
			}
		}
		if !errors.Is(got, want) {
			t.Fatalf("step %d: %+v = %v, want %v", step, r.proposed[step], got, want)
		}
		results = append(results, want)
		again := random.IntN(len(results))
		r.b.want(r.proposed[again], results[again])
		if state, err := c.Provisioned(ctx, ids...); err != nil || !reflect.DeepEqual(state, model) {
			t.Fatalf("step %d: got %+v, %v; want %+v", step, state, err, model)
		}
	}
	if report, err := verify(backupOf(t, r.b)); err != nil || len(report.Problems) > 0 || r.b.rows(rowProvision) != len(ids) {
		t.Errorf("backup with %d records: %q, %v", r.b.rows(rowProvision), report.Problems, err)
	}
}

func TestProvisioningNeedsVersion7(t *testing.T) {
	c, r := newCatalog(t, Version6)
	if err := c.Provision(t.Context(), Provisioned{}, 1, &User{ID: "usr-1"}); !errors.Is(err, ErrNotYet) || r.b.rows(rowProvision) != 0 {
		t.Errorf("got %v", err)
	}
}

func TestRowCheckRefusesMalformedRecords(t *testing.T) {
	for key, value := range map[string]string{"V": "\x01", "Vk": "\x01", "V?name": "\x01", "VkK1": "\x00", "VkK2": ""} {
		if err := newRowCheck(nil).row([]byte(key), []byte(value)); err == nil {
			t.Errorf("row %q with the value %q was accepted", key, value)
		}
	}
}
