package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestMonitorANode(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.run("partctl user create archivist")
	for ref, want := range map[string]string{
		"guides/monitoring.md#check-health":               "no_redundancy",
		"guides/monitoring.md#find-the-source-of-load":    "REQUESTS",
		"guides/monitoring.md#find-who-changed-something": "user-changed",
		"guides/monitoring.md#collect-a-support-bundle":   ".tar.gz",
	} {
		if out := m.follow(ref); !strings.Contains(out, want) {
			t.Errorf("docs/%s does not print %q:\n%s", ref, want, out)
		}
	}
}

func TestControlAdminAccess(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 1, 1, "admin_local_access: open")
	m, remote := all[0], all[1]
	const change = "setpriv --reuid 65534 --regid 65534 --clear-groups partctl repair resume"
	m.run(change)
	m.follow("guides/admin-access.md#restrict-an-existing-cluster")
	if out, err := m.try(change); err == nil {
		t.Errorf("another account can still make changes:\n%s", out)
	}

	m.follow("guides/admin-access.md#create-tokens")
	token := strings.TrimSpace(m.run(`awk '$1 == "prometheus" {print $3}' /etc/partstore/tokens`))
	scrape := "curl -sS -o /dev/null -w '%{http_code}' -H 'Authorization: Bearer " + token + "' http://10.0.0.1:7073/metrics"
	remote.until("test $(" + scrape + ") = 200")
	m.run("sed -i /^prometheus/d /etc/partstore/tokens")
	remote.until("test $(" + scrape + ") = 401")
}
