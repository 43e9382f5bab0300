package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/node/admin"
)

// bucketsAtOnce limits the buckets that a command with --all works on at the same time.
const bucketsAtOnce = 4

// addAllFlag gives cmd the flag --all, which excludes --bucket and the given flags.
func addAllFlag(cmd *cobra.Command, excluded ...string) *bool {
	all := cmd.Flags().Bool("all", false, "all buckets of a target that stands for a whole store")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		for _, name := range append(excluded, "bucket") {
			if *all && cmd.Flags().Changed(name) {
				return fmt.Errorf("%w: --%s is for one bucket, and cannot be combined with --all", errUsage, name)
			}
		}
		return refuseEmpty(cmd, "from")
	}
	return all
}

// addDriveFlags is addAllFlag for a command that has no other use for --from.
func addDriveFlags(cmd *cobra.Command, excluded ...string) (all *bool, from *string) {
	all, from = addAllFlag(cmd, excluded...), cmd.Flags().String("from", "", "`name` of the target for --all (default: the only one without a bucket)")
	refuseRepeats(cmd, "from")
	check := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if *from != "" && !*all {
			return fmt.Errorf("%w: --from needs --all", errUsage)
		}
		return check(cmd, args)
	}
	return all, from
}

// storeMigration joins the buckets of a store with their migrations. It is not stored: each command
// lists the source again, so that no bucket is overlooked.
type storeMigration struct {
	Target   string         `json:"target"`
	Finished bool           `json:"finished"`          // every bucket is
	Problem  string         `json:"problem,omitempty"` // why Buckets may lack some
	Buckets  []*storeBucket `json:"buckets"`
}

type storeBucket struct {
	Name       string                     `json:"bucket"`
	Error      string                     `json:"error,omitempty"`     // of this command
	Migration  *admin.Migration           `json:"migration,omitempty"` // nil if it has not started
	Plan       *admin.MigrationPlan       `json:"plan,omitempty"`
	Comparison *admin.MigrationComparison `json:"comparison,omitempty"`
}

func (b *storeBucket) open() bool { return b.Migration != nil && !b.Migration.Ended() }

func openStore(ctx context.Context, c *admin.Client, target string) (*storeMigration, error) {
	if target == "" {
		l, err := c.Targets(ctx)
		if err != nil {
			return nil, err
		}
		stores := slices.DeleteFunc(l.Targets, func(t admin.Target) bool { return !isWholeStore(t) })
		if len(stores) != 1 {
			return nil, fmt.Errorf("%w: --all needs --from with an S3 target that was added without --bucket; there are %d", errUsage, len(stores))
		}
		target = stores[0].Name
	}
	s := &storeMigration{Target: target}
	err := s.refresh(ctx, c)
	if err == nil && len(s.Buckets) == 0 {
		err = errors.New(cmp.Or(s.Problem, fmt.Sprintf("target %q lists no buckets; check the permissions of its key", target)))
	}
	return s, err
}

// bucket finds a bucket, or adds it.
func (s *storeMigration) bucket(name string) *storeBucket {
	i, found := slices.BinarySearchFunc(s.Buckets, name, func(b *storeBucket, name string) int { return strings.Compare(b.Name, name) })
	if !found {
		s.Buckets = slices.Insert(s.Buckets, i, &storeBucket{Name: name})
	}
	return s.Buckets[i]
}

// refresh reads the source's buckets and their migrations.
func (s *storeMigration) refresh(ctx context.Context, c *admin.Client) error {
	names, err := admin.SourceBuckets.Call(ctx, c, s.Target)
	if s.Problem = ""; errors.Is(err, admin.ErrRefused) {
		s.Problem = err.Error()
	} else if err != nil {
		return err
	}
	for _, name := range names {
		s.bucket(name)
	}
	return s.refreshMigrations(ctx, c)
}

func (s *storeMigration) refreshMigrations(ctx context.Context, c *admin.Client) error {
	all, err := c.Migrations(ctx)
	if err != nil {
		return err
	}
	for _, b := range s.Buckets {
		b.Migration = nil
	}
	for _, m := range all {
		if m.Target == s.Target {
			s.bucket(m.Bucket).Migration = &m
		}
	}
	s.Finished = s.every(func(m admin.Migration) bool { return m.State == admin.MigrationFinished })
	return nil
}

// every reports whether all buckets are known, have no error, and have a migration that passes the test.
func (s *storeMigration) every(test func(admin.Migration) bool) bool {
	return s.Problem == "" && !slices.ContainsFunc(s.Buckets, func(b *storeBucket) bool {
		return b.Error != "" || b.Migration == nil || !test(*b.Migration)
	})
}

func (s *storeMigration) needsAttention() bool {
	return !s.every(func(m admin.Migration) bool { return !m.NeedsAttention() })
}

// eachBucket runs do for all buckets of a store, continues after errors, and returns the new state.
func (e *env) eachBucket(ctx context.Context, c *admin.Client, target, doing string, do func(target string, b *storeBucket) error) (*storeMigration, error) {
	s, err := openStore(ctx, c, target)
	if err != nil {
		return nil, err
	}
	progress := e.newProgress(doing)
	defer progress.end()
	var g errgroup.Group
	g.SetLimit(bucketsAtOnce)
	for i, b := range s.Buckets {
		progress.say("bucket %d of %d", i+1, len(s.Buckets))
		g.Go(func() error {
			if err := do(s.Target, b); err != nil {
				b.Error = err.Error()
			}
			return ctx.Err()
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return s, s.refresh(ctx, c)
}
