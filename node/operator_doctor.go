package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/doctor"
)

const (
	// examineTime is how long a node examines itself: less than a call between nodes may take.
	examineTime = 3 * time.Second
	// examinedPeers is of how many others a node tries the ports. It takes those that follow it
	// in one order, so that as many try its own.
	examinedPeers = 16
)

// examination is what a node found of itself, and what is to be compared with the others.
type examination struct {
	Node    string        `json:"node"`
	Checks  []admin.Check `json:"checks"`
	Program string        `json:"program"`
	Seals   string        `json:"seals"` // which key it seals with
	// Settings are those that must be the same on all nodes. Releases before 0.5 leave them out.
	Settings string `json:"settings,omitempty"`
}

// Doctor implements admin.Service.
func (o operator) Doctor(ctx context.Context) (checks []admin.Check) {
	answers, silent := question[struct{}, examination]{serviceDoctor, o.handleDoctor, 2 * examineTime}.askAll(ctx, o.Node, o.everybody(), struct{}{})
	checks = o.examineSilent(ctx, silent)
	programs, seals, settings := map[string]string{}, map[string]string{}, map[string]string{}
	for _, a := range answers {
		checks = append(checks, on(a.Node, a.Checks...)...)
		programs[a.Node], seals[a.Node] = a.Program, "encrypts with key "+cmp.Or(a.Seals, "none")
		if a.Settings != "" {
			settings[a.Node] = a.Settings
		}
	}
	return slices.Concat(checks, o.examineSharing(ctx, checks), o.examineScheme(ctx),
		doctor.Alike("version", programs, "run the same release on all nodes; partctl upgrade status shows which nodes differ"),
		doctor.Alike("sealing", seals, "set the same sealing_keys on all nodes; remove an old key only after partctl key re-encrypt reports that it is unused"),
		doctor.Alike("settings", settings, "set the same default_encryption, s3_acl_headers and max_upload_idle on all nodes, and restart those that you change"))
}

// examineSilent reports the nodes that did not respond, and locates those that are down.
func (o operator) examineSilent(ctx context.Context, silent []admin.Silent) (checks []admin.Check) {
	if len(silent) == 0 {
		return nil
	}
	var topology metadata.Topology
	if o.isOpen() {
		topology, _ = o.registry.LocalTopology()
	}
	lastSeen := o.lastSeen(ctx)
	for _, s := range silent {
		check := doctor.Serving(errors.New(s.Why))
		if _, alive := o.gossip.Member(s.ID); !alive {
			node := admin.Node{ID: s.ID, Name: s.Name}
			for _, store := range topology.Stores {
				if store.Node == s.ID {
					node.Stores = append(node.Stores, admin.Store{ID: store.ID})
				}
			}
			locate(&node, lastSeen[s.ID])
			check = doctor.Down(node.Offline())
		}
		checks = append(checks, on(s.Name, check)...)
	}
	return checks
}

func on(node string, checks ...admin.Check) []admin.Check {
	for i := range checks {
		checks[i].Node = node
	}
	return checks
}

func (n *Node) handleDoctor(ctx context.Context, _ layout.NodeID, _ struct{}) (examination, error) {
	ctx, cancel := context.WithTimeout(ctx, examineTime)
	defer cancel()
	dial := n.cfg.DialPeer
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	var serves, names, ports admin.Check
	var clock []admin.Check
	var all sync.WaitGroup
	all.Go(func() { serves = doctor.Serving(n.Ready(ctx)) })
	all.Go(func() { names = n.cfg.examineNames(ctx) })
	all.Go(func() { ports = doctor.Reach(ctx, dial, n.neighbours()) })
	all.Go(func() { clock = n.examineClock(ctx) })
	drives := n.examineDrives(ctx)
	all.Wait()
	checks := slices.Concat([]admin.Check{serves}, clock, drives, doctor.Limits(int64(n.cfg.PayloadMemory)<<20),
		[]admin.Check{names, ports, doctor.Certificate(n.certificateStatus()), doctor.Backup(n.backupStatus()), doctor.Keys(n.missingKeys()), n.cfg.examineAdminAccess(n.formation.cluster())})
	settings := fmt.Sprintf("default_encryption=%t s3_acl_headers=%s max_upload_idle=%s", n.cfg.DefaultEncryption, n.cfg.S3ACLHeaders, n.cfg.MaxUploadIdle)
	return examination{Node: n.cfg.Name, Checks: checks, Program: version.String(), Seals: n.ring.First(), Settings: settings}, nil
}

func (n *Node) examineClock(ctx context.Context) []admin.Check {
	if !n.isOpen() {
		return nil // it knows nobody to compare with
	}
	agreed, err := n.clock.agree(ctx)
	return []admin.Check{doctor.Clock(n.cfg.Now().Sub(agreed), err)}
}

func (n *Node) examineDrives(ctx context.Context) []admin.Check {
	checks := n.drives.Examine(ctx, cmp.Or[vfs.FS](n.cfg.StoreFS, vfs.OS{}), append([]string{n.cfg.DataDir}, n.dirsInUse()...))
	if missed := n.missedStores(); missed > 0 {
		checks = append(checks, doctor.Store(fmt.Sprintf("%d of its drives", missed), "not open; partctl node list shows why"))
	}
	for _, s := range n.ownStores() {
		if err := s.Fenced(); err != nil {
			checks = append(checks, doctor.Store(s.dir, err.Error()))
		}
	}
	return checks
}

func (c Config) examineNames(ctx context.Context) admin.Check {
	hosts := slices.Clone(c.Seeds)
	if c.Advertise != "" {
		hosts = append(hosts, c.Advertise)
	}
	return doctor.Names(ctx, net.DefaultResolver.LookupHost, hosts)
}

// neighbours are the addresses of other nodes that this one should reach: its seeds and the
// stored ones, until its registry is open.
func (n *Node) neighbours() (addrs []string) {
	if !n.isOpen() {
		return slices.Concat(n.cfg.Seeds, n.knownAddrs())
	}
	members := n.gossip.Members()
	slices.SortFunc(members, func(a, b cluster.Member) int { return compareNodes(a.ID, b.ID) })
	self := slices.IndexFunc(members, func(m cluster.Member) bool { return m.ID == n.id })
	for i := range min(len(members)-1, examinedPeers) {
		m := members[(self+1+i)%len(members)]
		if gossip := n.gossip.Addr(m.ID); gossip != "" { // else it has just left
			addrs = append(addrs, m.PeerAddr(), gossip)
		}
	}
	return addrs
}

// Examine is what Doctor can find out of a node that is not running. c must be valid.
func (c Config) Examine(ctx context.Context) []admin.Check {
	ctx, cancel := context.WithTimeout(ctx, 2*examineTime)
	defer cancel()
	c = c.WithDefaults()
	dirs := append([]string{nearest(c.DataDir)}, c.driveDirs()...)
	checks := new(doctor.Drives).Examine(ctx, vfs.OS{}, dirs)
	if err := datadir.CheckMmap(dirs[0]); err != nil {
		checks = append(checks, admin.Check{Check: "drives", Found: err.Error(), Cure: datadir.MmapAdvice})
	}
	for _, dir := range dirs {
		if mount := datadir.Unmounted(dir); mount != "" {
			checks = append(checks, doctor.Store(dir, "nothing is mounted at "+mount))
		}
	}
	if _, found, _ := datadir.FindTrace(c.DataDir); found && datadir.LacksIdentity(c.DataDir) {
		checks = append(checks, admin.Check{
			Check: "drives", OK: true, Warning: true, Found: c.DataDir + " held a node before, but holds none now",
			Cure: "mount its drive or restore it, unless you erased the node on purpose",
		})
	}
	listens := []string{c.ClientListen, c.PeerListen, c.GossipListen, c.AdminListen}
	if c.S3Listen == "auto" {
		listens = append(listens, defaultS3Listen)
	} else if c.S3Listen != "off" {
		listens = append(listens, c.S3Listen)
	}
	if c.ConsoleListen != "auto" && c.ConsoleListen != "off" { // the node does not need the default port
		listens = append(listens, c.ConsoleListen)
	}
	if c.WebsiteListen != "off" {
		listens = append(listens, c.WebsiteListen)
	}
	var described *admin.Certificate
	if cert, _ := c.loadCertificate(); cert != nil { // Validate reports one that does not load
		described = new(admin.DescribeCertificate(cert.Leaf(), c.Now()))
	}
	id, _ := datadir.Load(c.DataDir, "") // an unreadable identity counts as none
	checks = append(checks, c.examineAdminAccess(id.Cluster))
	return slices.Concat(checks, doctor.Limits(int64(c.PayloadMemory)<<20), []admin.Check{c.examineNames(ctx), doctor.Free(listens), doctor.Certificate(described)})
}

// nearest is a directory, or the one in which it would be made.
func nearest(dir string) string {
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) && filepath.Dir(dir) != dir {
		return nearest(filepath.Dir(dir))
	}
	return dir
}
