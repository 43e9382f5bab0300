package health

import (
	"time"

	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/admin"
)

// scrubbing combines the running scrub passes, if they have anything to read. The slowest pass determines the time
// left.
func scrubbing(nodes []admin.Node, now time.Time) []admin.Work {
	w := admin.Work{Kind: "scrub", What: "scrub", Unit: "chunks"}
	for _, n := range nodes {
		for _, s := range n.Stores {
			if s.Scrub == nil {
				continue
			}
			done, left := int64(s.Scrub.Read), int64(max(0, s.Scrub.Total-s.Scrub.Read))
			if w.Done, w.Left = w.Done+done, w.Left+left; done < 2 {
				continue // the first chunk is read at once, which says nothing of the pace
			}
			if seconds := now.Sub(s.Scrub.Began).Seconds() * float64(left) / float64(done); w.SecondsLeft == nil || seconds > *w.SecondsLeft {
				w.SecondsLeft = &seconds
			}
		}
	}
	if w.Left == 0 {
		return nil
	}
	return []admin.Work{w}
}

// space bases the forecast on the free space that the scheme can use, if that is known.
func space(nodes []admin.Node, growth admin.Growth, usable *admin.Usable) admin.Space {
	all := admin.Space{Growth: growth}
	counts := func(s admin.Store) bool { return s.State == admin.StoreUp && s.Duty == "in" && s.FreeBytes >= 0 }
	all.CapacityBytes, all.FreeBytes = admin.RawSpace(nodes, counts)
	for _, n := range nodes {
		for _, s := range n.Stores {
			if !counts(s) {
				continue
			}
			if taken := s.PercentTaken(); all.Fullest == nil || taken > all.FullestPercent {
				all.Fullest, all.FullestPercent = &admin.StoreRef{ID: s.ID, Node: n.Ref(), Dir: s.Dir}, taken
			}
		}
	}
	free := all.FreeBytes
	if usable != nil {
		free = usable.RawFreeBytes
	}
	all.DaysToFull = daysToFill(growth, free)
	return all
}

// answerMinutes is the period that Answers covers.
const answerMinutes = 5

func answers(hour *traffic.Minutes) admin.Answers {
	var now traffic.Minute
	for _, m := range hour[len(hour)-answerMinutes:] {
		now.Merge(m)
	}
	times := func(t traffic.Times) admin.AnswerTimes {
		return admin.AnswerTimes{Requests: t.Count(), P50: t.Quantile(0.5), P99: t.Quantile(0.99)}
	}
	a := admin.Answers{Minutes: answerMinutes, Reads: times(now.Reads), Writes: times(now.Writes), Failed: now.Failed}
	for _, m := range hour {
		a.Reads.P99ByMinute = append(a.Reads.P99ByMinute, m.Reads.Quantile(0.99))
		a.Writes.P99ByMinute = append(a.Writes.P99ByMinute, m.Writes.Quantile(0.99))
	}
	return a
}
