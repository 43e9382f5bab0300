package console

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

// One browser serves all: its start takes longer than they do.
func TestStatusPage(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b := startBrowser(t)
	for name, try := range map[string]func(*browser){
		"shows every cluster on every screen": showsEveryCluster,
		"works by keyboard":                   worksByKeyboard,
		"speaks of health first":              speaksOfHealthFirst,
		"asks for a token":                    asksForAToken,
		"is not green without an answer":      isNotGreenWithoutAnAnswer,
		"takes no markup":                     takesNoMarkup,
		"uploads from another origin":         uploadsFromAnotherOrigin,
	} {
		b.run(name, try)
	}
}

// visit opens the status page of a cluster.
func (b *browser) visit(c *cluster, access server.Access) (*service, *httptest.Server) {
	s := &service{now: c}
	listener := httptest.NewServer(s.handler(access))
	b.t.Cleanup(listener.Close)
	b.open(listener.URL)
	return s, listener
}

func showsEveryCluster(b *browser) {
	for _, tc := range []struct {
		name    string
		cluster *cluster
		shows   []string
	}{
		{"well", well(6, 3), []string{"Healthy. All 6 nodes are up; all data can be read.", "Fault tolerance: 2 drives, 2 nodes or 1 zone.", "68% of 96 TiB", "Full in 210 days", "1,204,551", "5 days left", `Created key: user "usr-backup"`, "1,000 served",
			"Last complete backup: 3 hours ago (backup 12 in /mnt/backup/cluster)",
			"803,112 objects, 44 TiB stored", "S3 endpoint: https://s3.example.com", "node2 10.0.0.2:7071 /mnt/drive1 (5 TiB free", "MiB/s out"}},
		{"young", young(), []string{"No forecast yet"}},
		{"degraded", well(6, 3).without(4), []string{"Degraded. node4 is down; all data can be read.", "Fault tolerance: 1 drive or 1 node.", "address 10.0.0.4:7071, drives /mnt/drive2", "Last resort. Use this only if", "node4 is down or cut off", "19 groups with reduced redundancy", "docker compose start node4", "41 %, 472.0 GiB and 53 minutes left", "5 of 6 up"}},
		{"leaderless", leaderless(), []string{"Unavailable. 3 of 6 nodes are down; all reads and writes are refused.", "docker compose start node1", "812 failed"}},
		{"thousand", thousand(), []string{"997 of 1,000 up", "node641 down", "node900 node slow", "for 12 min", "node100 draining"}},
		{"drive", withDriveDown(), []string{"node2 drive down"}},
		{"hostile", hostile(), []string{markup + " is down", "docker compose start " + terminal.Word(markup)}},
		{"empty", &cluster{}, []string{"Unavailable.", "No events yet."}},
	} {
		b.visit(tc.cluster, server.Access{})
		text := b.text()
		for _, want := range tc.shows {
			if !strings.Contains(text, want) {
				b.t.Errorf("%s: the page lacks %q:\n%s", tc.name, want, text)
			}
		}
		b.checkView("status-" + tc.name)
	}
}

func worksByKeyboard(b *browser) {
	s, _ := b.visit(thousand(), server.Access{})
	b.eval(`var controls = [...document.querySelectorAll('button, summary')].filter(e => e.checkVisibility())`)
	for i := 0; b.eval(fmt.Sprintf("%d < controls.length", i)) == "true"; i++ {
		b.press("Tab")
		b.await(fmt.Sprintf("document.activeElement === controls[%d] && getComputedStyle(document.activeElement).outlineStyle === 'solid'", i))
		if i == 1 { // after partctl doctor
			b.eval(`var copied; document.addEventListener('copy', () => copied = getSelection().toString())`)
			b.press("Enter")
			b.await("copied === 'docker compose start node217'")
		}
	}
	b.press("Enter")
	b.awaitText("node1000 10.0.3.232:7071")

	s.become(thousand().without(5))
	b.refresh()
	b.awaitText("996 of 1,000 up")
	if b.eval("document.activeElement === controls.at(-1) && controls.at(-1).parentElement.open") != "true" {
		b.t.Error("news took the focus away, or closed a list")
	}
}

func speaksOfHealthFirst(b *browser) {
	s, _ := b.visit(well(6, 3).without(4), server.Access{})
	spoken := b.spoken()
	first := slices.IndexFunc(spoken, func(s string) bool { return strings.HasPrefix(s, "heading:") || strings.HasPrefix(s, "StaticText:") })
	if first < 0 || !strings.HasPrefix(spoken[first], "heading: Degraded. node4 is down") ||
		!slices.Contains(spoken, "button: Copy docker compose start node4") || slices.Contains(spoken, "image: ") {
		b.t.Errorf("a screen reader gets: %q", spoken)
	}

	b.eval(`var announced = 0; for (const live of document.querySelectorAll('[aria-live]'))
		new MutationObserver(() => announced++).observe(live, {subtree: true, childList: true, characterData: true})`)
	later := well(6, 3).without(4)
	later.look.Work[0].Paused = true
	s.become(later)
	b.refresh()
	if b.awaitText("paused"); b.eval("announced") != "0" {
		b.t.Error("the same health was announced again")
	}
	s.become(well(6, 3))
	b.await("announced > 0 && document.title === 'Healthy · Partstore'") // by itself
}

func asksForAToken(b *browser) {
	file := filepath.Join(b.t.TempDir(), "tokens")
	b.must(os.WriteFile(file, []byte("desk read SECRET-für-the-desk\nscraper metrics SECRET-of-the-scraper\n"), 0o600))
	_, listener := b.visit(well(6, 3), server.Access{TokensFile: file})
	b.awaitText("This page needs a token.")
	for _, step := range [][2]string{{"wrong", "token is not valid"}, {"SECRET-of-the-scraper", "may only scrape"}, {"SECRET-für-the-desk", "Healthy."}} {
		b.call("Input.insertText", object{"text": step[0]}, nil)
		b.press("Enter")
		b.awaitText(step[1])
	}
	if kept := b.eval("document.documentElement.outerHTML + document.cookie + JSON.stringify(localStorage) + token.value") + fmt.Sprint(b.requests); strings.Contains(kept, "SECRET") {
		b.t.Errorf("the token is in the page, a URL or lasting storage: %s", kept)
	}
	b.open(listener.URL)
	b.awaitText("Healthy.")
	b.press("Tab")
	b.press("Enter")
	b.await("sessionStorage.length === 0 && !document.body.innerText.includes('node1')")
	b.awaitNoText("Last complete backup")
}

func isNotGreenWithoutAnAnswer(b *browser) {
	s, listener := b.visit(well(6, 3), server.Access{})
	s.become(&cluster{err: fmt.Errorf("node is starting: %w", admin.ErrUnavailable)})
	b.refresh()
	b.awaitText("No response. Node is starting")
	listener.Close()
	b.refresh()
	b.awaitText("No response. This node cannot be reached.")
	b.awaitText("The data below is from")
	b.awaitNoText("Last complete backup") // its age would no longer be true
}

func takesNoMarkup(b *browser) {
	b.visit(hostile(), server.Access{})
	if got := b.eval("document.body.querySelectorAll('img, script').length"); got != "0" {
		b.t.Errorf("%s elements were made of names", got)
	}
	before := b.complaints
	if got := b.eval("document.body.innerHTML = '<b>x</b>'"); !strings.Contains(got, "TrustedHTML") {
		b.t.Errorf("the policy lets a script write markup: %s", got)
	}
	b.text() // by now the browser has complained of that
	b.complaints = before
}
