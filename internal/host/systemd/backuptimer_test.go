package systemd

import (
	"testing"
	"time"
)

func TestCalendar(t *testing.T) {
	at := time.Date(2027, 1, 1, 23, 5, 0, 0, time.UTC)
	for minutes, want := range map[time.Duration]string{
		60: "00/1:05", 6 * 60: "05/6:05", 24 * 60: "23:05", 168 * 60: "Sun 23:05", 0: "", 90: "", 5 * 60: "", 48 * 60: "",
	} {
		if got, ok := Calendar(minutes*time.Minute, at); got != want || ok != (want != "") {
			t.Errorf("every %d minutes: %q, %t, want %q", minutes, got, ok, want)
		}
	}
}

func TestExecArgumentsStayLiteral(t *testing.T) {
	const want = ` "/a b-%%h" "$${X}\"\\\nUser=x"`
	if got := execArguments([]string{"/a b-%h", "${X}\"\\\nUser=x"}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestATimerIsReadAsItWasWritten(t *testing.T) {
	const then = "a 100%% \"$$X\" &&\n  b \\ é"
	for calendar, at := range map[string]string{"23:05": "23:05", "05/6:05": "05:05", "Sun 23:05": "23:05", "hourly": ""} {
		written := BackupTimer{Connection: []string{"--admin=x"}, Create: []string{"/a b", "--then=" + then}}
		read, readable := parseBackupTimer(written.service(), "[Timer]\nOnCalendar=\nOnCalendar="+calendar+"\n")
		if !readable || read.Create[0] != "/a b" || read.Option("then") != then || read.Option("keep") != "" || read.At() != at {
			t.Errorf("%s: %q at %q", calendar, read.Create, read.At())
		}
	}
	if _, readable := parseBackupTimer("ExecStart="+createCommand+" /mnt --then x", ""); readable {
		t.Error("a file that was edited is taken for ours")
	}
}
