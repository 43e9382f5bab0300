package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func (e *env) planBucket(ctx context.Context, c *admin.Client, start admin.MigrationStart) error {
	if start.From == "" {
		return fmt.Errorf("%w: --dry-run needs --from", errUsage)
	}
	plan, err := admin.PlanMigration.Call(ctx, c, start)
	if err != nil {
		return err
	}
	return e.print(plan, func(w io.Writer) { printMigrationPlans(w, []*storeBucket{{Name: start.Bucket, Plan: &plan}}) })
}

func (e *env) planDrive(ctx context.Context, c *admin.Client, start admin.MigrationStart) error {
	s, err := e.eachBucket(ctx, c, start.From, "Checking", func(target string, b *storeBucket) error {
		if b.Migration != nil {
			return nil
		}
		if target == admin.TakeoverTarget {
			return errors.New(leftOutOfVolume(b.Name))
		}
		plan, err := admin.PlanMigration.Call(ctx, c, startOf(start, target, b))
		if err == nil {
			b.Plan = &plan
		}
		return err
	})
	if err != nil {
		return err
	}
	if s.Problem != "" {
		return errors.New(s.Problem)
	}
	blocked := slices.ContainsFunc(s.Buckets, func(b *storeBucket) bool { return b.Plan == nil && b.Migration == nil })
	return degradedIf(blocked, e.print(s, func(w io.Writer) { printMigrationPlans(w, s.Buckets) }))
}

func startOf(start admin.MigrationStart, target string, b *storeBucket) admin.MigrationStart {
	start.From, start.Bucket = target, b.Name
	return start
}

func (e *env) startStore(ctx context.Context, c *admin.Client, start admin.MigrationStart, wait migrationWait) error {
	s, err := e.eachBucket(ctx, c, start.From, "Starting", func(target string, b *storeBucket) (err error) {
		// A bucket of the node's own MinIO volume loses its migration when a client deletes it, and must not come back.
		resumeOnly := target == admin.TakeoverTarget
		if resumeOnly {
			target = "" // a request without a source cannot create a migration, even if the bucket was deleted just now
		}
		if b.open() || b.Migration == nil && !resumeOnly {
			_, err = c.StartMigrationFor(ctx, startOf(start, target, b))
		}
		return err
	})
	if err != nil {
		return err
	}
	return e.awaitDrive(ctx, c, s, wait, s.printWithNotes)
}

func (e *env) showStore(ctx context.Context, c *admin.Client, target string, wait migrationWait) error {
	s, err := openStore(ctx, c, target)
	if err != nil {
		return err
	}
	return e.awaitDrive(ctx, c, s, wait, s.print)
}

// awaitDrive waits, if that was asked for, until no bucket is on its way to the goal. It then prints the state.
func (e *env) awaitDrive(ctx context.Context, c *admin.Client, s *storeMigration, wait migrationWait, table func(io.Writer)) error {
	if wait.timeout == 0 {
		return degradedIf(s.needsAttention(), e.print(s, table))
	}
	progress := e.newProgress("Migrating")
	polling, stop := context.WithTimeout(ctx, wait.timeout)
	defer stop()
	for range polls(polling, migrationPoll+time.Duration(len(s.Buckets))*2*time.Millisecond) {
		look, cancel := context.WithTimeout(ctx, lookTimeout)
		err := s.refreshMigrations(look, c)
		cancel()
		if errors.Is(err, admin.ErrUnavailable) || errors.Is(err, admin.ErrNotReady) {
			continue
		}
		if err != nil || !slices.ContainsFunc(s.Buckets, func(b *storeBucket) bool { return b.open() && !wait.over(*b.Migration) }) {
			break
		}
		progress.say("%-100s", s.summary())
	}
	progress.end()
	if err := s.refresh(ctx, c); err != nil {
		return err
	}
	return degradedIf(!s.every(wait.reached), e.print(s, table))
}

func (e *env) pauseStore(ctx context.Context, c *admin.Client, target string) error {
	s, err := e.eachBucket(ctx, c, target, "Pausing", func(_ string, b *storeBucket) (err error) {
		if b.open() {
			_, err = c.PauseMigration(ctx, b.Name)
		}
		return err
	})
	if err != nil {
		return err
	}
	return degradedIf(s.needsAttention(), e.print(s, s.print))
}

func (e *env) catchUpStore(ctx context.Context, c *admin.Client, target string, limit int) error {
	s, err := e.eachBucket(ctx, c, target, "Comparing", func(_ string, b *storeBucket) error {
		if !b.open() {
			return nil
		}
		return b.compared(c.CatchUpMigration(ctx, b.Name, admin.CatchUpOptions{Limit: limit}))
	})
	if err != nil {
		return err
	}
	return degradedIf(s.needsAttention(), e.print(s, s.print))
}

func (b *storeBucket) compared(result admin.MigrationComparison, err error) error {
	if err == nil {
		b.Comparison = &result
	}
	return err
}

func (e *env) finishStore(ctx context.Context, c *admin.Client, target string, options admin.EndOptions) error {
	s, err := e.eachBucket(ctx, c, target, "Comparing", func(_ string, b *storeBucket) error {
		switch {
		case b.open() && b.Migration.Failed == 0:
			if err := refuseToFinish(*b.Migration, false); err != nil {
				return err
			}
			return b.compared(c.EndMigration(ctx, b.Name, options))
		case b.Migration != nil && b.Migration.State == admin.MigrationFinished:
			return refuseLateWrites(ctx, c, *b.Migration)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return degradedIf(!s.Finished, e.print(s, func(w io.Writer) {
		if s.printWithNotes(w); !s.Finished {
			fmt.Fprintln(w, "The migration is not complete. Keep the source.")
			return
		}
		if slices.ContainsFunc(s.Buckets, func(b *storeBucket) bool { return b.Comparison == nil }) {
			fmt.Fprintln(w, "Buckets that were finished earlier were checked only for later writes, not for deletes or changed settings.")
		}
		fmt.Fprintln(w, unlistedCaveat)
		fmt.Fprintln(w, "The comparison with the source found no difference.")
	}))
}

// refuseLateWrites checks a bucket that an earlier command has finished.
func refuseLateWrites(ctx context.Context, c *admin.Client, m admin.Migration) error {
	for after := ""; ; {
		page, err := c.RecheckSource(ctx, m.Bucket, after)
		if len(page.Late) > 0 {
			return fmt.Errorf("%s was written at the source after this bucket was finished; to list what you must copy yourself, run: %s",
				terminal.Word(page.Late[0].Key), verifyCommandFor(m))
		}
		if after = page.Next; err != nil || after == "" {
			return err
		}
	}
}
