// Package console tests the console and the status page in Chromium. The console runs on real nodes.
// The status page is served by its real handler with simulated cluster data.
package console

import (
	"bufio"
	_ "embed"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testwait"
)

// waitTimeout limits every wait. It is not a performance requirement.
var waitTimeout = time.Minute

func TestMain(m *testing.M) {
	flag.DurationVar(&waitTimeout, "patience", waitTimeout, "fail a wait after this `duration`")
	m.Run()
}

// consoleHost resolves to loopback in the browser. Unlike localhost, it is not a secure context.
const consoleHost = "console.test"

//go:embed testdata/probe.js
var probe string

// browser is one tab of a Chromium that reaches nothing but loopback. It speaks the DevTools
// protocol over two pipes: messages of JSON that end with a zero byte.
type browser struct {
	t       testing.TB
	to      *os.File
	from    *os.File
	answers *bufio.Reader
	calls   int
	session string

	requests   []string // URLs that the page asked for
	complaints []string // exceptions, and breaches of the page's policy
	netError   string   // why the last request without a response failed

	chooser   int    // the file input that last opened a file chooser
	downloads string // directory
	saved     savedFile
}

// savedFile is the latest download.
type savedFile struct{ guid, name, state string }

type object = map[string]any

// findBrowser leaves out a snap, which cannot read the tests' files in /tmp.
func findBrowser() (string, error) {
	for _, name := range []string{"chromium", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil && !strings.HasPrefix(path, "/snap/") {
			return path, nil
		}
	}
	return "", errors.New("there is no chromium or google-chrome in PATH that is not a snap")
}

// startBrowser starts a browser that ends with the test. The test fails if a page throws an exception,
// breaks its content security policy or requests anything from another host.
func startBrowser(t testing.TB) *browser {
	program, err := findBrowser()
	if err != nil {
		t.Skip("SKIPPED:", err)
	}
	b := &browser{t: t, downloads: t.TempDir()}
	reads, to, err := os.Pipe()
	b.must(err)
	from, writes, err := os.Pipe()
	b.must(err)
	b.to, b.from, b.answers = to, from, bufio.NewReader(from)
	profile, err := os.MkdirTemp("", "console-") //nolint:usetesting // a socket in it needs a short path
	b.must(err)
	cmd := exec.Command(program, "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars",
		"--remote-debugging-pipe", "--user-data-dir="+profile, "--no-first-run", "--no-proxy-server",
		"--disable-background-networking", "--disable-component-update",
		"--host-resolver-rules=MAP "+consoleHost+" 127.0.0.1, MAP *."+websiteDomain+" 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "about:blank")
	cmd.Env = append(os.Environ(), "HOME="+profile, "TMPDIR="+profile)
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{reads, writes}, &syscall.SysProcAttr{Setpgid: true}
	chromium := testprocess.Spawn(t, cmd, testprocess.Options{Log: os.DevNull})
	reads.Close()
	writes.Close()
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		chromium.Wait()
		to.Close()
		from.Close()
		os.RemoveAll(profile)
	})
	t.Cleanup(func() {
		b.t = t
		b.checkConduct()
	})
	b.call("Browser.setDownloadBehavior", object{"behavior": "allowAndName", "downloadPath": b.downloads, "eventsEnabled": true}, nil)
	b.newTab()
	return b
}

// newTab opens a tab and switches to it. To switch back, restore b.session.
func (b *browser) newTab() {
	b.session = ""
	var tab struct{ TargetID, SessionID string }
	b.call("Target.createTarget", object{"url": "about:blank"}, &tab)
	b.call("Target.attachToTarget", object{"targetId": tab.TargetID, "flatten": true}, &tab)
	b.session = tab.SessionID
	for _, domain := range []string{"Runtime", "Log", "Network", "Page"} {
		b.call(domain+".enable", object{}, nil)
	}
	b.call("Emulation.setFocusEmulationEnabled", object{"enabled": true}, nil)
	b.call("Page.setInterceptFileChooserDialog", object{"enabled": true}, nil)
	b.call("Page.addScriptToEvaluateOnNewDocument", object{"source": probe, "runImmediately": true}, nil)
	b.resize(desktopWidth, screenHeight, "light")
}

// checkConduct reports the complaints and the requests to other hosts since it was last called.
func (b *browser) checkConduct() {
	b.t.Helper()
	foreign := slices.DeleteFunc(b.requests, func(address string) bool {
		u, err := url.Parse(address)
		return err == nil && (u.Scheme == "data" || strings.HasPrefix(address, pdfViewer) || u.Hostname() == "127.0.0.1" || u.Hostname() == consoleHost ||
			strings.HasSuffix(u.Hostname(), "."+websiteDomain))
	})
	if len(foreign)+len(b.complaints) > 0 {
		b.t.Errorf("requests elsewhere: %q; complaints: %q", foreign, b.complaints)
	}
	b.requests, b.complaints = nil, nil
}

// run runs a subtest in this browser.
func (b *browser) run(name string, test func(*browser)) bool {
	parent := b.t.(*testing.T)
	defer func() { b.t = parent }()
	return parent.Run(name, func(t *testing.T) {
		b.t = t
		defer b.checkConduct()
		test(b)
	})
}

func (b *browser) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *browser) call(method string, params object, result any) {
	b.t.Helper()
	b.must(b.try(method, params, result))
}

// send makes a call without waiting for its result, and returns its ID.
func (b *browser) send(method string, params object) int {
	b.t.Helper()
	b.calls++
	request, _ := json.Marshal(object{"id": b.calls, "sessionId": b.session, "method": method, "params": params})
	_, err := b.to.Write(append(request, 0))
	b.must(err)
	return b.calls
}

// try makes a call, and notes what the browser reports before its answer.
func (b *browser) try(method string, params object, result any) error {
	b.t.Helper()
	id := b.send(method, params)
	b.from.SetReadDeadline(time.Now().Add(max(waitTimeout, time.Minute)))
	for {
		text, err := b.answers.ReadBytes(0)
		b.must(err)
		var m struct {
			ID                    int
			Method                string
			Params, Result, Error json.RawMessage
		}
		b.must(json.Unmarshal(text[:len(text)-1], &m))
		switch {
		case m.ID != id:
			b.note(m.Method, m.Params)
		case m.Error != nil:
			return fmt.Errorf("%s: %s", method, m.Error)
		case result == nil:
			return nil
		default:
			return json.Unmarshal(m.Result, result)
		}
	}
}

// note handles an event.
func (b *browser) note(event string, params json.RawMessage) {
	var p struct {
		Request                              struct{ URL string }
		Entry                                struct{ Source, Text string }
		Type, GUID, SuggestedFilename, State string
		ErrorText                            string
		BackendNodeID                        int
	}
	json.Unmarshal(params, &p) // other events use some of these names for other types
	switch event {
	case "Network.requestWillBeSent":
		b.requests = append(b.requests, p.Request.URL)
	case "Network.loadingFailed":
		b.netError = p.ErrorText
	case "Runtime.exceptionThrown":
		b.complaints = append(b.complaints, string(params))
	case "Log.entryAdded":
		// Chromium warns about every download over plain HTTP.
		if p.Entry.Source == "security" && !strings.Contains(p.Entry.Text, "over an insecure connection") {
			b.complaints = append(b.complaints, p.Entry.Text)
		}
	case "Page.javascriptDialogOpening":
		if p.Type != "beforeunload" {
			b.complaints = append(b.complaints, string(params))
		}
		b.send("Page.handleJavaScriptDialog", object{"accept": true})
	case "Page.fileChooserOpened":
		b.chooser = p.BackendNodeID
	case "Browser.downloadWillBegin":
		b.saved = savedFile{guid: p.GUID, name: p.SuggestedFilename}
	case "Browser.downloadProgress":
		if p.GUID == b.saved.guid {
			b.saved.state = p.State
		}
	}
}

// eval returns the value of a script as text, or what went wrong.
func (b *browser) eval(script string) string {
	var r struct {
		Result struct {
			Value       any
			Description string
		}
	}
	if err := b.try("Runtime.evaluate", object{"expression": script, "returnByValue": true, "awaitPromise": true}, &r); err != nil {
		return err.Error()
	}
	if r.Result.Value == nil {
		return "no value: " + r.Result.Description
	}
	return fmt.Sprint(r.Result.Value)
}

// js formats a script. Each %s becomes a JavaScript literal.
func js(format string, values ...any) string {
	literals := make([]any, len(values))
	for i, v := range values {
		literals[i], _ = json.Marshal(v)
	}
	return fmt.Sprintf(format, literals...)
}

// until waits until a condition holds. A failure shows what was expected and the text of the page.
func (b *browser) until(done func() bool, expected func() string) {
	b.t.Helper()
	reached := false
	err := testwait.Poll(waitTimeout, testwait.True(func() bool { reached = done(); return reached || len(b.complaints) > 0 }))
	if err != nil || !reached {
		b.screenshot("failed-" + strings.ReplaceAll(b.t.Name(), "/", "-"))
		b.t.Fatalf("%s; complaints: %q; last network error: %q; the page at %s:\n%s",
			expected(), b.complaints, b.netError, b.eval("location.href"), b.text())
	}
}

// await waits until a script is true.
func (b *browser) await(script string) {
	b.t.Helper()
	b.until(func() bool { return b.eval(script) == "true" }, func() string { return script + " is " + b.eval(script) })
}

func (b *browser) text() string { return b.eval("document.body.innerText") }

// awaitText waits until the page shows all the texts. Any run of white space matches any other.
func (b *browser) awaitText(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.await(js("probe.shows(%s)", text))
	}
}

func (b *browser) awaitNoText(text string) {
	b.t.Helper()
	b.await(js("!probe.shows(%s)", text))
}

// open loads a page, even if only the route in its URL differs from the current one.
func (b *browser) open(address string) {
	b.t.Helper()
	b.enterProxyPassword(address)
	if b.eval(js("window.left = true; new URL(%s).href.split('#')[0] === location.href.split('#')[0]", address)) == "true" {
		b.eval(js("history.pushState(null, '', %s); location.reload()", address))
	} else {
		var result struct{ ErrorText string }
		if b.call("Page.navigate", object{"url": address}, &result); result.ErrorText != "" {
			b.t.Fatalf("cannot load %s: %s", address, result.ErrorText)
		}
	}
	b.await("!window.left && document.title.includes('·')")
}

func (b *browser) reload() {
	b.t.Helper()
	b.eval("window.left = true")
	b.call("Page.reload", object{}, nil)
	b.await("!window.left && document.title.includes('·')")
}

// goTo changes the route without loading the page again: b.goTo("#/cluster"). It returns once the
// page has left the previous view.
func (b *browser) goTo(route string) {
	b.t.Helper()
	b.eval(js("probe.goTo(%s)", route))
	b.awaitRoute()
}

// awaitRoute waits until the page has handled a change of route, which the browser reports in a later task.
func (b *browser) awaitRoute() {
	b.t.Helper()
	b.await("!window.probe?.leaving")
}

// refresh has the page ask now, as it does when its tab is looked at again.
func (b *browser) refresh() { b.eval("document.dispatchEvent(new Event('visibilitychange'))") }
