package health

import (
	"cmp"
	"time"

	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/admin"
)

func throughput(hour *traffic.Minutes, now time.Time) admin.Throughput {
	perSecond := func(m traffic.Minute, seconds float64) admin.Load {
		return admin.Load{Requests: float64(m.Requests) / seconds, BytesIn: float64(m.BytesIn) / seconds, BytesOut: float64(m.BytesOut) / seconds}
	}
	var t admin.Throughput
	var recent traffic.Minute
	for i, m := range hour {
		t.ByMinute = append(t.ByMinute, perSecond(m, 60))
		if i >= len(hour)-answerMinutes {
			recent.Merge(m)
		}
	}
	t.Load = perSecond(recent, float64(60*(answerMinutes-1)+now.Second()+1))
	return t
}

func nodeSummary(n admin.Node, finding string) admin.NodeSummary {
	sum := admin.NodeSummary{
		NodeBrief: nodeBrief(n, finding), Zone: n.Zone, Address: cmp.Or(n.Addresses.Peer, n.LastAddress),
		LastSeen: n.LastSeen, Version: n.Version, Drives: []admin.DriveSummary{}, MaintenanceUntil: n.MaintenanceUntil,
	}
	for _, s := range n.Stores {
		state := cmp.Or(
			when(s.Duty == "out" || s.Duty == "dead", s.Duty),
			when(s.State != admin.StoreUp, string(s.State)),
			when(s.Duty == "draining", s.Duty),
			when(s.Full, "full"),
			string(admin.StoreUp),
		)
		sum.Drives = append(sum.Drives, admin.DriveSummary{
			Name: cmp.Or(s.Dir, s.ID.String()), State: state, CapacityBytes: s.CapacityBytes, FreeBytes: s.FreeBytes, Space: s.Volume.Space,
		})
	}
	return sum
}
