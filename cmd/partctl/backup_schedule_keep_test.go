package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/node/admin"
)

func TestAScheduleKeepsWhatIsLeftOut(t *testing.T) {
	timer := &systemd.BackupTimer{Calendar: "05/6:30", Create: []string{"/old", "--every=6h0m0s", "--keep=9", "--then=send /old"}}
	for _, tc := range []struct {
		old               *systemd.BackupTimer
		args, given, want string // want is "" for a refusal
	}{
		{timer, "/old/", "at", "/old 6h0m0s new 9 send /old"},
		{timer, "", "keep", "/old 6h0m0s 05:30 1 send /old"},
		{timer, "/new", "then", "/new 6h0m0s 05:30 9 new"},
		{timer, "/new", "", ""},
		{nil, "/old", "", ""}, // another machine has had the timer
		{nil, "", "then", ""},
	} {
		s := &backupScheduler{at: "new", then: "new", keep: 1, given: func(flag string) bool { return flag == tc.given }}
		dir, err := s.keepOmitted(tc.old, &admin.BackupSchedule{OffSite: true}, strings.Fields(tc.args))
		got := fmt.Sprintf("%s %s %s %d %s", dir, s.every, s.at, s.keep, s.then)
		if err != nil != (tc.want == "") || err == nil && got != tc.want {
			t.Errorf("%q with --%s: %q, %v; want %q", tc.args, tc.given, got, err, tc.want)
		}
	}
}

func TestAWordIsNoScheduleDirectory(t *testing.T) {
	for _, word := range []string{"status", "off", "./x"} {
		var said strings.Builder
		run(t.Context(), []string{"backup", "schedule", word}, &said, &said, func(string) string { return "" })
		if !strings.Contains(said.String(), "absolute path") {
			t.Errorf("%s: %s", word, &said)
		}
	}
}
