package catalog

import (
	"errors"
	"fmt"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestRepeatedReadsDoNotTouchTheRows(t *testing.T) {
	c, r := newCatalog(t, txn.Version7)
	ctx := t.Context()
	noErrors(t, c.CreateUser(ctx, access.User{ID: "usr-1"}), c.CreateKey(ctx, sampleScopedKey()), c.CreateBucket(ctx, objects.Bucket{Name: "b"}))
	read := func() (*access.Principal, objects.BucketPermissions, bool) {
		p, err := c.KeyPrincipal(ctx, "SCOPED", txn.ReadRecent)
		_, err2 := c.RootPrincipal(ctx, "ROOT", txn.ReadRecent)
		_, err3 := c.UserPrincipal(ctx, "usr-1", txn.ReadCurrent)
		b, err4 := c.BucketPermissions(ctx, "b")
		encrypts, err5 := c.Encrypts(ctx, "b")
		noErrors(t, err, err2, err3, err4, err5)
		return p, b, encrypts
	}
	first, _, _ := read()
	_, err := c.DeleteVersions(ctx, "b", []objects.VersionDelete{{Key: "k"}}, false)
	noErrors(t, err)
	r.snapshots = 0
	if p, _, _ := read(); p != first || r.snapshots != 0 {
		t.Errorf("after an unrelated command: same pointer %t, %d snapshots", p == first, r.snapshots)
	}
	noErrors(t, c.ChangeSetting(ctx, "b", objects.SettingPolicy, []byte("{}")), c.ChangeSetting(ctx, "b", objects.SettingEncryption, []byte("on")))
	if p, b, encrypts := read(); p != first || string(b.Policy) != "{}" || !encrypts {
		t.Errorf("after new settings: same pointer %t, %+v, encrypts %t", p == first, b, encrypts)
	}
	noErrors(t, c.DeleteBucket(ctx, "b"))
	if _, err := c.BucketPermissions(ctx, "b"); !errors.Is(err, txn.ErrBucketNotFound) {
		t.Errorf("deleted bucket = %v", err)
	}
	noErrors(t, c.CreateBucket(ctx, objects.Bucket{Name: "b", Owner: "other"}))
	if _, b, encrypts := read(); b.Owner != "other" || b.Policy != nil || encrypts {
		t.Errorf("bucket created again: %+v, encrypts %t", b, encrypts)
	}
}

// A change commits after a reader took its snapshot, but before it stores its result.
func TestSlowReaderDoesNotCacheOldRows(t *testing.T) {
	for _, readBetween := range []bool{false, true} {
		c, r := newCatalog(t, txn.Version7)
		ctx := t.Context()
		disabled := func() bool {
			p, err := c.RootPrincipal(ctx, "ROOT", txn.ReadRecent)
			noErrors(t, err)
			return p.Key.Disabled
		}
		r.onRelease = func() {
			noErrors(t, c.DisableRootKey(ctx, "ROOT", sampleTime))
			if readBetween {
				_, err := c.RootPrincipal(ctx, "OTHER", txn.ReadRecent)
				noErrors(t, err)
			}
		}
		if slow, next := disabled(), disabled(); slow || !next {
			t.Errorf("read between %t: disabled is %t for the slow reader and %t for the next", readBetween, slow, next)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	var c txn.Cache[int]
	for i := range 100 {
		key := fmt.Sprint(i)
		c.Add(1, key, i, txn.CacheBytes/10)
		if v, ok := c.Get(1, key); !ok || v != i || c.Size() > txn.CacheBytes {
			t.Fatalf("entry %d: %d, %t; %d bytes", i, v, ok, c.Size())
		}
	}
	c.Add(1, "huge", 1, txn.CacheBytes)
	if _, ok := c.Get(1, "huge"); ok || c.Size()/(txn.CacheBytes/10) != 9 {
		t.Errorf("oversized entry cached: %t; %d bytes", ok, c.Size())
	}
}
