package catalog

import (
	"errors"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Deleting a bucket also deletes its settings and domains, so that the next bucket with that name does not inherit
// them.
func TestSettingsEndWithTheirBucket(t *testing.T) {
	b := newStockedBench(t)
	b.must(&feeds.ChangeSetting{Request: testRequest(10), Bucket: "b", Setting: objects.SettingPolicy, Document: []byte("x")})
	b.must(&objects.BindDomain{Request: testRequest(11), Domain: objects.Domain{Name: "a.example", Bucket: "b"}})
	b.must(&deleteBucket{Request: testRequest(12), Name: "b"})
	for _, key := range [][]byte{objects.SettingKey("b", objects.SettingPolicy), objects.DomainKey("a.example")} {
		if found, err := txn.GetRow(b.DB, key, nil); found || err != nil {
			t.Errorf("row %q outlives its bucket (%v)", key, err)
		}
	}
}

func TestDomainsOfOneBucketAreBounded(t *testing.T) {
	b := newStockedBench(t)
	bind := func(n int) txn.Result {
		name := string([]byte{'a' + byte(n/26), 'a' + byte(n%26)})
		return b.apply(&objects.BindDomain{Request: testRequest(uint64(1000 + n)), Domain: objects.Domain{Name: name, Bucket: "b"}})[0]
	}
	for n := range objects.MaxDomains {
		if err := bind(n).Err(); err != nil {
			t.Fatal(err)
		}
	}
	if err := bind(objects.MaxDomains).Err(); !errors.Is(err, txn.ErrTooManyDomains) {
		t.Errorf("one domain too many = %v", err)
	}
}

// The stored size of an encrypted part must exceed the size of its data by exactly the overhead of encryption.
func TestSealedParts(t *testing.T) {
	b := newStockedBench(t)
	for n, tc := range []struct {
		payload, stored int64
		want            error
	}{
		{100, 100, nil}, {100, 116, nil}, {5 << 20, 5<<20 + 80*16, nil},
		{100, 115, txn.ErrInvalid}, {100, 132, txn.ErrInvalid}, {116, 100, txn.ErrInvalid}, {5 << 20, 5<<20 + 79*16, txn.ErrInvalid},
	} {
		p := testPart(0, tc.stored, b.attempt(uint64(n+1)))
		p.Size, p.Salt = tc.payload, objects.Salt{byte(n), 31: 1}
		if tc.payload == tc.stored {
			p.Salt = objects.Salt{}
		}
		id := testUpload(uint64(500 + n))
		got := b.apply(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "k", ID: id, Part: p}})[0].Err()
		if !errors.Is(got, tc.want) {
			t.Errorf("payload of %d stored as %d: %v, want %v", tc.payload, tc.stored, got, tc.want)
		}
		if tc.want != nil {
			continue
		}
		var kept objects.Part
		if found, err := txn.GetRow(b.DB, objects.PartKey(id, 0), kept.Code); !found || err != nil || kept.Salt != p.Salt || kept.Size != p.Size || kept.Sealed() != (p.Salt != objects.Salt{}) {
			t.Errorf("kept as %+v, %v", kept, err)
		}
	}
}

func TestUsersKeysAndItemsAreLimitedFromVersion12On(t *testing.T) {
	b, requests := newStockedBench(t), uint64(1000)
	apply := func(command func(id layout.RequestID) txn.Command) error {
		requests++
		return b.apply(command(testRequest(requests)))[0].Err()
	}
	create := func(name string) (errs []error) {
		for _, command := range []func(layout.RequestID) txn.Command{
			func(id layout.RequestID) txn.Command {
				return &access.CreateUser{Request: id, User: access.User{ID: name}}
			},
			func(id layout.RequestID) txn.Command {
				return &access.CreateKey{Request: id, Key: access.AccessKey{ID: name, User: "a"}}
			},
			func(id layout.RequestID) txn.Command {
				return &access.CreateItem{Request: id, Item: &access.UserGroup{Name: name}}
			},
		} {
			errs = append(errs, apply(command))
		}
		return errs
	}
	want := func(name string, want ...error) {
		t.Helper()
		if got := create(name); !slices.EqualFunc(got, want, errors.Is) {
			t.Errorf("create %q: %v, want %v", name, got, want)
		}
	}
	b.MaxRows = 2
	b.must(&RaiseVersion{To: txn.Version11})
	for _, name := range []string{"a", "b", "c"} {
		want(name, nil, nil, nil)
	}
	b.must(&RaiseVersion{To: txn.Version12})
	full := txn.ErrTooManyItems
	want("d", full, full, full)
	b.MaxRows = 4
	want("d", nil, nil, nil)
	want("e", full, full, full)
	b.must(&access.DeleteKey{Request: testRequest(900), ID: "b"})
	want("e", full, nil, full)
	want("a", txn.ErrUserExists, txn.ErrKeyExists, txn.ErrUserGroupExists)

	// A row that vanishes behind the machine's back shows whether a refusal counts the rows again.
	want("f", full, full, full)
	if err := b.DB.Delete(access.AccessKeyKey("a"), pebble.NoSync); err != nil {
		t.Fatal(err)
	}
	want("f", full, full, full)
}
