package main

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/test/testcli"
	"github.com/partstore/partstore/node/admin"
)

func TestEveryFlagExplainsABadValue(t *testing.T) {
	testcli.FlagsExplainBadValues(t, newRoot(&env{}), func(args []string) string {
		var said strings.Builder
		run(t.Context(), args, &said, &said, func(string) string { return "" })
		return said.String()
	})
}

func TestUnknownWordsFailAndAreNamed(t *testing.T) {
	testcli.OtherProgramsKnow(t, newRoot(&env{}))
	for line, says := range map[string]string{
		"replace-drive /mnt/a": `run "partd replace-drive"`, "config check": `run "partd config check"`, "healthcheck": `"healthcheck"`,
		"store --help": `no command "store"`, "--help store": `no command "store"`, "help store": `no command "store"`,
		"drive store -h": `no command "store"`, "help drive store": `no command "store"`,
		"trace --dialect s3": "unknown flag: --dialect", "status --endpoint-url x": "--endpoint-url", "bucket list --recursive": "--recursive",
	} {
		status, stdout, stderr := partctl(t, newFakeCluster(), strings.Fields(line)...)
		if status != 2 || stdout != "" || !strings.Contains(stderr, says) {
			t.Errorf("%s: exit status %d, want %q in: %s%s", line, status, says, stdout, stderr)
		}
	}
	for _, line := range []string{"drive --help", "--help drive", "help drive", "drive add /mnt/a --help", "help drive add"} {
		status, stdout, stderr := partctl(t, newFakeCluster(), strings.Fields(line)...)
		if status != 0 || !strings.Contains(stdout, "drive add") {
			t.Errorf("%s: exit status %d: %s%s", line, status, stdout, stderr)
		}
	}
}

func TestBackupNumbers(t *testing.T) {
	for text, want := range map[string]int{"latest": 0, "Newest": 0, "010": 10, "0": -1, "first": -1} {
		cmd, number := new(cobra.Command), 7
		declareBackupNumber(cmd, &number)
		if err := cmd.Flags().Set("backup", text); (err != nil) != (want < 0) || err == nil && number != want {
			t.Errorf("--backup %s = %d, %v", text, number, err)
		}
	}
}

func TestTheTimerTakesATimeWithSeconds(t *testing.T) {
	s := backupScheduler{env: &env{getenv: func(string) string { return "" }}, every: 24 * time.Hour, at: "04:00:00"}
	if timer, err := s.timer(t.TempDir()); err != nil || timer.Calendar != "04:00" {
		t.Errorf("the timer is %+v, %v", timer, err)
	}
}

func TestPeriodsInWords(t *testing.T) {
	if r, err := parseRetention("Governance:2 weeks"); err != nil || *r != (admin.Retention{Mode: "governance", Days: 14}) {
		t.Errorf("a retention: %v, %v", r, err)
	}
	before, err := parseSince("1 week")
	if err != nil || before(admin.Event{AgeSeconds: 6 * 86400}) || !before(admin.Event{AgeSeconds: 8 * 86400}) {
		t.Errorf("--since '1 week' selects other events: %v", err)
	}
}
