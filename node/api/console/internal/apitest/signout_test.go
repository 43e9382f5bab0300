package apitest

import (
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestSignOutEndsOneSessionEverywhere(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 3)
	leaving, staying := f.root(), f.root()
	f.put(leaving, "files", "", "")
	f.put(leaving, "files", "a", "data")
	ticket, link := f.ticket(leaving, "files", "a"), f.link(leaving, "files", "a")
	f.want(200, f.get(ticket))
	f.want(204, f.api(leaving, "DELETE", "session", ""))
	f.want(200, f.get(link))
	check := func() {
		t.Helper()
		for node := 1; node <= 3; node++ {
			f.use("http", node)
			f.want(401, f.api(leaving, "GET", "session", ""))
			f.want(401, f.api(leaving, "GET", "s3", ""))
			f.want(401, f.api(leaving, "DELETE", "session", ""))
			f.want(403, f.get(ticket))
			f.want(200, f.api(staying, "GET", "session", ""))
		}
	}
	check()
	f.Must(f.Stop(3))
	f.Must(f.Start(3))
	f.WaitReady()
	check()
}
