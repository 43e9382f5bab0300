package manual

import (
	"strings"
	"testing"
)

func TestSecondSite(t *testing.T) {
	t.Parallel()
	need(t, "aws")
	const setUp = "guides/second-site.md#set-up-replication"
	sites := machines(t, 2)
	for _, m := range sites {
		m.run("systemctl start partstore && partctl wait --for healthy")
		m.run("export AWS_DEFAULT_REGION=us-east-1 $(partd config keys --data-dir /var/lib/partstore/data)")
	}
	replicate := func(from, to *machine, url string) {
		id, secret := to.newKeyIn(to.follow(setUp, 1))
		from.set("SITE2", url)
		from.set("REPLICA_KEY", id)
		from.set("REPLICA_SECRET", secret)
		from.follow(setUp, 2, 3)
	}
	first, second := sites[0], sites[1]
	first.run("partctl bucket create photos")
	first.wantStatus(200, "PUT /photos/kept", signedAsRoot)
	first.wantStatus(200, "PUT /photos/deleted", signedAsRoot)
	replicate(first, second, "http://10.0.0.2:9000")
	first.await(setUp, 4)
	second.wantStatus(200, "GET /photos/deleted", signedAsRoot)
	second.wantStatus(403, "PUT /photos/new", signedAsRoot)
	first.wantStatus(204, "DELETE /photos/deleted", signedAsRoot)
	first.await(setUp, 4)
	second.wantStatus(404, "GET /photos/deleted", signedAsRoot)

	const failOver, resume = "guides/second-site.md#fail-over", "guides/second-site.md#continue-after-the-source-was-restored"
	first.follow(failOver, 1)
	second.follow(failOver, 2)
	second.wantStatus(200, "PUT /photos/new", signedAsRoot)
	first.wantStatus(200, "PUT /photos/late", signedAsRoot)
	first.until("partctl feed status | grep -q promoted")
	second.wantStatus(404, "GET /photos/late", signedAsRoot)

	first.follow("guides/second-site.md#return-to-the-first-site")
	if out := first.run("partctl feed status"); strings.Contains(out, "site2") {
		t.Errorf("the first site still replicates:\n%s", out)
	}
	replicate(second, first, "http://10.0.0.1:9000")
	second.until("partctl feed status | grep -q diverged")
	if out := second.follow(resume, 1); !strings.Contains(out, "would delete 1 version") {
		t.Errorf("the preview lacks the late object:\n%s", out)
	}
	second.follow(resume, 2, 3)
	second.await(resume, 4)
	second.follow(failOver, 1)
	first.follow(failOver, 2)
	first.wantStatus(200, "GET /photos/late", signedAsRoot)
	first.wantStatus(200, "GET /photos/kept", signedAsRoot)
	first.wantStatus(200, "GET /photos/new", signedAsRoot)
	first.wantStatus(200, "PUT /photos/back", signedAsRoot)
}
