package console

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
	"github.com/partstore/partstore/node/ops/server"
)

// cluster is a made-up one.
type cluster struct {
	look   admin.Look
	events []admin.Event
	err    error
}

// service answers for one cluster after the other.
type service struct {
	mu  sync.Mutex
	now *cluster
}

func (s *service) become(c *cluster) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = c
}

func (s *service) handler(access server.Access) http.Handler {
	overview := admin.ShowOverview.HandleRead(func(context.Context) (admin.Overview, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		return health.Overview(s.now.look, s.now.events, time.Now()), s.now.err
	})
	return server.New(server.Config{Endpoints: []admin.Binding{overview}, Access: access})
}

const parts = 1_204_551

// well is a busy cluster with nothing wrong.
func well(nodes, zones int) *cluster {
	c := &cluster{}
	for i := range nodes {
		zone := fmt.Sprintf("eu%d", 1+i*3/nodes)
		if zones > 3 {
			rack := i * zones / nodes
			zone = fmt.Sprintf("eu%d/r%02d", 1+rack*3/zones, rack+1)
		}
		c.look.Nodes = append(c.look.Nodes, admin.Node{
			ID: layout.NewNodeID(), Name: fmt.Sprintf("node%d", i+1), Zone: zone, Alive: true, AppliedIndex: new(uint64), Role: admin.RoleVoter,
			Addresses: admin.Addresses{Peer: fmt.Sprintf("10.0.%d.%d:7071", (i+1)/256, (i+1)%256)},
			Stores: []admin.Store{{
				State: admin.StoreUp, Duty: "in", Dir: "/mnt/drive1", Slots: 32, CapacityBytes: 16 << 40, FreeBytes: 5 << 40,
				Scrub: &admin.Scrub{Began: time.Now().Add(-48 * time.Hour), Read: 2000, Total: 7000},
			}},
		})
	}
	c.look.Nodes[0].Role = admin.RoleLeader
	first := c.look.Nodes[0].Ref()
	c.look.Status = admin.Status{
		Cluster: layout.ClusterID{0x5e, 0x1f}, Scheme: layout.Scheme{Data: 4, Parity: 2}, Node: first, Leader: &first, Version: "devel", Survives: "zone",
		Tolerance:  &admin.Tolerance{Drives: 2, Nodes: 2, DataDrives: 2},
		LastBackup: &admin.LastBackup{Number: 12, Dir: "/mnt/backup/cluster", AgeSeconds: 3 * 3600},
		Nodes:      admin.NodeCounts{Total: nodes, Up: nodes}, Groups: admin.GroupCounts{Total: 32, Whole: 32},
		Margins: admin.Margins{BySpare: []admin.SpareCount{{Spare: -1}, {Spare: 0}, {Spare: 1}, {Spare: 2, Parts: parts}}},
	}
	c.look.Growth = admin.Growth{BytesPerDay: int64(nodes) * (5 << 40) / 210, Seconds: 14 * 86400}
	c.look.Stored, c.look.S3URL = &admin.Stored{Objects: 803_112, Bytes: 44 << 40}, "https://s3.example.com"
	rnd := rand.New(rand.NewPCG(1, 1))
	for minute := range c.look.Minutes {
		m := &c.look.Minutes[minute]
		m.Requests, m.BytesIn, m.BytesOut = 200, rnd.Int64N(1<<30), rnd.Int64N(4<<30)
		for range 100 {
			m.Reads.Add(0.004 * rnd.ExpFloat64())
			m.Writes.Add(0.005 + 0.01*rnd.ExpFloat64())
		}
	}
	c.happened(26*time.Hour, "key-changed", `create key user="usr-backup" id="PK7Q2M" (token "on-call", from 192.0.2.7)`)
	return c
}

func (c *cluster) happened(ago time.Duration, kind, reason string) {
	c.events = append(c.events, admin.Event{Time: time.Now().Add(-ago), AgeSeconds: ago.Seconds(), Kind: kind, Reason: reason})
}

// without has nodes down, counted from 1, and others take over.
func (c *cluster) without(down ...int) *cluster {
	s := &c.look.Status
	for _, i := range down {
		n := &c.look.Nodes[i-1]
		n.Alive, n.Stores[0].State = false, admin.StoreDown
		s.Down, s.Nodes.Up = append(s.Down, n.Ref()), s.Nodes.Up-1
		n.LastAddress, n.LastSeen = fmt.Sprintf("10.0.%d.%d:7071", i/256, i%256), time.Now().Add(-12*time.Minute).UTC().Truncate(time.Second)
		n.Stores[0].Dir = "/mnt/drive2"
		s.Offline = append(s.Offline, n.Offline())
		s.Lost = append(s.Lost, admin.LostStore{StoreRef: n.Offline().Drives[0], Needed: true})
	}
	s.Stores.Up = s.Scheme.Total() // enough to rebuild on, which is the last resort
	s.Evidence = admin.Evidence{Nodes: c.look.Nodes, Installation: admin.Installation{Compose: true}}
	s.Tolerance = &admin.Tolerance{Drives: 1, Nodes: 1, DataDrives: 1}
	s.Survives, s.Groups.Degraded, s.LongOffline = "node", 19, true
	s.Margins.BySpare[2].Parts, s.Margins.BySpare[3].Parts = 710_685, parts-710_685
	c.look.Work = []admin.Work{{Kind: "heal", What: "healing", Unit: "bytes", Done: 41 << 33, Left: 59 << 33, SecondsLeft: new(3180.0)}}
	c.happened(12*time.Minute, "finding-begins", "group_degraded: 32 groups with reduced redundancy; down: "+s.Down[0].Name)
	return c
}

// young has grown for eight minutes, at a rate that would fill it in 30 days.
func young() *cluster {
	c := well(6, 3)
	c.look.Growth = admin.Growth{BytesPerDay: 1 << 40, Seconds: 8 * 60}
	return c
}

func withDriveDown() *cluster {
	c := well(6, 3)
	c.look.Nodes[1].Stores[0].State = admin.StoreDown
	return c
}

func leaderless() *cluster {
	c := well(6, 3).without(1, 2, 3)
	c.look.Nodes[0].Role = admin.RoleVoter
	c.look.Status.Survives, c.look.Stored = "nothing", nil
	c.look.Status.Leader, c.look.Minutes[59].Failed = nil, 812
	return c
}

func thousand() *cluster {
	c := well(1000, 24).without(217, 640, 641)
	c.look.Nodes[99].Stores[0].Duty = "draining"
	c.look.Nodes[99].Stores = slices.Repeat(c.look.Nodes[99].Stores, 8)
	c.look.Status.Slow = []admin.NodeRef{c.look.Nodes[899].Ref()}
	c.happened(12*time.Minute, "finding-begins", "node_slow: node900")
	return c
}

const markup = `<img/src="x"/onerror="document.title='taken'"><script>alert(1)</script>'$(reboot)_and_a_very_long_word`

func hostile() *cluster {
	c := well(6, 3)
	c.look.Nodes[3].Name, c.look.Nodes[3].Zone = markup, markup
	c.look.Nodes[2].Stores[0].Dir = markup
	c.happened(time.Hour, markup, markup)
	return c.without(4)
}
