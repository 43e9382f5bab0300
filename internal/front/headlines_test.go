package front

import (
	"strings"
	"testing"
)

func TestHeadersOfAProxyDoNotCountTowardsTheLimit(t *testing.T) {
	for _, c := range []struct {
		own, added int
		refused    bool
	}{{511, 0, false}, {512, 0, true}, {511, 16, false}, {512, 1, true}, {511, 17, true}} {
		request := "GET / HTTP/1.1\r\n" + strings.Repeat("x-forwarded-for: a\r\n", c.added) + strings.Repeat("A: b\r\n", c.own) + "\r\n"
		var f framing
		if f.scan([]byte(request + request)); (f.err != nil) != c.refused {
			t.Errorf("%+v: error %v", c, f.err)
		}
	}
}
