package cluster

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

// The manual allows more header lines than net/http does by default.
func TestARequestMayHave511HeaderLines(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 1, layout.Scheme{})
	for _, addr := range []string{c.Addrs(1).S3, c.Addrs(1).Client} {
		for lines, refused := range map[int]bool{511: false, 512: true} {
			conn, err := net.Dial("tcp", addr)
			c.Must(err)
			defer conn.Close()
			_, err = fmt.Fprintf(conn, "GET /%s/key HTTP/1.1\r\nHost: %s\r\n%s\r\n", bucket, addr, strings.Repeat("A: b\r\n", lines-1))
			c.Must(err)
			r, err := http.ReadResponse(bufio.NewReader(conn), nil)
			c.Must(err)
			if r.Body.Close(); refused != (r.StatusCode == http.StatusRequestHeaderFieldsTooLarge) {
				t.Errorf("%d header lines to %s got status %d", lines, addr, r.StatusCode)
			}
		}
	}
}
