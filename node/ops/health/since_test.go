package health

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func TestWhatLastsBeginsAndEndsOnce(t *testing.T) {
	day := time.Unix(1700000000, 0)
	l := NewLasting(Begun([]admin.Event{
		{Kind: metadata.EventFindingBegins, Subject: "group_degraded", Time: day},
		{Kind: metadata.EventFindingBegins, Subject: "clock_wrong", Time: day},
		{Kind: metadata.EventFindingEnds, Subject: "clock_wrong", Time: day},
	}))
	var told []string
	for look, codes := range [][]string{
		{"group_degraded"},              // began under another leader: nothing new
		{"group_degraded", "node_slow"}, // once is chance
		{"group_degraded"},              //
		{"node_slow"},                   // and so is once again
		{"node_slow", "group_degraded"}, // begins
		{}, {"node_slow"},               // missing from only one check
		{}, {}, {"node_slow"}, {"node_slow"}, // it returns with a new age
	} {
		var found []admin.Reason
		for _, code := range codes {
			found = append(found, admin.Reason{Code: code})
		}
		begins, ends := l.Look(found)
		for _, r := range begins {
			told = append(told, r.Code+" begins "+string(rune('a'+look)))
		}
		for _, code := range ends {
			told = append(told, code+" ends "+string(rune('a'+look)))
		}
	}
	want := []string{"node_slow begins e", "group_degraded ends g", "node_slow ends i", "node_slow begins k"}
	if !slices.Equal(told, want) {
		t.Errorf("told %q, want %q", told, want)
	}
}

func TestReasonsSaySinceWhen(t *testing.T) {
	at := time.Unix(1700000000, 0)
	s := admin.Status{Reasons: []admin.Reason{{Code: admin.ReasonClock}, {Code: admin.ReasonSlow}}}
	SetStartTimes(&s, []admin.Event{
		{Kind: metadata.EventFindingBegins, Subject: "clock_wrong", Time: at},
		{Kind: metadata.EventDriveState, Subject: "node_slow", Time: at},
	})
	if got := s.Reasons[0].Since; got == nil || !got.Equal(at) || s.Reasons[1].Since != nil {
		t.Errorf("since %v and %v, want %v and nothing", got, s.Reasons[1].Since, at)
	}
}
