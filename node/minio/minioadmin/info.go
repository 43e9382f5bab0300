package minioadmin

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

type serverInfo struct {
	State      string            `json:"state"`
	Endpoint   string            `json:"endpoint"`
	Uptime     int64             `json:"uptime,omitempty"` // in seconds; known only of the node that responds
	Version    string            `json:"version"`
	Network    map[string]string `json:"network"`
	Drives     []driveInfo       `json:"drives"`
	PoolNumber int               `json:"poolNumber"`
}

type driveInfo struct {
	Path      string `json:"path"`
	State     string `json:"state"`
	UUID      string `json:"uuid"`
	Total     int64  `json:"totalspace"`
	Used      int64  `json:"usedspace"`
	Available int64  `json:"availspace"`
	Pool      int    `json:"pool_index"`
	Set       int    `json:"set_index"`
	Index     int    `json:"disk_index"`
}

// info describes the cluster as one pool with one erasure set.
func (c *call) info(ctx context.Context) (any, error) {
	if c.query.Get("metrics") == "true" {
		c.w.Header().Add("Warning", `299 - "ignored query parameter: metrics"`)
	}
	buckets, _, err := c.Registry.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
	if err != nil {
		return nil, err
	}
	look := c.Look(ctx)
	if look.Stored == nil {
		return nil, metadata.ErrUnavailable
	}
	var servers []serverInfo
	var drives, online int
	var capacity, used int64
	network := map[string]string{}
	for _, n := range admin.Machines(look.Nodes) {
		s := serverInfo{State: "offline", Endpoint: cmp.Or(n.Addresses.S3, n.Name), Version: n.Version, Network: network, PoolNumber: 1}
		if n.Alive {
			s.State = "online"
		}
		if n.ID == look.Status.Node.ID {
			s.Uptime = int64(time.Since(c.Started).Seconds())
		}
		network[s.Endpoint] = s.State
		for _, drive := range n.Stores {
			if drive.Retired() {
				continue
			}
			d := driveInfo{Path: drive.Dir, State: "offline", UUID: drive.ID.String(), Total: drive.CapacityBytes, Index: drives}
			if drive.FreeBytes >= 0 {
				d.Available, d.Used = drive.FreeBytes, max(drive.CapacityBytes-drive.FreeBytes, 0)
			}
			if drives++; drive.State == admin.StoreUp {
				d.State = "ok"
				online++
			}
			s.Drives, capacity, used = append(s.Drives, d), capacity+d.Total, used+d.Used
		}
		servers = append(servers, s)
	}
	count := func(n int64) map[string]int64 { return map[string]int64{"count": n} }
	stored, scheme := look.Stored, look.Status.Scheme
	parity := max(min(int(scheme.Parity), drives-int(scheme.Data)), 0) // a small cluster may lack the drives for its scheme
	return map[string]any{
		"mode": "online", "region": c.Region, "deploymentID": look.Status.Cluster.String(), "servers": servers,
		"buckets": count(int64(len(buckets))), "objects": count(stored.Objects), "versions": count(stored.Objects + stored.NoncurrentObjects),
		"usage": map[string]int64{"size": stored.Bytes + stored.NoncurrentBytes},
		"pools": map[int]map[int]any{0: {0: map[string]int64{"rawCapacity": capacity, "rawUsage": used, "usage": stored.Bytes + stored.NoncurrentBytes, "objectsCount": stored.Objects}}},
		"backend": map[string]any{
			"backendType": "Erasure", "onlineDisks": online, "offlineDisks": drives - online,
			"standardSCParity": parity, "totalSets": []int{1}, "totalDrivesPerSet": []int{drives},
		},
	}, nil
}
