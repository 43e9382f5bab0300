package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/node/ops/server"
)

// typeAhead runs partctl on a pseudo-terminal on which answer was typed. It returns the exit status,
// the screen, and whether a request other than a preview tried to change the cluster.
func typeAhead(t *testing.T, f testadmin.Cluster, answer string, redirected bool, args ...string) (status int, screen string, changed bool) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("SKIPPED: there are no terminals here: %v", err)
	}
	defer keyboard.Close()
	must(unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	must(err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	_, err = keyboard.WriteString(answer + "\nn\n") // a second question would be declined
	must(err)
	shown := make(chan string)
	go func() {
		b, _ := io.ReadAll(keyboard) // it ends with an error when tty is closed
		shown <- string(b)
	}()

	var changes atomic.Bool
	api := testadmin.Handler(f, server.Config{Access: server.Access{Token: "sesame"}})
	listener := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.URL.Query().Get("dry_run") != "true" {
			changes.Store(true)
		}
		api.ServeHTTP(w, r)
	}))
	defer listener.Close()
	var out io.Writer = tty
	if redirected {
		out = io.Discard
	}
	env := map[string]string{addressEnv: listener.URL, tokenEnv: "sesame"}
	status = runWithInput(t.Context(), args, tty, out, tty, func(name string) string { return env[name] })
	must(tty.Close())
	return status, <-shown, changes.Load()
}

func TestDestructiveCommandsAskOnATerminal(t *testing.T) {
	drive, upload := layout.DriveID{0xfe}.String(), newFakeCluster().upload
	const override = " --override allow-data-loss"
	for _, tc := range []struct {
		line, will, did string
		needsYes        bool // in a script
	}{
		{"drive replace " + drive + override, "node1:/mnt/b (ID " + drive + ") dead", "Marked drive node1:/mnt/b", false},
		{"drive out " + drive + override, "Problem: too few nodes", "Marked drive node1:/mnt/b", false},
		{"drive drain " + drive + override, "moves all data off", "Started to drain drive", false},
		{"scheme set 1+0" + override, "a drive failure loses data", "now uses scheme 1+0", false},
		{"scheme set 8+3 --force", "Problem: no room", "now uses scheme 8+3", false},
		{"node decommission node2", "removes node node2 from the cluster", "Removed node node2", true},
		{"node replace node2 node3", "Data to rebuild", "Marked the drives of node node2 dead", true},
		{"node demote node2 --force", "may not tolerate", "Demoted node node2", false},
		{"member remove node2", "removes node node2 from the registry", "Removed node node2", true},
		{"member reset gone1", "role of node gone1", "now chooses the role", false},
		{"upload abort photos a_b " + upload.ID.String(), "'photos/a b', and permanently deletes 5.0 MiB", "Aborted the upload", true},
		{"upload abort --older-than 7d", "aborts 1 uploads", "Aborted 1 uploads", true},
		{"upgrade --release", "no longer downgrade", "moves to the next version", false},
		{"cluster bootstrap", "Check that its drive is mounted", "Created cluster", true},
	} {
		t.Run(tc.line, func(t *testing.T) {
			try := func(answer string, redirected bool, more ...string) (int, string, bool) {
				f, args := newFakeCluster(), strings.Fields(tc.line)
				f.upload = upload
				for i := range args {
					args[i] = strings.ReplaceAll(args[i], "_", " ")
				}
				return typeAhead(t, f, answer, redirected, append(args, more...)...)
			}
			status, screen, changed := try("", false)
			if question, _, asked := strings.Cut(screen, "[y/N]"); status != 1 || changed || !asked || !strings.Contains(question, tc.will) || strings.Contains(screen, tc.did) {
				t.Errorf("without an answer: status %d, changed %t:\n%s", status, changed, screen)
			}
			status, screen, changed = try("y", false)
			if _, after, _ := strings.Cut(screen, "[y/N]"); status != 0 || !changed || !strings.Contains(after, tc.did) {
				t.Errorf("after yes: status %d, changed %t:\n%s", status, changed, screen)
			}
			if status, screen, changed = try("n", false, "--yes"); status != 0 || !changed || strings.Contains(screen, "[y/N]") {
				t.Errorf("with --yes: status %d, changed %t:\n%s", status, changed, screen)
			}
			if status, screen, changed = try("n", true); status != 0 || changed == tc.needsYes || strings.Contains(screen, "[y/N]") {
				t.Errorf("in a script: status %d, changed %t:\n%s", status, changed, screen)
			}
		})
	}
}

// The fake cluster cannot carry these out, so only the refusal is checked.
func TestDeletionsAskOnATerminal(t *testing.T) {
	for _, line := range []string{
		"user delete usr-1", "group delete staff", "policy delete reports", "domain unbind a.example.com", "migrate catch-up --delete --bucket photos",
	} {
		args := strings.Fields(line)
		status, screen, changed := typeAhead(t, newFakeCluster(), "n", false, args...)
		if status != 1 || changed || !strings.Contains(screen, args[len(args)-1]) || !strings.Contains(screen, "[y/N]") {
			t.Errorf("%s: status %d, changed %t:\n%s", line, status, changed, screen)
		}
	}
}

func TestHarmlessOrRefusedCommandsDoNotAsk(t *testing.T) {
	drive := layout.DriveID{0xfe}.String()
	for line, want := range map[string]int{
		"drive in " + drive: 0, "drive replace " + drive: 4, "drive replace --dry-run --override allow-data-loss " + drive: 0,
		"scheme set 4+2": 0, "scheme set 8+3": 4, "node promote node2": 0, "upload abort --older-than 7d --bucket music": 0,
	} {
		status, screen, changed := typeAhead(t, newFakeCluster(), "y", false, strings.Fields(line)...)
		if status != want || want != 0 && changed || strings.Contains(screen, "[y/N]") {
			t.Errorf("%s: status %d, changed %t:\n%s", line, status, changed, screen)
		}
	}
}
