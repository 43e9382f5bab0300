package node

import (
	"context"
	"time"
)

// expiryDate returns the date by which objects and uploads expire. It is the cluster time, unless that has jumped ahead.
func (c *core) expiryDate(ctx context.Context) (time.Time, error) {
	agreed, err := c.clocks().Agree(ctx)
	if err != nil {
		return time.Time{}, err
	}
	calendar, err := c.registry.Calendar(ctx, agreed)
	if err != nil {
		return time.Time{}, err
	}
	return calendar.ExpiryDate(agreed, c.registry.RunningTime()), nil
}
