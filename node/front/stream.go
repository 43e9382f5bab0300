package front

import "context"

// BeginStream declares that a request is an endless response, until end is called. The request
// counts as waiting for its client, and so not as load. When ctx ends the connection is cut, so that
// a client that has stopped reading cannot keep the handler from returning.
func BeginStream(ctx context.Context) (end func()) {
	c, ok := ctx.Value(connKey{}).(*conn)
	if !ok {
		return func() {}
	}
	c.stream.begin()
	forget := context.AfterFunc(ctx, c.cutOff)
	return func() {
		forget()
		c.stream.end(0)
	}
}
