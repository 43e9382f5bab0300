package maintenance

import (
	"context"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A day lasts from its start in the first time zone to its end in the last, relative to its midnight in UTC.
const dayBegins, dayEnds = -14 * time.Hour, 36 * time.Hour

// ConfirmDate is the command that ends the lag of the calendar, if the proposer's clock shows the given day.
type ConfirmDate struct {
	Request layout.RequestID
	Day     time.Time // midnight in UTC
}

func (*ConfirmDate) CommandKind() txn.Kind { return txn.KindConfirmDate }
func (x *ConfirmDate) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Time(&x.Day)
}

func (x *ConfirmDate) Apply(m *objects.Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if since := m.Now.Sub(x.Day); m.Now.IsZero() || since < dayBegins || since > dayEnds {
			return txn.Refuse(txn.ErrPrecondition), nil
		}
		m.Meta.Calendar = txn.Calendar{Date: m.Now, Time: m.Meta.Time}
		return txn.Result{}, nil
	})
}

// ConfirmDate lets expiry and governance retentions follow the cluster's clock again. It returns ErrPrecondition unless
// that clock shows the day in some time zone. It needs cluster version 12.
func (r *Catalog) ConfirmDate(ctx context.Context, day time.Time) error {
	return r.db.Do(ctx, &ConfirmDate{Request: layout.NewRequestID(), Day: day})
}

// Calendar returns the calendar from a linearizable read. date is the wall clock.
func (r *Catalog) Calendar(ctx context.Context, date time.Time) (k txn.Calendar, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) (err error) {
		k, err = objects.ReadCalendar(rows, date)
		return err
	})
	return k, err
}

// LocalCalendar returns the calendar of this node's copy, which may lag.
func (r *Catalog) LocalCalendar(date time.Time) (k txn.Calendar, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) (err error) {
		k, err = objects.ReadCalendar(rows, date)
		return err
	})
	return k, err
}
