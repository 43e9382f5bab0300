package shares

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

func TestBulkRequestsLeaveThePoolToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total = 64 << 20
		p := New(total)
		reserve := func(user string) (func(), error) {
			return p.ReserveBulk(With(t.Context(), Client{User: user}, nil), 10*total)
		}
		release, err := reserve("a")
		if err != nil || p.Free() != total*3/4 {
			t.Fatalf("a request larger than the pool leaves %d bytes free: %v", p.Free(), err)
		}
		ended := make(chan error, 2)
		for _, user := range []string{"b", "c"} {
			go func() {
				_, err := reserve(user)
				ended <- err
			}()
			synctest.Wait()
		}
		other := p.Lease(With(context.Background(), Client{User: "d"}, nil))
		if len(ended) > 0 || !other.Try(total/2) {
			t.Fatalf("%d bulk requests did not wait, or another client has to", len(ended))
		}
		release()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
		p.CloseQueue()
		if err := <-ended; !errors.Is(err, ErrBusy) {
			t.Fatalf("after CloseQueue: %v", err)
		}
	})
}
