package changes

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// farAway delays the chosen requests until enough of them were under way at once, and then closes reached.
func farAway(enough int64, delay time.Duration, chosen func(*http.Request) bool) (_ fault, reached chan struct{}) {
	reached = make(chan struct{})
	var waiting atomic.Int64
	reach := sync.OnceFunc(func() { close(reached) })
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if chosen(r) {
			if waiting.Add(1) >= enough {
				reach()
			}
			select {
			case <-reached:
			case <-time.After(delay):
			}
			waiting.Add(-1)
		}
		store.ServeHTTP(w, r)
	}, reached
}

func TestCopiesToAndFromAFarSiteRunManyAtATime(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, other := startSite(t, 1), startSite(t, 1)
	for _, c := range []struct {
		name   string
		enough int64
		delay  time.Duration
		chosen func(*http.Request) bool
		fill   func(bucketClient)
	}{
		{"objects", 18, 200 * time.Millisecond, func(*http.Request) bool { return true }, func(b bucketClient) {
			for i := range 120 {
				b.ok("PUT", fmt.Sprint(i), "", fmt.Sprint("object ", i))
			}
		}},
		{"parts", 2, 10 * time.Second, func(r *http.Request) bool {
			return r.URL.Query().Has("partNumber") || r.URL.Query().Get("partstore-replica") == "part"
		}, func(b bucketClient) { b.putParts("large", twoParts) }},
	} {
		source := s.newSource(c.name)
		c.fill(source)
		reached := map[string]chan struct{}{}
		far := func(name string) (f fault) {
			f, reached[name] = farAway(c.enough, c.delay, c.chosen)
			return f
		}
		replica, ordinary := s.addReplica(c.name+"-replica", other), s.addPartstore(c.name+"-ordinary", other)
		m := other.newMigration(c.name+"-migrated", s.asSource(), c.name)
		inject(far(replica.name), replica)
		inject(far(ordinary.name), ordinary)
		source.replicate(ruleTo(replica.name), ruleTo(ordinary.name))
		reads := far(m.name)
		m.inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.URL.Query().Has("encoding-type") { // its pages are short
				store.ServeHTTP(w, r)
			} else {
				reads(w, r, store)
			}
		})
		m.start()
		m.await(admin.MigrationCopied)
		source.awaitAgreement("at a distance", replica, ordinary, &destination{bucketClient: m.bucket(), name: m.name})
		for name, enough := range reached {
			select {
			case <-enough:
			default:
				t.Errorf("%s never got %d requests at a time", name, c.enough)
			}
		}
	}
}
