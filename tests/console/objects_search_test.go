package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

const searchField = "Search by name"

// awaitFirstNames waits until the object browser's list starts with these names.
func (b *browser) awaitFirstNames(names ...string) {
	b.t.Helper()
	b.await(js("[...document.querySelectorAll('.object-browser td .named')].slice(0, %s).map(e => e.innerText).join('|') === %s",
		len(names), strings.Join(names, "|")))
}

// holdSecondBatch holds back the next request that continues a listing, as window.held.
func (b *browser) holdSecondBatch() {
	b.eval(`{ window.held = null; const proto = XMLHttpRequest.prototype, {open} = proto;
		proto.open = function (method, url) {
			open.call(this, method, url);
			if (!url.includes('start-after')) return;
			proto.open = open;
			this.send = () => { window.held = this; };
			this.abort = () => { this.aborted = true; this.onabort(); };
		} }`)
}

func TestSearchAndSort(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startProxiedSite(t, 1)
	s.s3("PUT", "/many", "")
	s.s3("PUT", "/many/x-oldest", "12")
	objectsFill(s, "many", 999, func(i int) string { return fmt.Sprintf("%03d.log", i) })
	s.s3("PUT", "/many/dir/a.log", "1") // the first batch ends inside this folder
	s.s3("PUT", "/many/dir/b.log", "1")
	s.s3("PUT", "/many/y-largest", "1234567890")
	b.signIn(s.console(1), rootKey)
	for _, part := range []struct {
		name string
		test func(*browser, *site)
	}{{"sort", sortWholeFolder}, {"interrupted", searchInterrupted}, {"limit", searchLimit}, {"actions", searchActions}, {"read-only", searchReadOnly}} {
		b.run(part.name, func(b *browser) {
			s.T = b.t
			defer func() { s.T = t }()
			part.test(b, s)
		})
	}
}

func sortWholeFolder(b *browser, s *site) {
	b.goTo(objectsRoute("many"))
	b.click("Sort by size")
	b.awaitText("Sorted the whole list: 1,002 items.")
	b.awaitFirstNames("dir/", "y-largest", "x-oldest", "000.log")
	b.click("Next")
	b.awaitFirstNames("197.log")
	b.click("Sort by size")
	b.awaitFirstNames("dir/", "000.log")
	b.choose("Sort order", "Name, Z to A")
	b.reload()
	b.awaitFirstNames("dir/", "y-largest", "x-oldest", "998.log")

	modified := func(key string) string { return s.s3As(rootKey, "HEAD", "/many/"+key, "").Header.Get("Last-Modified") }
	s.Eventually("an object is newer than all others", func() bool {
		s.s3("PUT", "/many/dir/a.log", "1")
		s.s3("PUT", "/many/500.log", "")
		return modified("dir/a.log") != modified("y-largest")
	})
	b.click("Sort by modified")
	b.awaitFirstNames("dir/", "500.log")
	b.click("dir/")
	b.awaitFirstNames("a.log", "b.log")
	b.click("Sort by modified")
	b.awaitFirstNames("b.log", "a.log")
	b.checkView("sort-date")
}

func searchInterrupted(b *browser, _ *site) {
	b.goTo(objectsRoute("many"))
	b.holdSecondBatch()
	b.fill(searchField, "IR")
	b.awaitText("Searching… 2 matches for “IR” in 1,000 objects so far.")
	b.awaitFirstNames("dir/", "dir/a.log")
	b.click("Stop")
	b.awaitText("Search stopped", "The list is incomplete.")
	b.checkView("search-stopped")
	b.click("Continue")
	b.awaitText("Search complete: 3 matches for “IR” in 1,003 objects.")
	b.awaitFirstNames("dir/", "dir/a.log", "dir/b.log")

	b.holdSecondBatch()
	b.fill(searchField, "largest")
	b.await("!!held")
	b.eval("held.onerror()")
	b.awaitText("The list is incomplete. Cannot reach the server.")
	b.awaitNoText("No matching objects")
	b.eval("dispatchEvent(new CustomEvent('uploaded', {detail: {bucket: 'many', key: '000.log'}}))")
	b.awaitText("Refresh to include the latest uploads.")
	b.click("Continue")
	b.awaitFirstNames("y-largest")

	b.holdSecondBatch()
	b.fill(searchField, "oldest")
	b.await("!!held")
	b.fill(searchField, "<b>.*")
	b.awaitText("Search complete: 0 matches for “<b>.*”", "No matching objects")
	b.await("held.aborted")
}

// searchLimit sorts with a limit of two results.
func searchLimit(b *browser, _ *site) {
	b.eval(`Promise.all(['scan', 'results'].map(name => import('./views/objects/' + name + '.js'))).then(([{Scan}, {results}]) => {
		const scan = new Scan({bucket: 'many', prefix: '', search: '', sort: '-size'}, '', 2);
		document.querySelector('main').replaceChildren(results(scan, page => '[' + page.map(e => e.key) + ']', new AbortController().signal));
	})`)
	b.awaitText("1,002 items. Only the first 2 are listed.", "[dir/,y-largest]")
}

func searchActions(b *browser, s *site) {
	const decomposed = "2026/Cafe\u0301 menu.txt"
	objectsVersionedBucket(s, "docs")
	for _, key := range []string{"café.txt", "team/" + decomposed, "team/cafés/a.txt", "team/cafés/b.txt", "team/other.txt"} {
		s.s3("PUT", objectPath("docs", key), key)
	}
	b.goTo(objectsRoute("docs", "prefix", "team/", "search", "CAFÉ"))
	b.awaitFirstNames(decomposed, "cafés/", "cafés/a.txt", "cafés/b.txt")
	b.awaitRows(4)
	b.click("Actions for cafés/a.txt")
	b.checkView("search-menu")
	if _, content := b.download(func() { b.press("Enter") }); string(content) != "team/cafés/a.txt" {
		b.t.Errorf("the download of a result is %q", content)
	}

	b.click("Select all")
	b.click("Select cafés/b.txt")
	b.awaitText("2 selected") // without the folder, which would include b.txt
	b.click("Select cafés/")
	b.awaitText("4 selected")
	b.checkView("search-selected")
	b.click("Delete")
	b.confirm("Delete 3 objects (", "Delete")
	b.awaitText("No matching objects")
	objectsExpect(s, "/docs/team/other.txt", "team/other.txt")

	b.resize(phoneWidth, screenHeight, "light")
	defer b.resize(desktopWidth, screenHeight, "light")
	b.click("Show deleted")
	b.awaitText("cafés/ Deleted", "cafés/b.txt Deleted")
	b.click("Select cafés/b.txt")
	b.click("Actions")
	b.click("Undelete")
	b.awaitNoText("cafés/ Deleted")
	objectsExpect(s, objectPath("docs", "team/cafés/b.txt"), "team/cafés/b.txt")
	b.fill("Filter by prefix", "20")
	b.awaitRows(1)
}

func searchReadOnly(b *browser, s *site) {
	s.s3("PUT", "/limited", "")
	s.s3("PUT", "/limited/team/2026/plan.txt", "ours")
	s.s3("PUT", "/limited/secret/plan.txt", "theirs")
	key := s.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "limited", Prefix: "team/", Access: admin.ReadOnly}})
	b.signIn(s.console(1)+objectsRoute("limited", "search", "plan"), key)
	b.awaitText("Access denied")
	b.goTo(objectsRoute("limited", "prefix", "team/", "search", "plan"))
	b.awaitText("Search complete: 1 match")
	b.click("Select all")
	b.click("Actions for 2026/plan.txt")
	b.awaitText("1 selected", "Share")
	for _, action := range []string{"Upload", "New folder", "Delete", "Rename", "Move", "Copy"} {
		b.awaitNoText(action)
	}
	b.await("!document.querySelector('.drop-area')")
	b.click("Clear selection")
	b.awaitNoText("1 selected")
}
