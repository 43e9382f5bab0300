package peer_test

import (
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails if goroutines outlive the tests. It ignores the goroutine in which net/http waits for half a
// second before it closes a connection.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
}
