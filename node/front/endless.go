package front

import "context"

// BeginStream marks the request with the context ctx as sending an endless response, such as a stream of events,
// until end is called. During that time WaitsForClient returns true, so the request does not count as load on the
// node. When ctx ends, blocked writes on the connection fail, so that a client that has stopped reading cannot
// keep the handler from returning.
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
