package console

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// These methods find a control by its text or label: an exact match if there is one, otherwise the first
// whose name contains the text. They look only in the open modal dialog, if there is one, and wait until the
// control is visible, enabled and not busy.

// click clicks a button, link, tab, checkbox or radio button with the mouse.
func (b *browser) click(name string) {
	b.t.Helper()
	b.clickNear("", name)
}

// clickNear clicks the control with this name that is nearest to a text, such as the one in a table row.
func (b *browser) clickNear(text, name string) {
	b.t.Helper()
	b.until(func() bool {
		b.await(js("probe.aim(%s, %s)", name, text))
		var x, y float64
		_, err := fmt.Sscan(b.eval("probe.point"), &x, &y)
		b.must(err)
		for _, kind := range []string{"mousePressed", "mouseReleased"} {
			b.call("Input.dispatchMouseEvent", object{"type": kind, "x": x, "y": y, "button": "left", "clickCount": 1}, nil)
		}
		return b.eval("!!probe.target") != "true" // it is still set if the control moved or was replaced meanwhile
	}, func() string { return "every click misses " + name })
	b.awaitRoute()
}

// fill replaces the text of a field.
func (b *browser) fill(label, text string) {
	b.t.Helper()
	b.await(js("probe.focus(%s)", label))
	if text == "" {
		b.press("Backspace")
		return
	}
	b.typeText(text)
}

// typeText types into the focused control.
func (b *browser) typeText(text string) { b.call("Input.insertText", object{"text": text}, nil) }

// choose selects an option by its text or value, or sets a date field.
func (b *browser) choose(label, option string) {
	b.t.Helper()
	b.await(js("probe.set(%s, %s)", label, option))
}

// value returns the content of a field, or "true" or "false" for a checkbox or radio button.
func (b *browser) value(label string) string {
	b.t.Helper()
	b.await(js("!!probe.find('field', %s)", label))
	return b.eval(js("(e => ['checkbox', 'radio'].includes(e.type) ? e.checked : e.value)(probe.find('field', %s))", label))
}

var keyCodes = map[string]int{
	"Backspace": 8, "Tab": 9, "Enter": 13, "Escape": 27, " ": 32, "End": 35, "Home": 36,
	"ArrowLeft": 37, "ArrowUp": 38, "ArrowRight": 39, "ArrowDown": 40, "Delete": 46,
}

// press presses a key of keyCodes, optionally after "Shift+".
func (b *browser) press(key string) {
	b.t.Helper()
	key, shift := strings.CutPrefix(key, "Shift+")
	code, known := keyCodes[key]
	if !known {
		b.t.Fatalf("unknown key %q", key)
	}
	event := object{"key": key, "windowsVirtualKeyCode": code, "text": map[string]string{"Enter": "\r", " ": " "}[key]}
	if shift {
		event["modifiers"] = 8
	}
	for _, event["type"] = range []string{"keyDown", "keyUp"} {
		b.call("Input.dispatchKeyEvent", event, nil)
	}
}

// tabTo presses Tab until a button, link or field has the focus.
func (b *browser) tabTo(name string) {
	b.t.Helper()
	focused := js(`['button', 'field'].some(kind => { try { return probe.find(kind, %s) === document.activeElement } catch {} })`, name)
	b.until(func() bool {
		if b.eval(focused) == "true" {
			return true
		}
		b.press("Tab")
		return false
	}, func() string { return "Tab does not reach " + name })
}

// pickFiles clicks a button that opens a file chooser, and picks files or one directory.
func (b *browser) pickFiles(button string, paths ...string) {
	b.t.Helper()
	b.chooser = 0
	b.click(button)
	b.until(func() bool { b.eval("0"); return b.chooser != 0 }, func() string { return button + " opens no file chooser" })
	b.call("DOM.setFileInputFiles", object{"backendNodeId": b.chooser, "files": paths}, nil)
}

// drag moves files or directories over the middle of the first element that matches a CSS selector.
// Calling the result drops them.
func (b *browser) drag(selector string, paths ...string) (drop func()) {
	b.t.Helper()
	b.await(js("!!document.querySelector(%s)", selector))
	var x, y float64
	_, err := fmt.Sscan(b.eval(js(`(r => (r.left + r.right) / 2 + ' ' + (Math.max(r.top, 0) + Math.min(r.bottom, innerHeight)) / 2)
		(document.querySelector(%s).getBoundingClientRect())`, selector)), &x, &y)
	b.must(err)
	send := func(kind string) {
		data := object{"items": []object{}, "files": paths, "dragOperationsMask": 1}
		b.call("Input.dispatchDragEvent", object{"type": kind, "x": x, "y": y, "data": data}, nil)
	}
	send("dragEnter")
	send("dragOver")
	return func() { send("drop") }
}

// download waits for the download that an action starts, and returns the file's name and content.
func (b *browser) download(action func()) (name string, content []byte) {
	b.t.Helper()
	b.saved = savedFile{}
	action()
	b.until(func() bool { b.eval("0"); return b.saved.state == "completed" }, func() string { return fmt.Sprintf("the download is %+v", b.saved) })
	content, err := os.ReadFile(filepath.Join(b.downloads, b.saved.guid))
	b.must(err)
	return b.saved.name, content
}

// copied returns the text that an action copies. Plain HTTP has no clipboard API, so pages copy a selection.
func (b *browser) copied(action func()) string {
	b.t.Helper()
	b.eval(`probe.copied = null; window.addEventListener('copy', event => setTimeout(text => probe.copied = text, 0,
		event.clipboardData.getData('text/plain') || getSelection().toString()), {once: true})`)
	action()
	b.await("probe.copied !== null")
	return b.eval("probe.copied")
}
