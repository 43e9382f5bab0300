package console

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

var screenshots = flag.String("screenshots", "", "write a picture of every view into this `directory`")

const desktopWidth, phoneWidth, screenHeight = 1280, 390, 800

func (b *browser) resize(width, height int, colours string) {
	b.call("Emulation.setDeviceMetricsOverride", object{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false}, nil)
	b.call("Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": colours}}}, nil)
}

// checkView checks the page, or its open dialog, on a phone and a desktop in both themes: contrast, width,
// and a name for every control. With -screenshots it writes NAME-{desk,phone}-{light,dark}.png.
// It leaves the browser at desktop size in the light theme.
func (b *browser) checkView(name string) {
	b.t.Helper()
	needName := []string{
		"button", "link", "textbox", "searchbox", "spinbutton", "combobox", "checkbox", "radio", "switch", "image", "dialog", "progressbar", "meter",
	}
	for _, screen := range []struct {
		name  string
		width int
	}{{"phone", phoneWidth}, {"desk", desktopWidth}} {
		for _, colours := range []string{"dark", "light"} {
			shot := name + "-" + screen.name + "-" + colours
			b.resize(screen.width, screenHeight, colours)
			if found := b.eval("probe.flaws()"); found != "" {
				b.t.Errorf("%s: %s", shot, found)
			}
			b.screenshot(shot)
		}
		spoken := b.spoken()
		for i, item := range spoken {
			if role, unnamed := strings.CutSuffix(item, ": "); unnamed && slices.Contains(needName, role) {
				b.t.Errorf("%s-%s: a %s has no name; it follows %q", name, screen.name, role, spoken[max(0, i-4):i])
			}
		}
	}
}

// spoken is what a screen reader is given, in order: "role: name".
func (b *browser) spoken() (all []string) {
	type node struct {
		NodeID     string
		ChildIDs   []string
		Ignored    bool
		Role, Name struct{ Value string }
	}
	var tree struct{ Nodes []node }
	b.call("Accessibility.getFullAXTree", object{}, &tree)
	byID := map[string]node{}
	for _, n := range tree.Nodes {
		byID[n.NodeID] = n
	}
	var walk func(node)
	walk = func(n node) {
		if !n.Ignored {
			all = append(all, n.Role.Value+": "+n.Name.Value)
		}
		for _, child := range n.ChildIDs {
			walk(byID[child])
		}
	}
	walk(tree.Nodes[0])
	return all
}

// screenshot writes NAME.png if -screenshots is set. It shows the whole page, unless a dialog is open.
func (b *browser) screenshot(name string) {
	if *screenshots != "" {
		b.must(os.MkdirAll(*screenshots, 0o755))
		b.capture(filepath.Join(*screenshots, name+".png"), b.eval("!document.querySelector('dialog:modal')") == "true")
	}
}

func (b *browser) capture(file string, wholePage bool) {
	var shot struct{ Data []byte }
	b.call("Page.captureScreenshot", object{"captureBeyondViewport": wholePage}, &shot)
	b.must(os.WriteFile(file, shot.Data, 0o644))
}
