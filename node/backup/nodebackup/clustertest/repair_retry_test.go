package clustertest

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

func TestARepairWaitsForASlowNodeButNotForAFrozenOne(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	s.put(1000)
	s.backUp(s.Admin(1), options{})
	s.Damage(1, []byte(s.objects["0"]))
	s.Eventually("the part needs data", func() bool {
		s.S3(1).Do(t.Context(), http.MethodGet, "/objects/0", "")
		r, _ := nodebackup.Repair(t.Context(), s.Admin(1), s.dir, nodebackup.RepairOptions{DryRun: true})
		return r.NeededParts == 1
	})
	o := nodebackup.RepairOptions{RetryFor: 2 * time.Second}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	var frozen atomic.Bool
	_, err := nodebackup.Repair(ctx, s.intercept(map[string]func(*exchange){
		"repair/parts": func(x *exchange) {
			frozen.Store(true)
			<-x.Context().Done()
		},
		"/readyz": func(x *exchange) {
			if frozen.Load() {
				<-x.Context().Done()
			}
		},
	}), s.dir, o)
	if !errors.Is(err, admin.ErrUnavailable) || !strings.Contains(err.Error(), "does not respond; gave up after 2s") {
		t.Fatalf("with a frozen node, the repair ends with %v", err)
	}

	r, err := nodebackup.Repair(ctx, s.intercept(map[string]func(*exchange){
		"repair/parts": func(x *exchange) {
			time.Sleep(o.RetryFor * 3 / 2)
			x.respond(x.forward())
		},
		"/readyz": unavailable,
	}), s.dir, o)
	if err != nil || r.StoredParts != 1 {
		t.Errorf("with a slow node: %+v, %v", r, err)
	}
}
