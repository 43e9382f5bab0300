package shares

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestANewTimeoutAppliesToWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewQueue(1, time.Minute)
		held := p.Lease(t.Context())
		held.Try(1)
		defer held.Release()
		time.AfterFunc(time.Second, func() { p.SetTimeout(2 * time.Second) })
		began := time.Now()
		if err := p.Lease(t.Context()).Queue(t.Context(), 1); !errors.Is(err, ErrBusy) || time.Since(began) != 2*time.Second {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
	})
}
