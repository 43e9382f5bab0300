package front

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestAStreamIsNoLoadAndEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := net.Pipe()
		defer client.Close()
		c := &conn{Conn: server, stall: func() time.Duration { return time.Hour }}
		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), connKey{}, c))
		defer BeginStream(ctx)()
		time.Sleep(time.Minute)
		if !WaitsForClient(ctx, time.Second) || WaitedForClient(ctx) != time.Minute {
			t.Errorf("a minute of an idle stream counts as %v of waiting", WaitedForClient(ctx))
		}
		time.AfterFunc(time.Minute, cancel)
		if _, err := c.Write([]byte("never read")); !errors.Is(err, ErrCutOff) {
			t.Errorf("the blocked write ended with %v", err)
		}
	})
}
