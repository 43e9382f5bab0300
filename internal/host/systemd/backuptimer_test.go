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
