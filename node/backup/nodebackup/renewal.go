package nodebackup

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

// renewal is what a backup knows about its hold.
type renewal struct {
	mu     sync.Mutex
	name   string    // that of a single node changes after a lapse
	asked  time.Time // when the last successful request for it was sent
	lapsed bool      // it may have expired before that
}

func (s *source) holdTime() time.Duration { return time.Duration(s.HoldSeconds) * time.Second }

// holdState returns the name of the hold, and whether it may have expired since its last renewal.
func (s *source) holdState() (name string, overdue bool) {
	s.renewal.mu.Lock()
	defer s.renewal.mu.Unlock()
	return s.renewal.name, time.Since(s.renewal.asked) >= s.holdTime()
}

// holdLapsed reports whether the nodes may have been without the hold at any time.
func (s *source) holdLapsed() bool {
	_, overdue := s.holdState()
	s.renewal.mu.Lock()
	defer s.renewal.mu.Unlock()
	return overdue || s.renewal.lapsed
}

// currentHold returns the name for a request. It first takes the hold again if that may have expired.
func (s *source) currentHold(ctx context.Context) string {
	if _, overdue := s.holdState(); overdue {
		_ = s.renew(ctx) // the request fails in the same way
	}
	name, _ := s.holdState()
	return name
}

func (s *source) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	asked := time.Now()
	name, _ := s.holdState()
	_, err := admin.RenewBackup.Call(ctx, s.client, name)

	r := &s.renewal
	r.mu.Lock()
	defer r.mu.Unlock()
	overdue := time.Since(r.asked) >= s.holdTime()
	if overdue && !s.Cluster && errors.Is(err, admin.ErrRefused) {
		var fresh admin.NodeBackup
		if fresh, err = admin.BeginBackup.Call(ctx, s.client, admin.None{}); err == nil {
			r.name = fresh.Hold
		}
	}
	if err == nil {
		r.asked = asked
		r.lapsed = r.lapsed || overdue
	}
	return err
}

// keepHold renews the hold while the backup makes progress, until end is called.
func (s *source) keepHold(ctx context.Context) (end func()) {
	s.renewal.name = s.Hold
	renewing, stop := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for tick.Sleep(renewing, max(watchInterval, s.holdTime()/8)) == nil {
			if s.watch.idle() < s.holdTime()/2 {
				_ = s.renew(renewing) // checkHold deals with a hold that has expired
			}
		}
	}()
	return func() {
		stop()
		<-stopped
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		name, _ := s.holdState()
		_, _ = admin.EndBackup.Call(ending, s.client, name) // or else it expires
	}
}

var errFreedMeanwhile = errors.New("the backup stalled and lost its hold, so the missing data may have been deleted meanwhile; " +
	"check the backup drive, and run the backup again")

// checkHold says what a lost hold means for a backup whose data has been compared with its registry.
func (b *creation) checkHold(ctx context.Context, damage Damage) error {
	lacksData := damage.MissingChunks+damage.LostParts > 0
	if lacksData && !b.manifest.OfCluster() {
		if err := b.source.renew(ctx); err != nil { // the node may have restarted
			return err
		}
	}
	switch {
	case !b.source.holdLapsed():
	case !lacksData:
		b.warn("the backup stalled and lost its hold for a while, but a check found all of its data; check the drive of %s", b.path)
	case b.manifest.OfCluster():
		b.warn("%v", errFreedMeanwhile)
	default:
		return errFreedMeanwhile
	}
	return nil
}
