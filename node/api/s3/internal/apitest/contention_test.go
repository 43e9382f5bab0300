package apitest

import (
	"fmt"
	"sync"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestContentionForOneKeyFailsNoRequest(t *testing.T) {
	testtier.Gate(t)
	s := newServer(t)
	s.must(call("PUT", "", ""), 200)
	s.must(call("PUT", "/key", "first"), 200)
	var clients sync.WaitGroup
	send := func(through func(request) answer, r request) {
		clients.Go(func() {
			for range 3 {
				if a := through(r); a.status/100 != 2 || a.code() != "" {
					t.Errorf("%s %s %q = %d %s", r.method, r.target, r.header, a.status, a.body)
				}
			}
		})
	}
	for i := range 20 {
		send(s.do, call("PUT", "/key", fmt.Sprint(i)))
		send(s.do, call("PUT", "/key?tagging", "<Tagging>"+tagSet(fmt.Sprint("client=", i))+"</Tagging>"))
		send(s.do, call("PUT", "/key", "", s3Source+"key", "X-Amz-Metadata-Directive: REPLACE", fmt.Sprint("X-Amz-Meta-Client: ", i)))
		send(s.askQingStor, call("PUT", "/copy", "", qsSource+"key"))
	}
	clients.Wait()
}
