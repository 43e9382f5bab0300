package alerts

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/transit/transittest"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// inProcess are the faults that need other nodes, drives or settings than the compose cluster
// has, or a hand on a node's files, clock or connections.
var inProcess = []scenario{
	{"a node of a new cluster is missing", "NoGroups", tooFewDrives},
	{"one of two nodes is killed", "RegistryAlone!", func(x *trial) func() {
		c, other := x.nodes(2), 1
		if c.Node(1).Leading() {
			other = 2
		}
		return c.kill(other)
	}},
	{"a node without slots is killed", "NodeDown", func(x *trial) func() {
		c := x.nodes(3, func(cfg *node.Config) { cfg.Rebalance = "off" })
		c.add()
		return c.kill(4)
	}},
	{"one of three nodes is lost", "GroupNarrowed RegistryVote", func(x *trial) func() {
		c := x.nodes(3, x.twoDrives, shortOutGrace)
		c.kill(3)
		return func() { x.follow(admin.ReasonVote); c.add() }
	}},
	{"a drive goes away", "StoreDown", func(x *trial) func() {
		drive := x.nodes(3, x.twoDrives).Dir(2) + secondDrive
		x.must(os.Rename(drive, drive+"-away"))
		return func() { x.must(os.Rename(drive+"-away", drive)) }
	}},
	{"one of two drives goes away", "UploadsRefused!", func(x *trial) func() {
		c := x.nodes(1, x.twoDrives)
		x.seed(c.Client(1))
		drive := c.Dir(1) + secondDrive
		x.must(os.Rename(drive, drive+"-away"))
		return func() { x.must(os.Rename(drive+"-away", drive)) }
	}},
	{"a drive comes back in an older state, and healing is paused", "DriveIncomplete", rolledBackDrive},
	{"a restarted node cannot compare its drive with the registry", "DriveUnchecked", uncheckedDrive},
	{"a follower cannot connect to the others", "NodeCutOff NodeCutOff!", oneWayFirewall},
	{"a drive fails", "StoreFenced", func(x *trial) func() { return failingDrives(x, 3) }},
	{"two of three drives fail", "StoreFenced!", func(x *trial) func() { return failingDrives(x, 2, 3) }},
	{"a bucket is nearly full", "QuotaNearlyFull", func(x *trial) func() {
		x.seed(x.nodes(3).Client(1))
		x.partctl("quota", "set", "--bucket", bucket, "--bytes", "1MiB")
		return func() { x.partctl("quota", "set", "--bucket", bucket, "--bytes", "1GiB") }
	}},
	{"a drive is slow", "DriveSlow", slowDrive},
	{"a drive hangs", "DriveHung", hungDrive},
	{"a clock is wrong", "ClockWrong", wrongClock},
	{"a node was off for a month, and healing is paused", "NotRead TaskOverdue", lateScrub},
	{"the only copy of an object is damaged", "ObjectsLost!", lostObject},
	{"a registry is damaged and cannot be fetched", "RegistryDamaged", damagedRegistry},
	{"the registry of a single node is damaged", "RegistryDamaged!", damagedLoneRegistry},
	{"a recovered registry is not released", "RestoreHold", recoveredRegistry},
	{"a node starts with another key-encryption key", "EncryptionKeyMissing!", otherSealingKey},
	{"the key service is sealed", "KmsUnavailable!", sealedKeyService},
	{"a Vault token reaches its maximum lifetime tomorrow", "VaultTokenExpires", expiringVaultToken},
	{"a node starts from yesterday's disk", "RegistrySplit!", yesterdaysDisk},
	{"a certificate ends in ten days", "CertificateExpires", func(x *trial) func() {
		return otherCertificate(x, testcert.New(x, 10*24*time.Hour))
	}},
	{"a certificate ends now", "CertificateExpires!", func(x *trial) func() {
		return otherCertificate(x, testcert.New(x, time.Minute))
	}},
	{"a certificate comes without its key", "CertificateUnusable", func(x *trial) func() {
		return otherCertificate(x, testcert.Pair{Cert: testcert.New(x, testcert.Life).Cert})
	}},
	{"the admin token file is emptied", "AdminTokenUnusable", func(x *trial) func() {
		path := filepath.Join(x.TempDir(), "token")
		restore := func() { x.must(os.WriteFile(path, []byte(x.token), 0o600)) }
		x.nodes(1, func(cfg *node.Config) {
			restore()
			cfg.AdminTokenFile = node.FollowTokenFile(path, x.token)
		})
		x.must(os.Truncate(path, 0))
		return restore
	}},
	{"an access key expires in three days", "AccessKeyExpires", func(x *trial) func() {
		x.nodes(1)
		var key admin.NewKey
		x.await("a key that expires", func() (err error) {
			key, err = x.admin().AddKey(x.Context(), admin.KeyRequest{User: "usr-root", Expires: time.Now().Add(72 * time.Hour)})
			return err
		})
		return func() { x.partctl("key", "disable", key.ID) }
	}},
	{"a bucket restore lacks a key-encryption key", "BucketRestoreStalled!", stalledRestore},
	{"a webhook is down until its feed overflows", "FeedLost! FeedFilling", overflowingFeed},
	{"a blocking webhook is down", "FeedBlocked!", blockingFeed},
	{"a webhook is down for 15 minutes", "FeedLag", laggingFeed},
	{"a replica has objects that its source lacks", "ReplicaDiverged!", divergedReplica},
	{"notifications are not resumed after a recovery", "FeedPaused", pausedFeed},
	{"the source of a migration stops responding", "MigrationFailing", failingMigration},
	{"a backup never ends", "DeletionBlocked", endlessBackup},
	{"backups cannot be written", "BackupOld", blockedBackups},
	{"a scheduled backup fails", "BackupFailed", failedBackup},
	{"a backup goes to a mount without file modes", "BackupExposed!", exposedBackup},
	{"a kept backup loses its description", "BackupDamaged", damagedBackup},
	{"a scheduled backup never starts", "BackupOverdue", overdueBackup},
	{"a provisioned bucket is deleted", "ProvisioningDiffers", deletedProvisionedBucket},
	{"one node has its own region", "SettingsDiffer", ownRegion},
}

// nodes are a cluster in this process.
type nodes struct {
	*testcluster.Cluster
	x *trial
}

func (x *trial) scheme(n int) (s layout.Scheme) {
	if n >= 3 {
		x.must(s.UnmarshalText([]byte("2+1")))
	}
	return s
}

func (x *trial) nodes(n int, configure ...func(*node.Config)) nodes {
	x.token = rand.Text()
	common := func(cfg *node.Config) { cfg.AdminToken, cfg.PeerTLS, cfg.HealInterval = x.token, "on", 2*time.Second }
	c := nodes{testcluster.Start(x, n, x.scheme(n), append(configure, common, testcluster.DefaultProbe)...), x}
	for i := 1; i <= n; i++ {
		x.targets = append(x.targets, c.Addrs(i).Admin)
	}
	x.watch(x.token)
	return c
}

func (c nodes) kill(i int) (cure func()) {
	c.Must(c.Kill(i))
	return func() { c.Must(c.Start(i)) }
}

// add starts one node more. It may come to lead, so it is scraped too.
func (c nodes) add() {
	added, err := c.Cluster.Cluster.Add(c.x.Context()) // and waits for no node that is hurt
	c.Must(err)
	c.x.await("the new node", func() error { return c.Node(added).Ready(c.x.Context()) })
	c.x.targets = append(c.x.targets, c.Addrs(added).Admin)
	c.x.prometheus.SetTargets(c.x.targets)
}

const secondDrive = "-drive"

func (x *trial) twoDrives(cfg *node.Config) {
	cfg.StoreDirs = []string{cfg.DataDir + secondDrive}
	x.must(os.MkdirAll(cfg.StoreDirs[0], 0o700))
}

func shortOutGrace(cfg *node.Config) { cfg.OutGrace = 8 * time.Second }

// beforeSync has every sync of a store ask first.
func beforeSync(ask func(path string) error) func(*node.Config) {
	return func(cfg *node.Config) {
		cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(op vfs.Op) error {
			if op.Kind != vfs.OpSync {
				return nil
			}
			return ask(op.Name)
		}}
	}
}

func tooFewDrives(x *trial) func() {
	x.token = rand.Text()
	dir := x.TempDir()
	testnodes.PrintLogsOnFailure(x, dir)
	c := testcluster.Launch(x, dir, 2, x.scheme(3), func(cfg *node.Config) { cfg.AdminToken = x.token })
	x.targets = []string{c.Addrs(1).Admin, c.Addrs(2).Admin}
	x.scrape(x.token)
	return func() {
		third, err := c.Cluster.Add(x.Context())
		x.must(err)
		x.prometheus.SetTargets(append(x.targets, c.Addrs(third).Admin))
	}
}

func failingDrives(x *trial, victims ...int) func() {
	var fail atomic.Bool
	c := x.nodes(3, beforeSync(func(path string) error {
		for _, i := range victims {
			if fail.Load() && strings.Contains(path, fmt.Sprintf("/node%d/", i)) {
				return syscall.EIO
			}
		}
		return nil
	}))
	x.seed(c.Client(1))
	x.load(c.Client(1))
	fail.Store(true)
	return func() {
		fail.Store(false)
		x.follow(admin.ReasonStoreFenced)
	}
}

func rolledBackDrive(x *trial) func() {
	c, older := x.nodes(3), x.TempDir()
	drive := filepath.Join(c.Dir(2), "store")
	x.must(c.Stop(2), os.CopyFS(older, os.DirFS(drive)), c.Start(2))
	c.WaitReady()
	c.AwaitEachOther()
	x.seed(c.Client(1))
	x.partctl("repair", "pause")
	x.must(c.Stop(2), os.RemoveAll(drive), os.CopyFS(drive, os.DirFS(older)), c.Start(2))
	return func() { x.partctl("repair", "resume") }
}

// The node cannot ask the leader whether its copy of the registry is current.
func uncheckedDrive(x *trial) func() {
	var blocked atomic.Bool
	c := x.nodes(3, func(cfg *node.Config) {
		dial, affected := cfg.DialPeer, testcluster.Number(cfg) == 2
		cfg.DialPeer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if affected && blocked.Load() {
				return nil, syscall.ECONNREFUSED
			}
			return dial(ctx, network, addr)
		}
	})
	x.must(c.Stop(2))
	blocked.Store(true)
	x.must(c.Start(2))
	return func() { blocked.Store(false) }
}

func slowDrive(x *trial) func() {
	var slow atomic.Bool
	c := x.nodes(4, beforeSync(func(path string) error {
		if slow.Load() && strings.Contains(path, "/node3/") {
			time.Sleep(2 * time.Second)
		}
		return nil
	}))
	x.seed(c.Client(1))
	x.load(c.Client(1))
	slow.Store(true)
	// From then on, the node tests the drive with writes, which keep the alert firing even if the drive is empty.
	x.await("the node reports its drive as slow", func() error {
		if x.listNodes()[2].Stores[0].SlowLatencySeconds == 0 {
			return errors.New("it reports no latency")
		}
		return nil
	})
	return func() { x.partctl("drive", "replace", x.storeOf(3), "--with", x.TempDir()) }
}

func hungDrive(x *trial) func() {
	var hung atomic.Bool
	c := x.nodes(4, beforeSync(func(path string) error {
		for hung.Load() && strings.Contains(path, "/node3/") && x.Context().Err() == nil {
			time.Sleep(100 * time.Millisecond)
		}
		return nil
	}))
	x.seed(c.Client(1))
	x.load(c.Client(1))
	hung.Store(true)
	return func() { hung.Store(false) }
}

func wrongClock(x *trial) func() {
	var ahead atomic.Int64
	x.nodes(3, func(cfg *node.Config) {
		if cfg.Name == "node3" {
			cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		}
	})
	ahead.Store(int64(time.Hour))
	return func() { ahead.Store(0) }
}

func damagedObject(x *trial) nodes {
	const text = "the only copy"
	c := x.nodes(1)
	x.seed(c.Client(1))
	x.must(c.Client(1).PutObject(x.Context(), bucket, "damaged", strings.NewReader(text), int64(len(text))))
	c.Damage(1, []byte(text))
	return c
}

func lostObject(x *trial) func() {
	c := damagedObject(x)
	x.partctl("scrub", "run")
	return func() { x.must(x.put(c.Client(1), "damaged")) }
}

// The scrub would catch up at once, but it waits for the damaged chunk to be healed.
func lateScrub(x *trial) func() {
	c := damagedObject(x)
	x.partctl("repair", "pause")
	state := fmt.Appendf(nil, `{"began": %[1]q, "verified": %[1]q}`, time.Now().AddDate(0, -1, 0).Format(time.RFC3339))
	x.must(c.Stop(1), os.WriteFile(filepath.Join(c.Dir(1), "scrub.json"), state, 0o600), c.Start(1))
	return func() {
		x.must(x.put(c.Client(1), "damaged"))
		x.partctl("repair", "resume")
	}
}

// Damage alone is over before anybody is called. Here a firewall also keeps the node from
// calling the others.
func damagedRegistry(x *trial) func() {
	var firewall atomic.Bool
	c := x.nodes(3, func(cfg *node.Config) {
		dial, victim := cfg.DialPeer, cfg.Name == "node3"
		cfg.DialPeer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if victim && firewall.Load() {
				return nil, syscall.EHOSTUNREACH
			}
			return dial(ctx, network, addr)
		}
	})
	x.must(c.Stop(3), os.WriteFile(filepath.Join(c.Dir(3), "registry", "raft.db"), bytes.Repeat([]byte("rot "), 1<<14), 0o600))
	firewall.Store(true)
	x.must(c.Start(3))
	return func() { firewall.Store(false) }
}

// firewalled is an outgoing connection that breaks while a firewall is on.
type firewalled struct {
	net.Conn
	on func() bool
}

func (c firewalled) Write(b []byte) (int, error) {
	if c.on() {
		return 0, syscall.EHOSTUNREACH
	}
	return c.Conn.Write(b)
}

func oneWayFirewall(x *trial) func() {
	var victim atomic.Value
	c := x.nodes(3, func(cfg *node.Config) {
		dial, name := cfg.DialPeer, cfg.Name
		cfg.DialPeer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			return firewalled{conn, func() bool { return victim.Load() == name }}, err
		}
	})
	follower := 1
	if c.Node(1).Leading() {
		follower = 2
	}
	x.seed(c.Client(follower))
	x.load(c.Client(follower))
	victim.Store(fmt.Sprint("node", follower))
	return func() { victim.Store("") }
}

// withoutLog is a single node that has lost its log.
func withoutLog(x *trial) nodes {
	c := x.nodes(1)
	x.must(c.Stop(1), truncateLog(c), c.Start(1))
	return c
}

func truncateLog(c nodes) error {
	return os.Truncate(filepath.Join(c.Dir(1), "registry", "raft.db"), 0)
}

func damagedLoneRegistry(x *trial) func() {
	c := withoutLog(x)
	return func() { recoverAlone(c); x.partctl("registry", "release") }
}

func recoveredRegistry(x *trial) func() {
	recoverAlone(withoutLog(x))
	return func() { x.partctl("registry", "release") }
}

func recoverAlone(c nodes) {
	s := c.AwaitStatus(1, "the status", func(admin.Status) bool { return true })
	c.Must(c.Stop(1))
	run(c.x.T, nil, c.x.program, "registry", "recover", "--data-dir", c.Dir(1), "--confirm", s.Cluster.String())
	c.Must(c.Start(1))
	c.WaitReady()
}

func otherSealingKey(x *trial) func() {
	var wrong atomic.Bool
	c := x.nodes(1, func(cfg *node.Config) {
		if wrong.Load() {
			cfg.SealingKeys = datadir.NewSecrets().SealingKeys
		}
	})
	user, err := x.admin().AddUser(x.Context(), admin.UserRequest{ID: "usr-someone", Name: "someone"})
	x.must(err)
	x.partctl("key", "create", user.ID)
	restart := func(with bool) {
		wrong.Store(with)
		x.must(c.Stop(1), c.Start(1))
	}
	restart(true)
	return func() { restart(false) }
}

func ownRegion(x *trial) func() {
	var own atomic.Bool
	c := x.nodes(2, func(cfg *node.Config) {
		if own.Load() && cfg.Name == "node1" {
			cfg.S3Region = "eu-west-1"
		}
	})
	own.Store(true)
	x.must(c.Stop(1), c.Start(1))
	return func() { x.partctl("config", "set", "s3_region=eu-west-1") }
}

func expiringVaultToken(x *trial) func() {
	vault := transittest.New(x)
	vault.SetMaxTTL(24 * time.Hour)
	x.nodes(1, func(cfg *node.Config) { cfg.Vault = vault.Config() })
	x.partctl("kms", "create", "invoices", "--transit", vault.CreateKey("partstore").String())
	return func() {
		vault.SetMaxTTL(0)
		vault.RotateCredentials()
	}
}

func sealedKeyService(x *trial) func() {
	vault := transittest.New(x)
	x.nodes(1, func(cfg *node.Config) { cfg.Vault = vault.Config() })
	x.partctl("kms", "create", "invoices", "--transit", vault.CreateKey("partstore").String())
	vault.SetDown(true)
	return func() { vault.SetDown(false) }
}

// Nodes 1 and 2 acknowledge a bucket. Node 2 forgets it, and goes on with node 3.
func yesterdaysDisk(x *trial) func() {
	c, yesterday := x.nodes(3), x.TempDir()
	x.must(c.Stop(3), c.Stop(2), os.CopyFS(yesterday, os.DirFS(c.Dir(2))), c.Start(2))
	x.await("one history", func() error { return c.Client(1).CreateBucket(x.Context(), "forgotten") })
	x.must(c.Stop(2), c.Stop(1), os.RemoveAll(c.Dir(2)), os.CopyFS(c.Dir(2), os.DirFS(yesterday)), c.Start(2), c.Start(3))
	x.await("another history", func() error { return c.Client(3).CreateBucket(x.Context(), "another") })
	x.must(c.Start(1))
	return func() {
		s, err := x.admin().Status(x.Context())
		x.must(err, c.Stop(1))
		run(x.T, []string{"PARTSTORE_CLUSTER_SECRET=" + c.Secret}, x.program, "registry", "discard", "--data-dir", c.Dir(1), "--confirm", s.Cluster.String())
		x.must(c.Start(1))
		c.WaitReady()
	}
}

func otherCertificate(x *trial, bad testcert.Pair) func() {
	dir, good := x.TempDir(), testcert.New(x, testcert.Life/2)
	x.nodes(1, func(cfg *node.Config) { cfg.ClientTLSCert, cfg.ClientTLSKey = good.Write(x, dir) })
	bad.Write(x, dir)
	return func() { good.Write(x, dir) }
}

func endlessBackup(x *trial) func() {
	var ahead atomic.Int64
	operator := x.nodes(1, func(cfg *node.Config) {
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}).Admin(1)
	backup, err := admin.BeginBackup.Call(x.Context(), operator, admin.None{})
	x.must(err)
	if _, err := admin.SkipGrace.Call(x.Context(), operator, admin.None{}); err == nil {
		x.Fatal("garbage was freed during a backup")
	}
	ahead.Store(int64(25 * time.Hour))
	var renewing sync.WaitGroup
	x.Cleanup(renewing.Wait)
	renewing.Go(func() {
		for tick.Sleep(x.Context(), 10*time.Second) == nil {
			_, _ = admin.RenewBackup.Call(x.Context(), operator, backup.Hold) // refused after the end
		}
	})
	return func() {
		_, err := admin.EndBackup.Call(x.Context(), operator, backup.Hold)
		x.must(err)
	}
}

func blockedBackups(x *trial) func() {
	dir := filepath.Join(x.TempDir(), "backups")
	x.nodes(1, func(cfg *node.Config) { cfg.BackupDir, cfg.BackupInterval = dir, time.Minute })
	x.must(os.RemoveAll(dir), os.WriteFile(dir, nil, 0o600))
	return func() { x.must(os.Remove(dir)) }
}

func failedBackup(x *trial) func() {
	x.nodes(1)
	if x.tryPartctl("backup", "create", filepath.Join(x.TempDir(), "unmounted", "store"), "--every", "24h") == nil {
		x.Fatal("the backup succeeded without its drive")
	}
	return func() { x.partctl("backup", "create", x.TempDir(), "--every", "24h") }
}

// exposedBackup sends what partctl reports of such a mount.
func exposedBackup(x *trial) func() {
	x.nodes(1)
	s, err := x.admin().Status(x.Context())
	x.must(err)
	report := admin.BackupReport{Cluster: s.Cluster, Created: time.Now(), Directory: "/mnt/share", Number: 1, Exposed: true}
	_, err = admin.ReportBackup.Call(x.Context(), x.admin(), report)
	x.must(err)
	return func() { x.partctl("backup", "create", x.TempDir()) }
}

func damagedBackup(x *trial) func() {
	x.nodes(1)
	dir := x.TempDir()
	x.partctl("backup", "create", dir)
	x.must(os.Truncate(filepath.Join(dir, "1.json"), 10), os.Truncate(filepath.Join(dir, "1.json.copy"), 10))
	x.partctl("backup", "create", dir)
	return func() { x.partctl("backup", "create", dir, "--keep", "2") }
}

func overdueBackup(x *trial) func() {
	x.nodes(1)
	dir := x.TempDir()
	x.partctl("backup", "schedule", dir, "--every", "1s", "--no-timer")
	return func() { x.partctl("backup", "create", dir, "--every", "24h") }
}

func deletedProvisionedBucket(x *trial) func() {
	const text = "buckets: {reports: }"
	file := filepath.Join(x.TempDir(), "provision.yaml")
	document, err := manifest.Parse(text, manifest.Attachments{})
	x.must(err, os.WriteFile(file, []byte(text), 0o600))
	x.nodes(1, func(cfg *node.Config) { cfg.Provision = document })
	x.partctl("bucket", "delete", "reports", "--yes")
	return func() { x.partctl("apply", "-f", file) }
}
