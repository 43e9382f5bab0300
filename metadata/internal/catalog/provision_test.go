package catalog

import (
	"cmp"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
)

// Callers with stale reads and different revisions provision a bucket, a key and a policy, which are also deleted
// at random. Duplicates of earlier commands arrive, and must get their original result.
func TestProvisioningFollowsTheModel(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	random, ctx := testrand.New(t), t.Context()
	c, r := newCatalog(t, txn.Version7)
	created := time.Unix(1700000000, 0).UTC()
	ids := []access.ProvisionID{{Kind: access.ProvisionBucket, Name: "photos"}, {Kind: access.ProvisionKey, Name: "K1"}, {Kind: access.ProvisionPolicy, Name: "p"}}
	model := map[access.ProvisionID]Provisioned{ids[0]: {}, ids[1]: {}, ids[2]: {}}
	earlier := map[access.ProvisionID][]Provisioned{}
	var results []error
	for step := range 600 {
		id, document := ids[random.IntN(len(ids))], []byte{byte(1 + random.IntN(2))}
		now, owner := model[id], []string{access.RootUser, access.RootUser, access.RootUser, "usr-absent"}[random.IntN(4)]
		earlier[id] = append(earlier[id], now)
		was := earlier[id][max(0, len(earlier[id])-1-random.IntN(3)/2)]

		var it objects.ProvisionItem
		var remove func() error
		refusal := cmp.Or(when(owner != access.RootUser && now.Item != nil, txn.ErrInvalid), when(owner != access.RootUser, txn.ErrUserNotFound))
		absent := txn.ErrPolicyNotFound
		switch id.Kind {
		case access.ProvisionBucket:
			it = &objects.BucketSettings{Bucket: objects.Bucket{Name: id.Name, Owner: owner, Created: created}, Policy: document, CORS: [][]byte{nil, document}[random.IntN(2)]}
			remove, absent = func() error { return c.DeleteBucket(ctx, id.Name) }, txn.ErrBucketNotFound
		case access.ProvisionKey:
			it = &access.AccessKey{ID: id.Name, User: owner, Created: created, Sealed: document}
			remove, absent = func() error { return c.DeleteKey(ctx, id.Name) }, txn.ErrKeyNotFound
		default:
			it, refusal = &access.NamedPolicy{Name: id.Name, Document: document, Created: created}, nil
			remove = func() error { return c.DeletePolicy(ctx, id.Name) }
		}

		var got, want error
		if revision := uint64(1 + random.IntN(1+step/50)); random.IntN(5) == 0 {
			got, want = remove(), when(now.Item == nil, absent)
			model[id] = Provisioned{Revision: now.Revision}
		} else {
			got, want = c.Provision(ctx, was, revision, it), cmp.Or(when(!reflect.DeepEqual(was, now), txn.ErrAccessChanged), refusal)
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
	if report, err := verifyBytes(backupOf(t, r.b)); err != nil || len(report.Problems) > 0 || r.b.rows(txn.RowProvision) != len(ids) {
		t.Errorf("backup with %d records: %q, %v", r.b.rows(txn.RowProvision), report.Problems, err)
	}
}

func TestProvisioningNeedsVersion7(t *testing.T) {
	c, r := newCatalog(t, txn.Version6)
	if err := c.Provision(t.Context(), Provisioned{}, 1, &access.User{ID: "usr-1"}); !errors.Is(err, txn.ErrNotYet) || r.b.rows(txn.RowProvision) != 0 {
		t.Errorf("got %v", err)
	}
}

func TestRowCheckRefusesMalformedRecords(t *testing.T) {
	for key, value := range map[string]string{"V": "\x01", "Vk": "\x01", "V?name": "\x01", "VkK1": "\x00", "VkK2": ""} {
		if err := verify.NewRowCheck(nil).Row([]byte(key), []byte(value)); err == nil {
			t.Errorf("row %q with the value %q was accepted", key, value)
		}
	}
}

func TestProvisioningTargetsAndDocuments(t *testing.T) {
	target := &access.Target{Name: "hook", Type: access.TargetWebhook}
	rules := &objects.BucketDocument{
		Bucket: "photos", Owner: access.RootUser, Setting: objects.SettingNotification, Document: []byte("rules"),
		Subscriptions: []objects.Subscription{{Target: "hook", Rules: []byte("rule")}},
	}
	unset := Provisioned{Item: &objects.BucketDocument{Bucket: rules.Bucket, Setting: rules.Setting}}
	ctx := t.Context()
	c, r := newCatalog(t, txn.Version7)
	want := func(was Provisioned, it objects.ProvisionItem, result error, records, consumers int) {
		t.Helper()
		if err := c.Provision(ctx, was, 1, it); !errors.Is(err, result) || r.b.rows(txn.RowProvision) != records || r.b.rows(txn.RowConsumer) != consumers {
			t.Fatalf("got %v, %d records and %d consumers", err, r.b.rows(txn.RowProvision), r.b.rows(txn.RowConsumer))
		}
	}
	want(Provisioned{}, target, txn.ErrNotYet, 0, 0)
	want(unset, rules, txn.ErrNotYet, 0, 0)

	c, r = newCatalog(t, txn.Version8)
	want(Provisioned{}, target, nil, 1, 0)
	want(unset, rules, txn.ErrBucketNotFound, 1, 0)
	noErrors(t, c.CreateBucket(ctx, objects.Bucket{Name: "photos", Owner: access.RootUser}))
	foreign := *rules
	foreign.Owner = "usr-other"
	want(unset, &foreign, txn.ErrBucketNotFound, 1, 0)
	want(unset, rules, nil, 2, 1)
	want(unset, rules, txn.ErrAccessChanged, 2, 1)
	if report, err := verifyBytes(backupOf(t, r.b)); err != nil || len(report.Problems) > 0 {
		t.Errorf("backup: %q, %v", report.Problems, err)
	}
	state, err := c.Provisioned(ctx, rules.ProvisionID())
	noErrors(t, err)
	want(state[rules.ProvisionID()], &objects.BucketDocument{Bucket: rules.Bucket, Owner: rules.Owner, Setting: rules.Setting}, nil, 2, 0)
}

// A write with revision 0 must not create a provisioning record. Such a record would make nodes skip the item in a
// provisioning document with revision 1.
func TestRevisionZeroIsOnlyAConditionalWrite(t *testing.T) {
	c, r := newCatalog(t, txn.Version8)
	it := &access.NamedPolicy{Name: "p", Document: []byte{1}, Created: time.Unix(1700000000, 0).UTC()}
	noErrors(t, c.Provision(t.Context(), Provisioned{}, 0, it))
	if err := c.Provision(t.Context(), Provisioned{}, 0, it); !errors.Is(err, txn.ErrAccessChanged) {
		t.Errorf("a write after a stale read = %v", err)
	}
	if n := r.b.rows(txn.RowProvision); n != 0 {
		t.Errorf("there are %d provisioning records", n)
	}
}
