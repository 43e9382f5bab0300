package front

import "context"

// BeginStream marks a request as sending an endless response, such as a stream of events, until the returned
// function is called. ctx is the request's context. All the time until that call counts as time spent waiting for
// the client (see WaitsForClient), so the request does not count as load on the node.
//
// When ctx ends, blocked writes on the connection fail. A client that has stopped reading therefore cannot keep
// the handler from returning.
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
