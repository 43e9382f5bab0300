package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

func TestClusterViewOfSixNodes(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 6)
	s.s3("PUT", "/photos", "")
	s.s3("PUT", "/photos?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	for _, key := range []string{"a", "b", "b"} {
		s.s3("PUT", "/photos/"+key, strings.Repeat("x", 1<<20))
	}
	s.s3("GET", "/photos/a", "")

	b.signIn(s.console(2)+"#/cluster", rootKey)
	b.awaitText("All 6 nodes are up", "2 drives or 2 nodes", "Objects 2 1 older version", "Data stored 3 MiB", "Usable capacity 4 TiB",
		"Current objects 2 MiB Old versions 1 MiB Incomplete uploads 0 B Parity 1.5 MiB Being freed 0 B Total on drives 4.5 MiB",
		"Nodes up 6 of 6", "Queued requests 0", "No forecast yet", s.Addrs(4).Peer, s.Dir(4), strings.Replace(s.Addrs(2).S3, "127.0.0.1", consoleHost, 1))
	b.await(`/Upload\s+[\d.]+ KiB\/s\s+Download\s+[\d.]+ KiB\/s/.test(document.body.innerText)`) // of another node
	b.checkView("cluster-healthy")

	s.Must(s.Kill(4))
	b.awaitText("Degraded", "node4 is down; all data can be read.", "Nodes up 5 of 6", "1 drive or 1 node")
	b.await(js(`(row => row.includes('Down') && row.includes(%s))(document.querySelector('.nodes tbody tr').innerText)`, s.Addrs(4).Peer))
	b.checkView("cluster-degraded")

	// Without quorum the console has nothing new to show, but the status page has.
	for _, node := range []int{3, 5, 6} {
		s.Must(s.Kill(node))
	}
	b.open("http://" + s.Addrs(2).Admin)
	b.awaitText("Unavailable. 4 of 6 nodes are down", "S3 endpoint: http://"+s.Addrs(2).S3, s.Addrs(1).Peer)
	b.awaitNoText("MiB stored")
}

func TestClusterView(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 1)
	b.run("one node", func(b *browser) {
		b.signIn(s.console(1)+"#/cluster", rootKey)
		b.awaitText("The node is up", "Objects 0", "Nodes up 1 of 1", "A drive failure will lose data.", "Scheme One copy")
		b.awaitNoText("Can rebuild")
		b.checkView("cluster-single")
	})
	b.run("settings", func(b *browser) {
		_, err := admin.ChangeSettings.Call(t.Context(), s.admin, admin.SettingsChange{Set: map[string]string{"max_buckets": "77"}})
		s.Must(err)
		b.signIn(s.console(1)+"#/cluster", rootKey)
		b.awaitText("Show settings")
		b.eval(`[...document.querySelectorAll('summary')].find(s => s.innerText === 'Show settings').click()`)
		b.awaitText("max_buckets 77 Cluster", "s3_region us-east-1 Default")
		b.checkView("cluster-settings")
	})
	b.run("without permission", func(b *browser) {
		b.signIn(s.console(1)+"#/cluster", s.newUser("guest"))
		b.awaitText("admin:ViewCluster", "partctl policy attach admin --user usr-guest", "S3 endpoint")
		b.checkView("cluster-denied")
		s.Must(s.admin.AttachPolicy(t.Context(), admin.Attachment{Policy: "admin", User: "usr-guest"}))
		b.refresh()
		b.awaitText("The node is up")
	})

	// The rest uses the real console with a simulated overview.
	simulated := &service{now: thousand()}
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addrs(1).Console}))
	mux.Handle("/api/admin/", http.StripPrefix("/api/admin", withoutToken(simulated.handler(server.Access{}))))
	proxy := httptest.NewServer(mux)
	defer proxy.Close()
	b.signIn(proxy.URL+"/#/cluster", rootKey)
	show := func(c *cluster) {
		simulated.become(c)
		b.refresh()
	}

	b.run("a thousand nodes", func(b *browser) {
		b.awaitText("Nodes up 997 of 1,000", "Showing 12 of 1,000 nodes", "8 drives, 128 TiB 8 draining", "Node slow")
		b.checkView("cluster-thousand")
		b.click("Show more")
		b.awaitText("Showing 112 of 1,000 nodes")
		b.fill("Filter nodes", "node100")
		b.awaitText("Showing 2 of 2 nodes", "10.0.3.232:7071")
		b.click("8 drives")
		show(thousand().without(5))
		b.awaitText("Nodes up 996 of 1,000", "Showing 2 of 2 nodes")
		b.await("document.activeElement.matches('.nodes details[open] > summary')")
		b.fill("Filter nodes", "")
	})
	b.run("commands follow the findings", func(b *browser) {
		for _, down := range []int{4, 5} {
			show(well(6, 3).without(down))
			want := fmt.Sprint("docker compose start node", down)
			if got := b.copied(func() { b.click("Copy " + want) }); got != want {
				b.t.Errorf("copied %q, want %q", got, want)
			}
		}
		b.awaitText("node5 is down or cut off", "Last resort. Use this only if", "19 groups with reduced redundancy", "Full in 175 days", "Healing 41 %, 472.0 GiB and 53 minutes left", `Created key: user "usr-backup"`)
		b.awaitText("Last complete backup: 3 hours ago (backup 12 in /mnt/backup/cluster)")
		b.checkView("cluster-busy")
	})
	b.run("a drive is called a drive", func(b *browser) {
		show(withDriveDown())
		b.awaitText("Drive down")
	})
	b.run("names stay text", func(b *browser) {
		show(hostile())
		b.awaitText(markup+" is down", "docker compose start "+terminal.Word(markup))
		b.await("!document.querySelector('main img, main script')")
		b.checkView("cluster-hostile")
	})
	b.run("marks stale figures", func(b *browser) {
		show(&cluster{err: fmt.Errorf("node is starting: %w", admin.ErrUnavailable)})
		b.awaitText("Out of date", "Node is starting", "Nodes up 5 of 6")
		b.checkView("cluster-stale")
		b.reload()
		b.awaitText("Temporarily unavailable")
		simulated.become(&cluster{})
		b.awaitText("No nodes yet") // it tries again by itself
		b.checkView("cluster-forming")
	})
}

// withoutToken hides the console's session token from an admin API that has no tokens.
func withoutToken(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Authorization")
		next.ServeHTTP(w, r)
	})
}
