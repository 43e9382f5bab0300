package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

// repairTimeout limits the wait for a silent node. Before it responds, it may have to read a part of 5 GiB.
const repairTimeout = 5 * time.Minute

// minRepairTries applies to requests that take longer than RetryFor.
const minRepairTries = 3

// retry repeats a request while the cluster is unavailable, for RetryFor after the first failure. An address
// that has never responded is more likely wrong than restarting, so that fails at once.
func (r *repairRun) retry(ctx context.Context, request func() error) error {
	var failingSince time.Time
	for try := 1; ; try++ {
		err := request()
		temporary := isTransient(err) || errors.Is(err, admin.ErrConflict)
		switch {
		case !temporary, !r.connected.Load() && !errors.As(err, new(*admin.Error)):
			return err
		case try == 1:
			failingSince = time.Now()
		case try >= minRepairTries && time.Since(failingSince) >= r.RetryFor:
			return fmt.Errorf(`%w; gave up after %s. Check "partctl health", then run this command again to continue`, err, r.RetryFor)
		}
		if err := tick.Sleep(ctx, min(time.Duration(try)*100*time.Millisecond, 2*time.Second)); err != nil {
			return err
		}
	}
}

func callCluster[Q, R any](ctx context.Context, r *repairRun, e admin.Endpoint[Q, R], q Q) (response R, err error) {
	err = r.retry(ctx, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, repairTimeout)
		defer cancel()
		response, err = e.Call(ctx, r.client, q)
		return err
	})
	if err == nil {
		r.connected.Store(true)
	}
	return response, err
}
