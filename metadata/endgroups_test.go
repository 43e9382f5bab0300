package metadata

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

// acceptAllVersions implements MinimumVersions for nodes that accept every minimum version.
type acceptAllVersions struct{}

func (acceptAllVersions) Own() Version                                      { return Known }
func (acceptAllVersions) Ask(context.Context, layout.NodeID, Version) error { return nil }

// After a change of the erasure coding scheme, EndGroups retires the empty placement groups of the old scheme.
// Below Version4 it waits for a day, until no upload can still use them. From Version4 on it retires them
// immediately.
func TestTheLeaderEndsEmptyGroups(t *testing.T) {
	testtier.Gate(t)
	t.Run("a day later", func(t *testing.T) { endEmptyGroups(t, false) })
	t.Run("at once", func(t *testing.T) { endEmptyGroups(t, true) })
}

func endEmptyGroups(t *testing.T, atOnce bool) {
	var later atomic.Int64
	c := newCluster(t, 1, func(cfg *Config) {
		since := time.Now()
		cfg.MinimumVersions, cfg.elapsed = acceptAllVersions{}, func() time.Duration { return time.Since(since) + time.Duration(later.Load()) }
	})
	r := c.leader()
	setUpRegistry(t, r)
	raise := func(v Version) {
		c.eventually("another version", func() bool { return r.RaiseVersion(t.Context(), v) == nil })
	}
	raise(Version3)
	pair := layout.Scheme{Data: 1, Parity: 1}
	groups, _ := r.LocalTopology()
	err := r.AddGroups(t.Context(), []layout.Group{{Epoch: 1, Slots: groups.Groups[0].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair}}})
	if err == nil {
		err = r.SetClass(t.Context(), layout.Class{Name: layout.StandardClass, Scheme: pair})
	}
	if ended, endErr := r.EndGroups(t.Context()); err != nil || endErr != nil || ended != 0 {
		t.Fatalf("%v; %d groups ended at once, %v", err, ended, endErr)
	}
	if atOnce {
		raise(Version4)
	} else {
		later.Store(int64(25 * time.Hour))
	}
	c.eventually("a day has passed", func() bool { return atOnce || r.Now() > AttemptLifetime })
	if ended, err := r.EndGroups(t.Context()); err != nil || ended != len(groups.Groups) {
		t.Errorf("%d groups ended, want %d: %v", ended, len(groups.Groups), err)
	}
	if ended, err := r.EndGroups(t.Context()); err != nil || ended != 0 {
		t.Errorf("%d groups ended again: %v", ended, err)
	}
}

// A scheme change first adds placement groups, and then sets the storage class to the new scheme. The leader may
// retire the new, still unused groups between the two steps.
func TestSetClassReportsEndedGroupsAsAConflict(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.MinimumVersions = acceptAllVersions{} })
	r, ctx := c.leader(), t.Context()
	setUpRegistry(t, r)
	c.eventually("version 4", func() bool { return r.RaiseVersion(ctx, Version4) == nil })
	first, _ := r.LocalTopology()
	pair := layout.Scheme{Data: 1, Parity: 1}
	added := []layout.Group{{Epoch: 1, Slots: first.Groups[0].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair}}}
	class := layout.Class{Name: layout.StandardClass, Scheme: pair, Version: 1}
	if err := r.SetClass(ctx, first.Class(layout.StandardClass)); err != nil {
		t.Fatal(err)
	}
	if err := r.SetClass(ctx, class); !errors.Is(err, ErrInvalid) {
		t.Errorf("a scheme that never had groups: %v, want ErrInvalid", err)
	}

	if err := r.AddGroups(ctx, added); err != nil {
		t.Fatal(err)
	}
	if err := r.AddGroupsTo(ctx, first, added); !errors.Is(err, ErrGroupsExist) {
		t.Errorf("groups that were planned from an outdated topology: %v, want ErrGroupsExist", err)
	}
	if ended, err := r.EndGroups(ctx); err != nil || ended != 1 {
		t.Fatalf("%d groups ended, want 1: %v", ended, err)
	}
	if err := r.SetClass(ctx, class); !errors.Is(err, ErrClassChanged) {
		t.Errorf("a scheme whose groups have ended: %v, want ErrClassChanged", err)
	}
	if err := errors.Join(r.AddGroups(ctx, added), r.SetClass(ctx, class)); err != nil {
		t.Errorf("the second attempt: %v", err)
	}
}
