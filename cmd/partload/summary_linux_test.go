package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// inTerminal returns what a command line prints on a pseudo-terminal.
func inTerminal(t *testing.T, line string) string {
	t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer screen.Close()
	if err := unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer tty.Close()
		run(t.Context(), strings.Fields(line), tty, tty, variables(testKey))
	}()
	shown, _ := io.ReadAll(screen) // ends with EIO when tty is closed
	return strings.ReplaceAll(string(shown), "\r\n", "\n")
}

func TestATerminalGetsTheSummaryAndAPipeTheCounters(t *testing.T) {
	book := " --ledger " + file(t, "")
	line := "--workload upload --ops 6 --clients 1 --parts 1 --part-size 10 --slo p99<1us --endpoint " + startFake(t, &fakeServer{}) + book
	const counters = "\nwrong_bytes 0  lost_part 0  false_404 0  false_hit 0  lost_object 0  foreign_part 0  cut_body 0  " +
		"stale_read 0  stale_list 0  skipped_key 0  duplicate 0  \n"
	expectText(t, inTerminal(t, line), `\nThroughput: .*\nLatency: .*\nMISSED: .*\n +No data was read back.\n$`)
	expectText(t, inTerminal(t, line+" -o table"), counters, "partload: objectives missed")
	expectText(t, inTerminal(t, "verify"+book), `\nThroughput: .*\nLatency: .*\nOK: `)

	var piped strings.Builder
	run(t.Context(), strings.Fields(line), &piped, &piped, variables(testKey))
	run(t.Context(), strings.Fields("verify"+book), &piped, &piped, variables(testKey))
	expectText(t, piped.String(), counters, `│ delete_object │ 0 `, "partload: objectives missed", "│ acknowledged │ verified │")
}
