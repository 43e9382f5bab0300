package main

import (
	"context"
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func wantOnScreen(t *testing.T, screen string, want ...string) {
	t.Helper()
	if width := text.LongestLineLen(strings.ReplaceAll(screen, "\r", "")); width > 100 {
		t.Errorf("%d columns:\n%s", width, screen)
	}
	for _, piece := range want {
		if !strings.Contains(screen, piece) {
			t.Errorf("no %q in:\n%s", piece, screen)
		}
	}
}

func TestTablesFitATerminal(t *testing.T) {
	f := newFakeCluster()
	for _, line := range []string{
		"node list", "drive list", "member list", "bucket list", "events", "status",
		"scrub status", "repair status", "lifecycle status", "gc status",
	} {
		status, screen, _ := typeAhead(t, f, "", false, strings.Fields(line)...)
		if status != 0 {
			t.Errorf("%s: status %d:\n%s", line, status, screen)
		}
		wantOnScreen(t, screen)
		_, piped, _ := partctl(t, f, strings.Fields(line)...)
		_, wide, _ := typeAhead(t, f, "", false, strings.Fields(line+" --wide")...)
		if strings.HasSuffix(line, "list") && !strings.Contains(strings.Join(strings.Fields(wide), " "), strings.Join(strings.Fields(piped), " ")) {
			t.Errorf("%s --wide:\n%s\nwant what a pipe gets:\n%s", line, wide, piped)
		}
	}
}

func TestTablesNeverCutAValue(t *testing.T) {
	id := strings.Repeat("f", 32)
	for key, want := range map[string]string{
		"it's a key":                      "(--wide adds OWNER)",
		"a\x1b b c d e f g h i j k l m n": "(--wide adds OWNER)",
		strings.Repeat("it's a key ", 6):  "OWNER  " + id,
		strings.Repeat("鍵 ", 25):          "OWNER  " + id,
	} {
		var screen strings.Builder
		table := newTable(narrowWriter{&screen}, "KEY", optional("OWNER"), "ID", "ERROR")
		table.AppendRow(row(terminal.Word(key), id, id, strings.Repeat("the node's down ", 12)+`"partctl node list"`))
		table.Render()
		wantOnScreen(t, screen.String(), terminal.Word(key), id, `"partctl node list"`, want)
		if got := strings.Count(screen.String(), "down"); got != 12 {
			t.Errorf("words were lost:\n%s", &screen)
		}
	}
}

type failingDrives struct{ *fakeCluster }

func (failingDrives) Nodes(context.Context) ([]admin.Node, error) {
	const model = "SAMSUNG MZQL27T6HBLA-00A07 with a heat sink"
	return []admin.Node{{Name: "storage-node-3", Alive: true, Stores: []admin.Store{
		{ID: layout.DriveID{1}, Dir: "/var/lib/partstore/data/store", State: admin.StoreUp, Duty: "in", FreeBytes: 3 << 40, SlowLatencySeconds: 1, Model: model, Serial: "S6CKNE0T100001"},
		{ID: layout.DriveID{2}, Dir: "/mnt/a b", State: admin.StoreDown, Duty: "out", Hung: true, Fault: "not responding", Model: "ST8000", Serial: "WKD0\n2"},
	}}}, nil
}

func TestDriveListNamesTheDiskToPull(t *testing.T) {
	f := failingDrives{newFakeCluster()}
	_, screen, _ := typeAhead(t, f, "", false, "drive", "list")
	wantOnScreen(t, screen, "storage-node-3:/var/lib/partstore/data/store  slow", "3.0 TiB", "S6CKNE0T100001", "'storage-node-3:/mnt/a b'", "hung", "ST8000", `$'WKD0\0122'`)
	_, piped, _ := partctl(t, f, "drive", "list")
	if header := strings.Join(strings.Fields(piped)[:9], " "); header != "DRIVE NODE STATUS STATE SLOTS ARRIVING LEAVING REASON PATH" || strings.Count(piped, "\n") != 3 {
		t.Errorf("a pipe gets:\n%s", piped)
	}
}
