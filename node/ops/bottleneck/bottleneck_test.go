package bottleneck

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/links"
)

func free(to byte, mib int64) links.Usage {
	return links.Usage{Peer: layout.NodeID{to}, Bytes: mib << 20, Active: time.Second, InFlight: time.Second / 2}
}

func full(to byte, mib int64) links.Usage {
	const d = 10 * time.Second
	return links.Usage{Peer: layout.NodeID{to}, Bytes: mib << 20, WaitBytes: mib << 20, Active: d, InFlight: d, LinkWait: d}
}

func unread(to byte, mib int64) links.Usage {
	u := full(to, mib)
	u.LinkWait, u.PeerWait = 0, u.LinkWait
	return u
}

func TestFind(t *testing.T) {
	type sent = [3][]links.Usage
	for name, tc := range map[string]struct {
		sent   sent
		change func([]Node)
		want   string
	}{
		"fast":          {sent: sent{{free(1, 50), free(2, 50)}}},
		"slow receiver": {sent: sent{{free(1, 50), full(2, 50)}}, want: "link true: the slow network link of n2 (receives about 5.0 MiB/s"},
		"slow sender": {
			sent: sent{{free(1, 50), free(2, 50)}, nil, {full(0, 20), full(1, 20)}},
			want: "link true: the slow network link of n2 (sends about 4.0 MiB/s)",
		},
		"evenly slow":   {sent: sent{{full(1, 9), full(2, 9)}, {full(0, 9), full(2, 9)}}, want: "link false"},
		"unequal nodes": {sent: sent{{full(1, 90), full(2, 9)}}, want: "link false"},
		"one busy node": {sent: sent{{full(1, 500), full(2, 500)}, {free(0, 50), free(2, 50)}}, want: "link false"},
		"offline peer":  {sent: sent{{free(1, 50), full(7, 50)}}},
		"busy peer":     {sent: sent{{free(1, 50), unread(2, 50)}}, want: "node false: the CPUs or drives of n2"},
		"busy CPUs": {
			sent:   sent{{full(1, 500)}},
			change: func(n []Node) { n[0].Sent[0].LinkWait = 4 * time.Second },
		},
		"busy drive": {
			sent:   sent{{free(1, 50), unread(2, 50)}},
			change: func(n []Node) { n[0].SlowPeers, n[2].BusyDrives = []admin.NodeRef{n[2].Ref()}, []layout.DriveID{{2}} },
			want:   "drive false: drives at full load: n2:/d",
		},
		"slow drive":  {change: func(n []Node) { n[1].Stores[0].SlowLatencySeconds = 0.2 }, want: "drive true: slow drives: n1:/d (200 ms"},
		"short queue": {change: func(n []Node) { n[1].Turns = admin.Queue{Waiting: 2, LongestSeconds: 0.01} }},
		"long queue": {
			change: func(n []Node) { n[1].Memory = admin.Queue{Waiting: 9, LongestSeconds: 2} },
			want:   "queue false: the queue for memory on n1 (9 waiting",
		},
	} {
		var nodes []Node
		for i, usage := range tc.sent {
			drive := admin.Store{ID: layout.DriveID{byte(i)}, Dir: "/d", Duty: "in"}
			n := admin.Node{ID: layout.NodeID{byte(i)}, Name: fmt.Sprint("n", i), Stores: []admin.Store{drive}}
			nodes = append(nodes, Node{n, Report{Sent: usage}})
		}
		if tc.change != nil {
			tc.change(nodes)
		}
		if got := Find(nodes, false); len(got) > 0 {
			t.Errorf("%s, without uploads: got %v", name, got)
		}
		var got []string
		for _, l := range Find(nodes, true) {
			got = append(got, fmt.Sprintf("%s %t: %s", l.Kind, l.Slow, l.Message))
		}
		if len(got) != min(len(tc.want), 1) || !strings.HasPrefix(strings.Join(got, ""), tc.want) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
