package metadata

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// setUpAccess raises the cluster to Version7, and creates access key K for a user with policy p.
func (c *cluster) setUpAccess() (leader *testNode, policy NamedPolicy) {
	c.t.Helper()
	leader, ctx := c.leader(), c.t.Context()
	policy = NamedPolicy{Name: "p", Document: []byte("first")}
	if err := leader.CreatePolicy(ctx, policy); !errors.Is(err, ErrNotYet) {
		c.t.Fatalf("CreatePolicy below version 7 = %v", err)
	}
	c.eventually("version 7", func() bool { return leader.RaiseVersion(ctx, Version7) == nil })
	err := errors.Join(
		leader.CreatePolicy(ctx, policy),
		leader.CreateUser(ctx, User{ID: "usr-1", Restricted: true, Policies: NewNames("p")}),
		leader.CreateKey(ctx, AccessKey{ID: "K", User: "usr-1", Sealed: []byte("sealed")}),
		leader.CreateBucket(ctx, Bucket{Name: "b"}),
	)
	if err != nil {
		c.t.Fatal(err)
	}
	return leader, policy
}

func TestCachedPrincipalsFollowTheCluster(t *testing.T) {
	t.Parallel()
	var elapsed atomic.Int64
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.MinimumVersions, cfg.elapsed = acceptAllVersions{}, func() time.Duration { return time.Duration(elapsed.Load()) }
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 20, 1, 10*time.Millisecond
	})
	leader, policy := c.setUpAccess()
	node, ctx := c.follower(), t.Context()
	change := func(document string) {
		t.Helper()
		was := policy
		policy.Document = []byte(document)
		if err := errors.Join(leader.ChangePolicy(ctx, was, policy), leader.ChangeSetting(ctx, "b", SettingACL, policy.Document)); err != nil {
			t.Fatal(err)
		}
	}
	want := func(f Freshness, document string) {
		t.Helper()
		p, err := node.KeyPrincipal(ctx, "K", f)
		b, err2 := node.BucketPermissions(ctx, "b")
		if err != nil || err2 != nil || string(p.Policies[0].Document) != document || string(b.ACL) != document {
			t.Fatalf("principal %+v, %v; bucket %+v, %v; want %q", p, err, b, err2, document)
		}
	}
	for i := range 5 {
		change(fmt.Sprint(i))
		want(ReadCurrent, fmt.Sprint(i))
	}
	change("before")
	elapsed.Add(int64(PermissionsAge + 1))
	want(ReadRecent, "before")
	_, err := node.RootPrincipal(ctx, "ROOT", ReadRecent)
	if _, err2 := node.UserPrincipal(ctx, "usr-1", ReadRecent); err != nil || err2 != nil {
		t.Fatal(err, err2)
	}

	c.net.isolate(node.id, cutAll)
	change("after")
	want(ReadRecent, "before")
	short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	unavailable := func(_ any, err error) {
		t.Helper()
		if !errors.Is(err, ErrUnavailable) {
			t.Errorf("read on a partitioned node = %v, want ErrUnavailable", err)
		}
	}
	unavailable(node.KeyPrincipal(short, "K", ReadCurrent))
	unavailable(node.KeyPrincipal(short, "unknown", ReadRecent))
	unavailable(node.UserPrincipal(short, "unknown", ReadRecent))
	unavailable(node.ProviderRoles(short, "unknown", ReadRecent))
	elapsed.Add(int64(PermissionsAge + 1))
	unavailable(node.KeyPrincipal(short, "K", ReadRecent))
	unavailable(node.RootPrincipal(short, "ROOT", ReadRecent))
	unavailable(node.UserPrincipal(short, "usr-1", ReadRecent))

	// Compact the change out of the log, so that the node receives it in a snapshot.
	changed := leader.fsm.applied.load()
	c.eventually("a truncated log", func() bool {
		if err := leader.DeleteObject(ctx, "b", "k"); err != nil {
			t.Fatal(err)
		}
		return leader.journal.Log.First() > changed
	})
	c.net.isolate(node.id, cutNothing)
	c.sameState()
	want(ReadRecent, "after")
}

func TestAccessCanBeRevokedInAFullRegistry(t *testing.T) {
	t.Parallel()
	var free atomic.Uint64
	free.Store(1 << 30)
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.MinimumVersions, cfg.fs = acceptAllVersions{}, freeSpaceFS{vfs.Default, &free}
		cfg.LowSpace, cfg.SpaceInterval = 1000, 5*time.Millisecond
	})
	n, policy := c.setUpAccess()
	ctx := t.Context()
	user, err := n.User(ctx, "usr-1")
	root, err2 := n.User(ctx, RootUser)
	key, err3 := n.Key(ctx, "K")
	if err := errors.Join(err, err2, err3); err != nil {
		t.Fatal(err)
	}
	free.Store(900)
	c.eventually("a full registry", func() bool { return errors.Is(n.CreateUserGroup(ctx, UserGroup{Name: "g"}), ErrFull) })

	disabledUser, revokedRoot, disabledKey := user, root, key
	disabledUser.Disabled, revokedRoot.Epoch, disabledKey.Disabled = true, NewEpoch(), true
	err = errors.Join(
		n.ChangeUser(ctx, root, revokedRoot), n.DisableRootKey(ctx, "ROOT", time.Now()),
		n.ChangeUser(ctx, user, disabledUser), n.ChangeKey(ctx, key, disabledKey),
		n.ChangePolicy(ctx, policy, NamedPolicy{Name: "p", Document: []byte("stricter")}),
		n.DeleteKey(ctx, "K"), n.DeleteUser(ctx, "usr-1"), n.DeletePolicy(ctx, "p"),
	)
	if err != nil {
		t.Error(err)
	}
}
