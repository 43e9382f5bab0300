package operator

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/ops/doctor"
	"github.com/partstore/partstore/node/peer/gossip"
)

// selfCheck holds those inputs of a node's own "partctl doctor" checks that differ between a starting node (Local)
// and a node with an open registry (Operator).
type selfCheck struct {
	neighbors     []string                            // the addresses of other nodes that this node should be able to reach
	clock         func(context.Context) []admin.Check // compares this node's clock with those of other nodes
	drives        func(context.Context) []admin.Check
	backup        *admin.Backup
	backupProblem string
	missingKeys   []string
}

// HandleDoctor serves calls.Doctor, the request to run this node's own checks, on a node that is starting. The
// node does not know the cluster's members yet. It therefore checks the connections to its seeds (the configured
// addresses of other nodes) and to the node addresses saved in its data directory.
func (l *Local) HandleDoctor(ctx context.Context, _ layout.NodeID, _ struct{}) (examination, error) {
	return l.examine(ctx, selfCheck{
		neighbors: slices.Concat(l.cfg.Settings.Seeds, l.cfg.Dir.KnownAddrs()),
		clock:     func(context.Context) []admin.Check { return nil }, // no clock check, because without the registry the node does not know which nodes to compare with
		drives:    l.examineDirs,
	}), nil
}

// HandleDoctor serves calls.Doctor on a node with an open registry. It runs this node's own checks.
func (o *Operator) HandleDoctor(ctx context.Context, _ layout.NodeID, _ struct{}) (examination, error) {
	return o.examine(ctx, selfCheck{
		neighbors: o.neighbors(), clock: o.examineClock, drives: o.examineDrives, backup: o.open.Status.Backup(), missingKeys: o.open.Keys.Missing(),
		backupProblem: o.open.Status.BackupProblem(),
	}), nil
}

// examine runs this node's own checks. The checks that can be slow run concurrently.
func (l *Local) examine(ctx context.Context, in selfCheck) examination {
	ctx, cancel := context.WithTimeout(ctx, ExamineTime)
	defer cancel()
	settings := l.cfg.Settings
	dial := settings.DialPeer
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	var serves, names, ports admin.Check
	var clock, boot []admin.Check
	var all sync.WaitGroup
	all.Go(func() { serves = doctor.Serving(l.cfg.Ready(ctx)) })
	all.Go(func() { names = ExamineNames(ctx, settings.Seeds, settings.Advertise) })
	all.Go(func() { ports = doctor.Reach(ctx, dial, in.neighbors) })
	all.Go(func() { clock = in.clock(ctx) })
	all.Go(func() { boot = ExamineNextBoot(ctx, l.cfg.Drives.Service(), l.cfg.DataDir, l.cfg.Drives.DirsInUse()) })
	drives := in.drives(ctx)
	all.Wait()
	access := doctor.AdminAccess(settings.adminToken() != "" || settings.AdminTokensFile != "", settings.Restricted())
	if fault := settings.AdminTokenFile.Fault(); fault != "" {
		access = doctor.UnusableAdminToken(fault)
	}
	checks := slices.Concat([]admin.Check{serves}, clock, drives, boot, doctor.Limits(int64(settings.PayloadMemory)<<20),
		[]admin.Check{names, ports, doctor.Certificate(l.cfg.Servers.CertificateStatus()), doctor.Backup(in.backup, in.backupProblem)},
		[]admin.Check{doctor.Keys(in.missingKeys), access})
	return examination{Node: l.cfg.Name, Checks: checks, Program: version.String(), Seals: l.cfg.Ring.First(), Settings: settings.shared()}
}

// shared returns the settings that "partctl doctor" compares, in the form that nodes of earlier releases send too.
func (s Settings) shared() string {
	v := s.InEffect.Get()
	return fmt.Sprintf("default_encryption=%t s3_acl_headers=%s max_upload_idle=%s", v.DefaultEncryption, v.S3ACLHeaders, v.MaxUploadIdle)
}

// ExamineNames checks that the host names in the "seeds" and "advertise" settings can be resolved.
func ExamineNames(ctx context.Context, seeds []string, advertise string) admin.Check {
	hosts := slices.Clone(seeds)
	if advertise != "" {
		hosts = append(hosts, advertise)
	}
	return doctor.Names(ctx, net.DefaultResolver.LookupHost, hosts)
}

func (o *Operator) examineClock(ctx context.Context) []admin.Check {
	agreed, err := o.open.Clocks.Agree(ctx)
	return []admin.Check{doctor.Clock(o.cfg.Now().Sub(agreed), err)}
}

// examineDirs checks the data directory and the directories of the drives.
func (l *Local) examineDirs(ctx context.Context) []admin.Check {
	dirs := slices.DeleteFunc(l.cfg.Drives.DirsInUse(), l.cfg.Drives.Confined) // a failed write would blame the disk
	return l.drives.Examine(ctx, cmp.Or[vfs.FS](l.cfg.Settings.StoreFS, vfs.OS{}), append([]string{l.cfg.DataDir}, dirs...))
}

// examineDrives returns the checks of examineDirs, plus failed checks for drives that are not open or are fenced.
// A fenced drive refuses writes because an fsync has failed.
func (o *Operator) examineDrives(ctx context.Context) []admin.Check {
	checks := o.examineDirs(ctx)
	if unopened := o.open.Drives.CountUnopened(); unopened > 0 {
		checks = append(checks, doctor.Store(fmt.Sprintf("%d of its drives", unopened), "not open; partctl node list shows why"))
	}
	for _, d := range o.open.Drives.List() {
		if o.open.Drives.Confined(d.Dir) {
			checks = append(checks, admin.Check{
				Check: "drives", Found: d.Dir + ": read-only in the systemd sandbox", Cure: "allow the directory in the unit, and restart the service",
			})
		} else if err := d.Fenced(); err != nil {
			checks = append(checks, doctor.Store(d.Dir, err.Error()))
		}
	}
	return checks
}

// neighbors returns the peer and gossip addresses of up to maxCheckedPeers nodes that follow this node in node ID
// order, wrapping around.
func (o *Operator) neighbors() (addrs []string) {
	members := o.cfg.Calls.Gossip.Members()
	slices.SortFunc(members, func(a, b gossip.Member) int { return membership.CompareNodes(a.ID, b.ID) })
	self := slices.IndexFunc(members, func(m gossip.Member) bool { return m.ID == o.cfg.Self })
	for i := range min(len(members)-1, maxCheckedPeers) {
		m := members[(self+1+i)%len(members)]
		if addr := o.cfg.Calls.Gossip.Addr(m.ID); addr != "" { // the address is empty if the node has just left
			addrs = append(addrs, m.PeerAddr(), addr)
		}
	}
	return addrs
}
