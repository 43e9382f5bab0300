package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/probe"
)

// Each node reports its host and the volumes of its directories with its status. The node that is asked
// compares them; see admin.SharingOf. Nothing is stored, because the names change when a host restarts.

// nodeHardware is what a node runs on. Releases before 0.5 report the zero value.
type nodeHardware struct {
	Host   string            `json:"host"`
	Data   admin.DriveVolume `json:"data"`
	Drives []storeVolume     `json:"drives"`
}

type storeVolume struct {
	ID layout.StoreID `json:"id"`
	admin.DriveVolume
}

type hardwareState struct {
	data volumeProbe
	// reported has the last nodeHardware of each layout.NodeID, so that the space of a node that goes
	// offline is not counted again.
	reported sync.Map
	drives   atomic.Pointer[admin.StoreCounts] // of the cluster; nil unless this node leads
}

// hostID is a short name for the running kernel, or "" if it has none.
var hostID = sync.OnceValue(func() string {
	id := vfs.BootID()
	if id == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:8])
})

// volumeAge is how long the volume of a directory is remembered.
const volumeAge = time.Minute

// volumeProbe finds the volume of one directory, without blocking on a drive that hangs.
type volumeProbe struct {
	probe   probe.Probe[vfs.Volume]
	mu      sync.Mutex
	last    vfs.Volume
	expires time.Time
}

// get returns the zero value if it is not known. Its names begin with host.
func (p *volumeProbe) get(host, dir string) admin.DriveVolume {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !time.Now().Before(p.expires) {
		v, err := p.probe.Start(func() (vfs.Volume, error) { return vfs.VolumeOf(dir) }).Result()
		if err == nil {
			p.expires = time.Now().Add(volumeAge)
		}
		if !errors.Is(err, probe.ErrPending) || v != (vfs.Volume{}) {
			p.last = v
		}
	}
	if p.last == (vfs.Volume{}) {
		return admin.DriveVolume{}
	}
	return admin.DriveVolume{FileSystem: host + "/" + p.last.FileSystem, Space: host + "/" + p.last.Space, Disk: host + "/" + p.last.Disk}
}

// forget is for a drive that is missing, because it may come back as another device.
func (p *volumeProbe) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last, p.expires = vfs.Volume{}, time.Time{}
}

func (n *Node) ownHardware() nodeHardware {
	if n.cfg.IgnoreSharedHardware {
		return nodeHardware{}
	}
	h := nodeHardware{Host: cmp.Or(hostID(), n.id.String())}
	h.Data = n.hardware.data.get(h.Host, n.cfg.DataDir)
	for _, s := range n.ownStores() {
		if s.absentFor() == 0 { // else the directory is on the file system below its mount point
			h.Drives = append(h.Drives, storeVolume{s.ID(), s.probes.volume.get(h.Host, s.dir)})
		}
	}
	return h
}

func (s nodeStatus) spaces() map[layout.StoreID]string {
	spaces := map[layout.StoreID]string{}
	for _, d := range s.Hardware.Drives {
		spaces[d.ID] = d.Space
	}
	return spaces
}

// addHardware adds what a node has last reported.
func (n *Node) addHardware(node *admin.Node) {
	reported, _ := n.hardware.reported.Load(node.ID)
	h, _ := reported.(nodeHardware)
	node.Host, node.DataVolume = h.Host, h.Data
	for _, d := range h.Drives {
		if i := slices.IndexFunc(node.Stores, func(s admin.Store) bool { return s.ID == d.ID }); i >= 0 {
			node.Stores[i].Volume = d.DriveVolume
		}
	}
}

// examineSharing warns of the shared disks and hosts that the nodes' own checks have not reported.
func (o operator) examineSharing(ctx context.Context, own []admin.Check) (checks []admin.Check) {
	if !o.isOpen() {
		return nil
	}
	sharing := admin.SharingOf(o.nodes(ctx))
	if sharing == nil {
		return nil
	}
	warn := func(node admin.NodeRef, found, cure string) {
		checks = append(checks, admin.Check{Node: node.Name, Check: "drives", OK: true, Warning: true, Found: found + "; they would fail together", Cure: cure})
	}
	for _, disk := range sharing.Disks {
		node := disk.Drives[0].Node
		unreported := func(d admin.StoreRef) bool {
			return d.Node != node || !slices.ContainsFunc(own, func(c admin.Check) bool {
				return c.Node == node.Name && c.Check == "drives" && !c.OK && strings.Contains(c.Found, d.Dir+" ")
			})
		}
		if slices.ContainsFunc(disk.Drives, unreported) {
			warn(node, disk.String(), "mount a separate disk at each directory")
		}
	}
	if len(sharing.Hosts) > 0 {
		warn(sharing.Hosts[0][0], sharing.DescribeHosts(), "run each node on its own host")
	}
	return checks
}

// spaceGauges implements prometheus.Collector. Unlike a sum over the drives, they count shared space once.
type spaceGauges struct{ node *Node }

var (
	clusterCapacityDesc = prometheus.NewDesc("partstore_cluster_capacity_bytes", "Size of all drives in the cluster; space that drives share counts once. Exported by the leader.", nil, nil)
	clusterFreeDesc     = prometheus.NewDesc("partstore_cluster_free_bytes", "Free space for chunks on all drives that are up; space that drives share counts once. Exported by the leader.", nil, nil)
)

func (spaceGauges) Describe(ch chan<- *prometheus.Desc) {
	ch <- clusterCapacityDesc
	ch <- clusterFreeDesc
}

func (g spaceGauges) Collect(ch chan<- prometheus.Metric) {
	if drives := g.node.hardware.drives.Load(); drives != nil {
		ch <- prometheus.MustNewConstMetric(clusterCapacityDesc, prometheus.GaugeValue, float64(drives.CapacityBytes))
		ch <- prometheus.MustNewConstMetric(clusterFreeDesc, prometheus.GaugeValue, float64(drives.FreeBytes))
	}
}
