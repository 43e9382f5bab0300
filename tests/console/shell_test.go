package console

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
)

const signInPage = "document.title === 'Sign in · Partstore' && !document.querySelector('nav') && sessionStorage.length === 0"

func TestShell(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	var ahead atomic.Int64
	b, s := startBrowser(t), startSite(t, 1, func(cfg *node.Config) {
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})

	b.run("warns about plain HTTP", func(b *browser) {
		b.open("http://" + s.Addrs(1).Console)
		b.awaitText("Secret key")
		b.awaitNoText("not encrypted") // loopback is safe
		b.open(s.console(1))
		b.awaitText("This connection is not encrypted.")
		b.checkView("sign-in")
	})

	b.run("does not say which half of a key is wrong", func(b *browser) {
		var messages []string
		for _, key := range []accessKey{{rootKey.id, "wrong"}, {"unknown", rootKey.secret}} {
			b.open(s.console(1))
			b.submitKey(key)
			b.await("!!document.querySelector('form [role=alert]') && " + signInPage)
			messages = append(messages, b.eval("document.querySelector('form [role=alert]').innerText"))
			if got := b.value("Access key"); got != key.id {
				b.t.Errorf("the form kept %q, want %q", got, key.id)
			}
		}
		if messages[0] != messages[1] {
			b.t.Errorf("the messages differ: %q", messages)
		}
		b.checkView("sign-in-refused")
	})

	b.run("works by keyboard", func(b *browser) {
		b.open(s.console(1))
		b.await("document.activeElement === probe.find('field', 'Access key')")
		b.typeText(rootKey.id)
		b.press("Tab")
		b.typeText(rootKey.secret)
		b.press("Enter")
		b.awaitText("No buckets yet")
		b.checkView("buckets-empty")
		if kept := b.eval("document.documentElement.outerHTML + document.cookie + JSON.stringify([localStorage, sessionStorage])") +
			fmt.Sprint(b.requests); strings.Contains(kept, rootKey.secret) {
			b.t.Errorf("the secret is in the page, a URL or storage: %s", kept)
		}

		b.tabTo("Create bucket")
		b.await("getComputedStyle(document.activeElement).outlineStyle === 'solid'")
		b.press("Enter")
		b.await("document.activeElement === probe.find('field', 'Bucket name')")
		b.checkView("buckets-create")
		b.press("Escape")
		b.await("!document.querySelector('dialog:modal') && document.activeElement === probe.find('button', 'Create bucket')")
		b.press("Enter")
		b.fill("Bucket name", "by-keyboard")
		b.press("Enter")
		b.await("location.hash === '#/objects?bucket=by-keyboard'")
		s.s3("HEAD", "/by-keyboard", "")

		b.tabTo("Skip to content")
		b.press("Enter")
		b.await("document.activeElement.matches('main')")
		b.click("Buckets")
		b.awaitText("1 bucket")
		b.checkView("buckets")
	})

	// The browser may deliver input before the close event of a dialog. Here, that event never arrives.
	b.run("reopens a dialog immediately", func(b *browser) {
		b.signIn(s.console(1), rootKey)
		b.eval("addEventListener('close', event => event.stopImmediatePropagation(), true)")
		b.click("Create bucket")
		for how, dismiss := range map[string]func(string){"Escape": b.press, "Cancel": b.click, "Close": b.click} {
			b.fill("Bucket name", "abandoned")
			dismiss(how)
			b.await("!document.querySelector('dialog:modal') && document.activeElement === probe.find('button', 'Create bucket')")
			b.press("Enter")
			if got := b.eval("[...document.querySelectorAll('dialog')].map(d => d.open).join()"); got != "true" {
				b.t.Fatalf("after %s and Enter, want one dialog that is open, got [%s]", how, got)
			}
		}
	})

	b.run("remembers the theme", func(b *browser) {
		const background = "getComputedStyle(document.body).backgroundColor"
		b.signIn(s.console(1), rootKey)
		light := b.eval(background)
		b.click("Switch theme")
		b.reload()
		b.await(js(background+" !== %s", light))
		b.click("Switch theme")
		b.await(js(background+" === %s", light))
		b.resize(desktopWidth, screenHeight, "dark") // it follows the system again
		b.await(js(background+" !== %s", light))
		b.resize(desktopWidth, screenHeight, "light")
	})

	b.run("signs out", func(b *browser) {
		b.signIn(s.console(1)+"#/no-such-page", rootKey)
		b.awaitText("Page not found")
		token := b.eval("sessionStorage['partstore.session']")
		status := js("fetch('api/session', {headers: {'X-Partstore-Session': %s}}).then(r => r.status)", token)
		b.await(status + ".then(status => status === 200)")
		b.click("Sign out")
		b.await(status + ".then(status => status === 403)")
		b.await(signInPage)
		b.reload()
		b.await(signInPage)
	})

	b.run("works with blocked storage", func(b *browser) {
		var script struct{ Identifier string }
		b.call("Page.addScriptToEvaluateOnNewDocument", object{"source": `for (const name of ['localStorage', 'sessionStorage', 'BroadcastChannel'])
			Object.defineProperty(window, name, {get() { throw new DOMException('Blocked', 'SecurityError') }})`}, &script)
		defer b.reload()
		defer b.call("Page.removeScriptToEvaluateOnNewDocument", object{"identifier": script.Identifier}, nil)
		b.open(s.console(1))
		b.submitKey(rootKey)
		b.awaitText("Open by name")
		b.click("Switch theme")
		b.await("document.documentElement.dataset.theme === 'dark'")

		b.click("Connect a client") // Safari copies only while something is selected
		b.eval("addEventListener('copy', () => window.selected = String(getSelection()))")
		b.click("Copy endpoint")
		b.await("window.selected?.startsWith('http://') && document.activeElement === probe.find('button', 'Copy endpoint')")
		b.press("Escape")
		b.click("Sign out")
		b.awaitText("Secret key")
	})

	b.run("ends the session when the key is disabled", func(b *browser) {
		key := s.newUser("leaver")
		b.signIn(s.console(1), key)
		s.Must(s.admin.SetKey(t.Context(), key.id, true))
		b.goTo("#/cluster")
		b.awaitText("Your session has ended.")
		b.await(signInPage)
	})

	b.run("returns to the same page after the session expires", func(b *browser) {
		b.signIn(s.console(1)+"#/cluster", rootKey)
		b.awaitText("S3 endpoint")
		ahead.Store(int64(13 * time.Hour))
		b.refresh()
		b.awaitText("Your session has ended.")
		b.checkView("sign-in-expired")
		b.submitKey(rootKey)
		b.awaitText("S3 endpoint")
	})
}
