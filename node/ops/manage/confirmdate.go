package manage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// ConfirmDateEndpoint serves admin.ConfirmDate.
func (o *Operator) ConfirmDateEndpoint() admin.Binding {
	return admin.ConfirmDate.Handle(o.confirmDate)
}

func (o *Operator) confirmDate(ctx context.Context, text string) (none admin.None, _ error) {
	day, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return none, fmt.Errorf("%w: invalid date %.40q; give today's date as YYYY-MM-DD", admin.ErrInvalid, text)
	}
	err = o.Registry.ConfirmDate(ctx, day)
	if errors.Is(err, metadata.ErrPrecondition) {
		err = fmt.Errorf("%w: the cluster's clock shows %s, not %s; correct the clocks of the nodes. Nothing was changed",
			admin.ErrRefused, o.ClusterTime().UTC().Format(time.DateOnly), text)
	}
	return none, err
}

// clockJump returns nil if the registry is unusable, which other findings report.
func (o *Operator) clockJump() *admin.ClockJump {
	now := o.ClusterTime()
	calendar, _ := o.Registry.LocalCalendar(now)
	if expiry := calendar.ExpiryDate(now, o.Registry.RunningTime()); expiry.Before(now) {
		return &admin.ClockJump{Date: now.UTC(), ExpiryDate: expiry}
	}
	return nil
}
