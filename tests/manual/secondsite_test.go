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
		from.await(setUp, 4)
	}
	first, second := sites[0], sites[1]
	first.run("partctl bucket create photos")
	first.wantStatus(200, "PUT /photos/kept", signedAsRoot)
	first.wantStatus(200, "PUT /photos/deleted", signedAsRoot)
	replicate(first, second, "http://10.0.0.2:9000")
	second.wantStatus(200, "GET /photos/deleted", signedAsRoot)
	second.wantStatus(403, "PUT /photos/new", signedAsRoot)
	first.wantStatus(204, "DELETE /photos/deleted", signedAsRoot)
	first.await(setUp, 4)
	second.wantStatus(404, "GET /photos/deleted", signedAsRoot)

	second.follow("guides/second-site.md#fail-over")
	second.wantStatus(200, "PUT /photos/new", signedAsRoot)
	first.wantStatus(200, "PUT /photos/late", signedAsRoot)
	first.until("partctl feed status | grep -q promoted")
	second.wantStatus(404, "GET /photos/late", signedAsRoot)

	first.follow("guides/second-site.md#return-to-the-first-site")
	if out := first.run("partctl feed status"); strings.Contains(out, "site2") {
		t.Errorf("the first site still replicates:\n%s", out)
	}
	first.wantStatus(204, "DELETE /photos/kept", signedAsRoot)
	first.wantStatus(204, "DELETE /photos/late", signedAsRoot)
	first.wantStatus(204, "DELETE /photos", signedAsRoot)
	replicate(second, first, "http://10.0.0.1:9000")
	first.follow("guides/second-site.md#fail-over")
	first.wantStatus(200, "GET /photos/kept", signedAsRoot)
	first.wantStatus(200, "GET /photos/new", signedAsRoot)
	first.wantStatus(200, "PUT /photos/back", signedAsRoot)
}
