package metadata

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"
)

// Keys and permissions are confirmed with the leader once per PermissionsAge. A partitioned node keeps using them for
// that long, and then returns ErrUnavailable.
func TestPermissionsAreAtMostRightsAgeOld(t *testing.T) {
	t.Parallel()
	var elapsed atomic.Int64 // the monotonic clock of all nodes
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.elapsed = func() time.Duration { return time.Duration(elapsed.Load()) }
	})
	setUpRegistry(t, c.nodes[0])
	leader, node := c.leader(), c.follower()
	ctx := t.Context()
	key := AccessKey{ID: "K", User: "usr-1", Created: time.Unix(1, 0).UTC(), Sealed: []byte("sealed")}
	for _, err := range []error{
		leader.CreateUser(ctx, User{ID: "usr-1"}), leader.CreateKey(ctx, key),
		leader.ChangeSetting(ctx, "b", SettingACL, []byte("all")),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	look := func(when string) (permissions BucketPermissions, k AccessKey) {
		t.Helper()
		permissions, err1 := node.BucketPermissions(ctx, "b")
		k, err2 := node.Key(ctx, "K")
		domain, err3 := node.RecentDomain(ctx, "a.example")
		if err := errors.Join(err1, err2, err3); err != nil ||
			string(permissions.ACL) != "all" || string(k.Sealed) != "sealed" || domain.Bucket != "" {
			t.Fatalf("%s: %+v, %+v, %+v, %v", when, permissions, k, domain, err)
		}
		return permissions, k
	}
	_, was := look("at first")
	disabled := was
	disabled.Disabled = true
	if err := leader.ChangeKey(ctx, was, disabled); err != nil {
		t.Fatal(err)
	}
	if err := leader.ChangeKey(ctx, was, disabled); !errors.Is(err, ErrKeyChanged) {
		t.Errorf("a second change of what it was = %v, want ErrKeyChanged", err)
	}
	elapsed.Add(int64(PermissionsAge + 1))
	if _, k := look("after RightsAge"); !k.Disabled {
		t.Error("a disabled key counts for longer than RightsAge")
	}

	c.net.isolate(node.id, cutAll)
	defer c.net.isolate(node.id, cutNothing)
	look("cut off")
	elapsed.Add(int64(PermissionsAge + 1))
	short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	if _, err := node.BucketPermissions(short, "b"); !errors.Is(err, ErrUnavailable) {
		t.Errorf("BucketRights, cut off for longer than RightsAge = %v, want ErrUnavailable", err)
	}
	if _, err := node.Key(short, "K"); !errors.Is(err, ErrUnavailable) {
		t.Errorf("Key, cut off for longer than RightsAge = %v, want ErrUnavailable", err)
	}
	if _, err := node.Key(short, "unknown"); !errors.Is(err, ErrUnavailable) {
		t.Errorf("Key of an unknown key, cut off = %v, want ErrUnavailable", err)
	}
}
