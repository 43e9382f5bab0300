package catalog

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func newWithCalendar(t *testing.T) *twice {
	t.Helper()
	w := newTwice(t, lockBucket)
	w.b.must(txn.Clocked(&RaiseVersion{To: txn.Version12}, w.clock))
	return w
}

// boot moves the clock without any running time, and applies a command that stores nothing.
func (w *twice) boot(jump time.Duration) {
	w.clock = w.clock.Add(jump)
	w.b.must(txn.Clocked(&TakeDigest{}, w.clock))
}

// run lets both clocks advance.
func (w *twice) run(d time.Duration) {
	w.pass(d)
	w.boot(0)
}

func (w *twice) lag() time.Duration {
	w.t.Helper()
	k, err := w.Calendar(w.t.Context(), w.clock)
	w.ok(err)
	return w.clock.Sub(k.ExpiryDate(w.clock, w.b.Meta.Time)).Round(oneDay)
}

func TestDowntimeDelaysNoExpiry(t *testing.T) {
	w := newWithCalendar(t)
	for range 100 {
		w.run(2 * time.Hour)
		w.boot(22 * time.Hour)
	}
	w.boot(5 * 7 * oneDay)
	w.equal(w.lag(), time.Duration(0))
}

func TestExpiryCatchesUpGraduallyWithAJump(t *testing.T) {
	w := newWithCalendar(t)
	w.clock = w.clock.Add(60 * oneDay)
	w.equal(w.lag(), 60*oneDay) // before any command has carried the new date
	for range 20 {
		w.boot(0)
	}
	w.equal(w.lag(), 60*oneDay)
	for range 90 { // a machine that is off at night catches up too
		w.run(8 * time.Hour)
		w.boot(16 * time.Hour)
	}
	w.equal(w.lag(), 30*oneDay)
	w.run(31 * oneDay)
	w.equal(w.lag(), time.Duration(0))
}

func TestACorrectedClockEndsTheLag(t *testing.T) {
	w := newWithCalendar(t)
	w.boot(10 * oneYear)
	w.putLocked(objects.Lock{})
	w.boot(-10*oneYear + 2*oneDay)
	w.equal(w.lag(), time.Duration(0))
	w.boot(10 * oneYear)
	w.equal(w.lag(), 10*oneYear)
}

func TestAClockThatWasBehindDelaysExpiryOnlyIfItDatedSomething(t *testing.T) {
	w := newWithCalendar(t)
	w.boot(-20 * oneYear)
	w.boot(20 * oneYear)
	w.equal(w.lag(), time.Duration(0))
	w.boot(-20 * oneYear)
	w.putLocked(objects.Lock{})
	w.boot(20 * oneYear)
	w.equal(w.lag(), 20*oneYear)
}

func TestARegistryWithoutACalendarNoticesAJumpOfYears(t *testing.T) {
	w := newTwice(t, lockBucket)
	w.b.must(&RaiseVersion{To: txn.Version11})
	w.clock = w.part(1).Modified
	o := w.putLocked(w.retain(txn.Governance, 100*oneDay))
	w.boot(300 * oneDay) // nightly shutdowns may add up to this
	w.equal(w.lag(), time.Duration(0))
	w.boot(10*oneYear - 300*oneDay)
	w.equal(w.lag(), 10*oneYear)
	w.b.must(&RaiseVersion{To: txn.Version12})
	w.is(w.tryDestroy(o, false), txn.ErrObjectLocked)
	w.equal(w.lag(), 10*oneYear)
}

func TestGovernanceOutlastsAJump(t *testing.T) {
	w := newWithCalendar(t)
	old, bypassed := w.putLocked(w.retain(txn.Governance, 10*oneDay)), w.putLocked(w.retain(txn.Governance, 10*oneDay))
	w.clock = w.clock.Add(10 * oneYear)
	w.is(w.tryDestroy(old, false), txn.ErrObjectLocked)
	w.is(w.changeLock(old, objects.VersionChange{Retention: &txn.Retention{}}), txn.ErrObjectLocked)
	w.ok(w.tryDestroy(bypassed, true))

	recent := w.putLocked(w.retain(txn.Governance, oneDay))
	w.run(oneDay)
	w.ok(w.tryDestroy(recent, false)) // it has had its whole period
	w.run(3 * oneDay)
	w.is(w.tryDestroy(old, false), txn.ErrObjectLocked)
	w.run(oneDay)
	w.ok(w.tryDestroy(old, false))
}

func TestConfirmingTheDateEndsGovernanceButNotCompliance(t *testing.T) {
	w, ctx := newWithCalendar(t), t.Context()
	governance, compliance := w.putLocked(w.retain(txn.Governance, oneDay)), w.putLocked(w.retain(txn.Compliance, oneDay))
	w.boot(oneYear)
	today := w.clock.Truncate(oneDay)
	for _, day := range []time.Time{testClock, today.Add(-2 * oneDay), today.Add(2 * oneDay)} {
		w.is(w.ConfirmDate(ctx, day), txn.ErrPrecondition)
	}
	w.is(w.tryDestroy(governance, false), txn.ErrObjectLocked)
	w.ok(w.ConfirmDate(ctx, today))
	w.equal(w.lag(), time.Duration(0))
	w.ok(w.tryDestroy(governance, false))
	w.is(w.tryDestroy(compliance, true), txn.ErrObjectLocked)
}
