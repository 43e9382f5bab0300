package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestSecondSite(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	const setUp = "guides/second-site.md#set-up-replication"
	sites := machines(t, 2)
	for _, m := range sites {
		m.run("systemctl start partstore && partctl wait --for healthy")
		m.run("export AWS_DEFAULT_REGION=us-east-1 $(partd config keys --data-dir /var/lib/partstore/data)")
	}
	useKey := func(output string) {
		id, secret := sites[0].newKeyIn(output)
		sites[0].set("REPLICA_KEY", id)
		sites[0].set("REPLICA_SECRET", secret)
	}
	first, second := sites[0], sites[1]
	first.run("partctl bucket create photos")
	first.wantStatus(200, "PUT /photos/kept", signedAsRoot)
	first.wantStatus(200, "PUT /photos/deleted", signedAsRoot)
	first.set("SITE1", "http://10.0.0.1:9000")
	first.set("SITE2", "http://10.0.0.2:9000")
	useKey(second.follow(setUp, 1))
	first.follow(setUp, 2, 3)
	first.await(setUp, 4)
	second.wantStatus(200, "GET /photos/deleted", signedAsRoot)
	second.wantStatus(403, "PUT /photos/new", signedAsRoot)
	first.wantStatus(204, "DELETE /photos/deleted", signedAsRoot)
	first.await(setUp, 4)
	second.wantStatus(404, "GET /photos/deleted", signedAsRoot)

	const failOver, resume = "guides/second-site.md#fail-over", "guides/second-site.md#continue-after-the-source-was-restored"
	first.follow(failOver, 1)
	second.wantStatus(200, "PUT /photos/new", signedAs(second.newKeyIn(second.follow(failOver, 2, 3))))
	first.wantStatus(200, "PUT /photos/late", signedAsRoot)
	first.until("partctl feed status | grep -q promoted")
	second.wantStatus(404, "GET /photos/late", signedAsRoot)

	const back = "guides/second-site.md#return-to-the-first-site"
	useKey(first.follow(back, 1))
	if out := first.run("partctl feed status"); strings.Contains(out, "site2") {
		t.Errorf("the first site still replicates:\n%s", out)
	}
	second.follow(back, 2)
	second.until("partctl feed status | grep -q diverged")
	if out := second.follow(resume, 1); !strings.Contains(out, "would delete 1 version") {
		t.Errorf("the preview lacks the late object:\n%s", out)
	}
	second.follow(resume, 2, 3)
	second.await(resume, 4)
	second.run("partctl bucket verify photos --target site1")
	first.follow(failOver, 2)
	first.wantStatus(200, "GET /photos/late", signedAsRoot)
	first.wantStatus(200, "GET /photos/kept", signedAsRoot)
	first.wantStatus(200, "GET /photos/new", signedAsRoot)
	first.wantStatus(200, "PUT /photos/back", signedAsRoot)

	// The old key and target are enough to replicate to the second site again.
	second.follow(back, 1)
	first.follow(setUp, 3)
	first.until("partctl feed status | grep -q diverged")
	first.follow(resume, 2, 3)
	first.await(resume, 4)
	second.wantStatus(200, "GET /photos/back", signedAsRoot)
}
